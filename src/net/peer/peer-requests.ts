/**
 * Questions to other members over their peer URLs: who is in the cluster, which versions run, hashes of the key space,
 * leases and promotions that only the leader can handle. A question goes to one URL after the other until one answers
 * (etcd server/etcdserver/cluster_util.go, corrupt.go, lease/leasehttp/http.go).
 */

import { idHex, utf8, utf8Text } from "../../base/bytes.ts";
import { EtcdError, type EtcdErrorName, etcdError } from "../../base/errors/etcd-error.ts";
import { isJsonObject, type ParsedJson, parseBigJson } from "../../base/text/big-json.ts";
import { decodeLeaseBatch, encodeLeaseBatch, LEASE_BATCH_PATH } from "../../codec/lease-batch.ts";
import { parseReadRefusal } from "../../core/kv/response-limit.ts";
import { decodeInternalLeaseTime, type LeaseTime } from "../../core/lease/lease-time.ts";
import { LEASE_TTL_SECONDS_MAX } from "../../core/lease/lessor.ts";
import { type Member, parseIdHex, parseMembers } from "../../core/membership/member.ts";
import type { MemberVersions } from "../../core/version/version-monitor.ts";
import type { Clock } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import { LeaseInternalRequest } from "../../proto/generated/lease.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from "../../proto/generated/rpc.ts";
import { DialError, type DialRequest, type PeerDialer } from "./dialer.ts";
import { LEASE_NOT_FOUND_TEXT } from "./lease-handler.ts";
import {
  DISK_STATE_PATH,
  HASH_COMPACTED_TEXT,
  HASH_FUTURE_TEXT,
  PROMOTE_NOT_FOUND_TEXT,
  PROMOTE_NOT_LEARNER_TEXT,
  PROMOTE_NOT_READY_TEXT,
} from "./member-handler.ts";
import { PeerResponseError } from "./peer-error.ts";
import type { LocalPeer } from "./peer-headers.ts";
import { DISK_STATES, type DiskState, type HashKv } from "./peer-server.ts";

export interface PeerRequestsOptions {
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly logger: Logger;
  /** For each request, milliseconds (etcd: 5 s and two elections). */
  readonly timeoutMs: number;
  /** As `PeerNetwork.isStreaming`. Absent: there are no streams. */
  readonly isStreaming?: (url: string) => boolean;
}

export interface FetchedCluster {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
}

const JOIN_TIMEOUT_MS = 10_000;
const ANSWER_BYTES_MAX = 4 * 1024 * 1024;
/** So much of a refusal is logged. */
const REFUSAL_BYTES_MAX = 200;
const LEASE_ANSWER_BYTES_MAX = 100 * 1024 * 1024;

interface Answer {
  readonly status: number;
  readonly body: Uint8Array;
  header(name: string): string | undefined;
}

export class PeerRequests {
  readonly #options: PeerRequestsOptions;
  readonly #urls: UrlOrder;

  constructor(options: PeerRequestsOptions) {
    this.#options = options;
    this.#urls = new UrlOrder(options.isStreaming ?? (() => false));
  }

  /**
   * The members of a running cluster, from the first URL that tells. Undefined when none does, or when it knows of no
   * members.
   */
  async cluster(urls: readonly string[]): Promise<FetchedCluster | undefined> {
    for (const url of urls) {
      const address = `${url}/members`;
      const answer = await this.#get(address, "failed to get cluster response", JOIN_TIMEOUT_MS);
      if (answer === undefined) continue;
      const members = parseMembers(utf8Text(answer.body));
      if (members === undefined) {
        this.#options.logger.warn("failed to unmarshal cluster response", { address });
        continue;
      }
      const header = answer.header("x-etcd-cluster-id") ?? "";
      const clusterId = parseIdHex(header);
      if (clusterId === undefined) {
        this.#options.logger.warn("failed to parse cluster ID", { address, header });
        continue;
      }
      return members.length === 0 ? undefined : { clusterId, members };
    }
    return undefined;
  }

  /** What `/version` says; undefined when nobody answers. */
  async versions(urls: readonly string[]): Promise<MemberVersions | undefined> {
    for (const url of this.#urls.sorted(urls)) {
      const address = `${url}/version`;
      const answer = await this.#get(address, "failed to reach the peer URL");
      const json = answer === undefined ? undefined : parseJson(answer.body);
      if (json !== undefined && isJsonObject(json)) {
        // Without the first it is somebody else's JSON.
        const { etcdserver: server, etcdcluster: cluster = "" } = json;
        if (typeof server === "string" && typeof cluster === "string") return { server, cluster };
      }
      if (answer !== undefined) this.#options.logger.warn("failed to unmarshal response", { address });
    }
    return undefined;
  }

  /** Undefined when that very member does not say, as etcd and earlier releases do not. */
  async diskState(
    urls: readonly string[],
    asked: Pick<LocalPeer, "clusterId" | "memberId">,
  ): Promise<DiskState | undefined> {
    for (const url of this.#urls.sorted(urls)) {
      const answer = await this.#get(url + DISK_STATE_PATH, undefined);
      if (answer?.header("x-etcd-cluster-id") !== idHex(asked.clusterId)) continue;
      const json = parseJson(answer.body);
      if (json !== undefined && isJsonObject(json) && json.member === idHex(asked.memberId))
        return DISK_STATES.find((state) => state === json.disk);
    }
    return undefined;
  }

  /** Whether a downgrade is under way; undefined when nobody answers. */
  async downgradeEnabled(urls: readonly string[]): Promise<boolean | undefined> {
    for (const url of urls) {
      const address = `${url}/downgrade/enabled`;
      const answer = await this.#get(address, "failed to reach the peer URL");
      if (answer === undefined) continue;
      const text = utf8Text(answer.body);
      if (text === "true" || text === "false") return text === "true";
      this.#options.logger.warn("failed to convert response", { address });
    }
    return undefined;
  }

  /** Rejects with EtcdError (Compacted, FutureRev, ClusterIDMismatch) or another error when no URL gave a hash. */
  async hashKv(urls: readonly string[], clusterId: bigint, revision: number): Promise<HashKv> {
    return this.#urls.firstAnswer(urls, async (url) => {
      const answer = await this.#ask({
        method: "GET",
        url: `${url}/members/hashkv`,
        headers: { "Content-Type": "application/json", "X-Etcd-Cluster-ID": idHex(clusterId) },
        body: utf8(JSON.stringify(revision === 0 ? {} : { revision })),
      });
      const text = utf8Text(answer.body).trimEnd();
      if (answer.status === 400 && text === HASH_COMPACTED_TEXT) throw etcdError("Compacted");
      if (answer.status === 400 && text === HASH_FUTURE_TEXT) throw etcdError("FutureRev");
      if (answer.status === 412 && text === "cluster ID mismatch") throw etcdError("ClusterIDMismatch");
      const found = answer.status === 200 ? hashOf(parseJson(answer.body)) : undefined;
      if (found === undefined) throw new PeerResponseError(answer.status, `unknown error: ${text}`);
      // DIVERGES: the revision is in the body, so a cache on the way may answer an earlier question. Older versions of
      // etcd name none.
      if (revision !== 0 && found.hashRevision !== 0 && found.hashRevision !== revision)
        throw new PeerResponseError(200, `the hash is of revision ${found.hashRevision}, not of ${revision}`);
      return found;
    });
  }

  /**
   * Renews a lease on the leader; resolves to the TTL in seconds. Rejects with EtcdError LeaseNotFound, or any error
   * when it could not be asked.
   */
  async renewLease(urls: readonly string[], id: bigint): Promise<number> {
    return this.#leaseAnswer(urls, "/leases", LeaseKeepAliveRequest.encode({ id }), (body) => {
      const reply = LeaseKeepAliveResponse.decode(body);
      if (reply.id !== id) throw new PeerResponseError(200, "lease: renew id mismatch");
      return reply.ttl;
    });
  }

  /** Likewise. */
  async leaseTimeToLive(urls: readonly string[], id: bigint, keys: boolean): Promise<LeaseTime> {
    const request = LeaseInternalRequest.encode({ leaseTimeToLiveRequest: { id, keys } });
    return this.#leaseAnswer(urls, "/leases/internal", request, (body) => {
      const reply = decodeInternalLeaseTime(body);
      if (reply?.id !== id) throw new PeerResponseError(200, "lease: TTL id mismatch");
      return reply;
    });
  }

  /**
   * What `PeerServer.renewLeases` gives on the leader; undefined if that, or a proxy before it, knows no such request.
   * Rejects when it could not be asked.
   */
  async renewLeases(urls: readonly string[], ids: readonly bigint[]): Promise<readonly number[] | undefined> {
    try {
      return await this.#urls.firstAnswer(urls, async (url) => {
        const { status, body } = await this.#ask({
          method: "POST",
          url: url + LEASE_BATCH_PATH,
          headers: {},
          body: encodeLeaseBatch(ids),
        });
        const ttls = status === 200 ? decodeLeaseBatch(body) : undefined;
        // Any text of the right length decodes, also that of a proxy.
        if (ttls?.length !== ids.length || ttls.some((ttl) => ttl < 0 || ttl > LEASE_TTL_SECONDS_MAX))
          throw new PeerResponseError(status, utf8Text(body).trimEnd());
        return ttls.map(Number);
      });
    } catch (error) {
      if (error instanceof PeerResponseError && error.status !== 408 && error.status !== 503) return undefined;
      throw error;
    }
  }

  /**
   * Promotes a learner on the leader; resolves to the members afterwards. `token`: the asking user's. Rejects with
   * EtcdError MemberNotFound, MemberNotLearner or LearnerNotReady, or any error when it could not be asked.
   */
  async promoteMember(urls: readonly string[], id: bigint, token?: string): Promise<readonly Member[]> {
    return this.#urls.firstAnswer(urls, async (url) => {
      const answer = await this.#ask({
        method: "POST",
        url: `${url}/members/promote/${id}`,
        headers: token === undefined ? {} : { Authorization: token },
        body: new Uint8Array(0),
      });
      const text = utf8Text(answer.body).trimEnd();
      if (answer.status === 408) throw etcdError("Timeout");
      if (answer.status === 412 && text === PROMOTE_NOT_READY_TEXT) throw etcdError("LearnerNotReady");
      if (answer.status === 412 && text === PROMOTE_NOT_LEARNER_TEXT) throw etcdError("MemberNotLearner");
      if (answer.status === 404 && text === PROMOTE_NOT_FOUND_TEXT) throw etcdError("MemberNotFound");
      const members = answer.status === 200 ? parseMembers(text) : undefined;
      if (members === undefined) throw new PeerResponseError(answer.status, `member promote: unknown error(${text})`);
      return members;
    });
  }

  #leaseAnswer<T>(urls: readonly string[], path: string, body: Uint8Array, read: (reply: Uint8Array) => T): Promise<T> {
    return this.#urls.firstAnswer(urls, async (url) => {
      const headers = { "Content-Type": "application/protobuf" };
      const answer = await this.#ask({ method: "POST", url: `${url}${path}`, headers, body }, LEASE_ANSWER_BYTES_MAX);
      if (answer.status === 200) return read(answer.body);
      if (answer.status === 408) throw etcdError("TimeoutWaitAppliedIndex");
      const text = utf8Text(answer.body).trimEnd();
      // DIVERGES: etcd believes every 404, also that of a proxy that has no route for a moment.
      if (answer.status === 404 && text === LEASE_NOT_FOUND_TEXT) throw etcdError("LeaseNotFound");
      throw parseReadRefusal(text) ?? new PeerResponseError(answer.status, `lease: unknown error(${text})`);
    });
  }

  async #get(address: string, complaint: string | undefined, timeoutMs?: number): Promise<Answer | undefined> {
    try {
      const request: DialRequest = { method: "GET", url: address, headers: {}, body: undefined };
      const answer = await this.#ask(request, ANSWER_BYTES_MAX, timeoutMs);
      if (answer.status === 200) return answer;
      // As that of a member that is stopping.
      throw new DialError(`status ${answer.status}: ${utf8Text(answer.body.subarray(0, REFUSAL_BYTES_MAX)).trimEnd()}`);
    } catch (error) {
      if (!(error instanceof DialError)) throw error;
      if (complaint !== undefined) this.#options.logger.warn(complaint, { address, error: error.message });
      return undefined;
    }
  }

  async #ask(
    request: DialRequest,
    bytesMax: number = ANSWER_BYTES_MAX,
    timeoutMs: number = this.#options.timeoutMs,
  ): Promise<Answer> {
    const dialed = this.#options.dialer.dial(request);
    const timer = this.#options.clock.setTimer(timeoutMs, () => dialed.abort("request timed out"));
    try {
      const response = await dialed.response;
      const body = await response.body(bytesMax);
      return { status: response.status, body, header: (name) => response.header(name) };
    } finally {
      timer.cancel();
    }
  }
}

function parseJson(body: Uint8Array): ParsedJson | undefined {
  const parsed = parseBigJson(utf8Text(body));
  return parsed.ok ? parsed.value : undefined;
}

function hashOf(json: ParsedJson | undefined): HashKv | undefined {
  if (json === undefined || !isJsonObject(json)) return undefined;
  const header = json.header ?? null;
  // Go leaves zeros out, but a store's revision is at least 1: without it this is somebody else's JSON.
  const revision = isJsonObject(header) ? header.revision : undefined;
  const hash = json.hash ?? 0;
  const compactRevision = json.compact_revision ?? 0;
  const hashRevision = json.hash_revision ?? 0;
  if (
    typeof revision !== "number" ||
    typeof hash !== "number" ||
    typeof compactRevision !== "number" ||
    typeof hashRevision !== "number"
  ) {
    return undefined;
  }
  return { hash, compactRevision, hashRevision, revision };
}

/** Refusals that the member would repeat at each of its URLs. */
const FINAL_REFUSALS: ReadonlySet<EtcdErrorName | undefined> = new Set([
  "LeaseNotFound",
  "MemberNotFound",
  "MemberNotLearner",
  "LearnerNotReady",
  "Compacted",
  "FutureRev",
] as const);

/**
 * At which of a member's URLs a question is asked. DIVERGES: etcd always begins with the first, and waits there if it
 * is silent. Here the one from which the member's messages stream comes first.
 */
class UrlOrder {
  readonly #isStreaming: (url: string) => boolean;

  constructor(isStreaming: (url: string) => boolean) {
    this.#isStreaming = isStreaming;
  }

  sorted(urls: readonly string[]): readonly string[] {
    const streaming = urls.length > 1 ? urls.find(this.#isStreaming) : undefined;
    return streaming === undefined ? urls : [streaming, ...urls.filter((url) => url !== streaming)];
  }

  /**
   * Asks one after the other: a refusal may be that of a proxy. If none gives an answer, rejects with the last refusal,
   * or else with DialError.
   */
  async firstAnswer<T>(urls: readonly string[], ask: (url: string) => Promise<T>): Promise<T> {
    let refusal: unknown;
    let lost: DialError | undefined;
    for (const url of this.sorted(urls)) {
      try {
        return await ask(url);
      } catch (error) {
        if (error instanceof DialError) lost = error;
        else if (this.#isStreaming(url) || (error instanceof EtcdError && FINAL_REFUSALS.has(error.kind))) throw error;
        else refusal = error;
      }
    }
    throw refusal ?? lost ?? new DialError("the member has no peer URLs");
  }
}
