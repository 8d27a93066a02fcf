/**
 * Requests to other members' peer URLs: the member list, versions, key-value hashes, and the lease and promotion
 * requests that only the leader can handle. Each request tries the URLs in order until one responds (etcd
 * server/etcdserver/cluster_util.go, corrupt.go, lease/leasehttp/http.go).
 */

import { idHex, utf8, utf8Text } from "../../../base/bytes.ts";
import { EtcdError, type EtcdErrorName, etcdError } from "../../../base/errors/etcd-error.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { LeaseInternalRequest } from "../../../base/proto/generated/lease.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from "../../../base/proto/generated/rpc.ts";
import { isJsonObject, type ParsedJson, parseBigJson } from "../../../base/text/big-json.ts";
import type { RecordsRequest } from "../../state/corruption/state-summary.ts";
import {
  parseSummaryResponse,
  type SummaryRequest,
  type SummaryResponse,
} from "../../state/corruption/state-summary.ts";
import { parseReadRefusal } from "../../state/kv/response-limit.ts";
import { decodeInternalLeaseTime, type LeaseTime } from "../../state/lease/lease-time.ts";
import { LEASE_TTL_SECONDS_MAX } from "../../state/lease/lessor.ts";
import { type Member, parseIdHex, parseMembers } from "../../state/membership/member.ts";
import type { MemberVersions } from "../../state/version/version-monitor.ts";
import { DialError, type DialRequest, type PeerDialer } from "./dialer.ts";
import { decodeLeaseBatch, encodeLeaseBatch, LEASE_BATCH_PATH } from "./format/lease-batch.ts";
import { LEASE_NOT_FOUND_TEXT } from "./lease-handler.ts";
import {
  HASH_COMPACTED_TEXT,
  HASH_FUTURE_TEXT,
  PROMOTE_NOT_FOUND_TEXT,
  PROMOTE_NOT_LEARNER_TEXT,
  PROMOTE_NOT_READY_TEXT,
} from "./member-handler.ts";
import { PeerResponseError } from "./peer-error.ts";
import type { LocalPeer } from "./peer-headers.ts";
import type { HashKv } from "./peer-server.ts";
import { RECORDS_PATH, recordsHeaders } from "./records-handler.ts";
import { STATE_INDEX_HEADER, STATE_KEYS_HEADER, STATE_PATH } from "./state-handler.ts";

export interface PeerRequestsOptions {
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The timeout of each request (in etcd, 5 s plus two election timeouts). */
  readonly timeoutMs: number;
  /** Whether a peer's Raft stream is connected at this URL. Omit it if there are no Raft streams. */
  readonly isStreaming?: (url: string) => boolean;
}

export interface FetchedCluster {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
}

const JOIN_TIMEOUT_MS = 10_000;
const RESPONSE_BYTES_MAX = 4 * 1024 * 1024;
/** At most this many bytes of an error response are logged. */
const REFUSAL_BYTES_MAX = 200;
const LEASE_RESPONSE_BYTES_MAX = 100 * 1024 * 1024;

interface BufferedResponse {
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
   * Fetches a running cluster's members from the first URL that returns a valid response. Undefined if none does, or if
   * the list is empty.
   */
  async cluster(urls: readonly string[]): Promise<FetchedCluster | undefined> {
    for (const url of urls) {
      const address = `${url}/members`;
      const result = await this.#get(address, "failed to get cluster response", JOIN_TIMEOUT_MS);
      if (result === undefined) continue;
      const members = parseMembers(utf8Text(result.body));
      if (members === undefined) {
        this.#options.logger.warn("failed to unmarshal cluster response", { address });
        continue;
      }
      const header = result.header("x-etcd-cluster-id") ?? "";
      const clusterId = parseIdHex(header);
      if (clusterId === undefined) {
        this.#options.logger.warn("failed to parse cluster ID", { address, header });
        continue;
      }
      return members.length === 0 ? undefined : { clusterId, members };
    }
    return undefined;
  }

  /** Fetches a member's `/version`. Undefined if no URL returns a valid response. */
  async versions(urls: readonly string[]): Promise<MemberVersions | undefined> {
    for (const url of this.#urls.sorted(urls)) {
      const address = `${url}/version`;
      const result = await this.#get(address, "failed to reach the peer URL");
      const json = result === undefined ? undefined : parseJson(result.body);
      if (json !== undefined && isJsonObject(json)) {
        // JSON without the `etcdserver` field comes from some other server.
        const { etcdserver: server, etcdcluster: cluster = "" } = json;
        if (typeof server === "string" && typeof cluster === "string") return { server, cluster };
      }
      if (result !== undefined) this.#options.logger.warn("failed to unmarshal response", { address });
    }
    return undefined;
  }

  /**
   * Fetches a member's state summary. Resolves to "unsupported" for etcd. Rejects unless the expected member responds.
   */
  async stateSummary(
    urls: readonly string[],
    expected: Pick<LocalPeer, "clusterId" | "memberId">,
    { index, hashesKeys }: SummaryRequest,
  ): Promise<SummaryResponse | "unsupported"> {
    return this.#urls.firstSuccess(urls, async (url) => {
      const { status, body } = await this.#request({
        method: "GET",
        url: url + STATE_PATH,
        headers: {
          "X-Etcd-Cluster-ID": idHex(expected.clusterId),
          [STATE_INDEX_HEADER]: String(index),
          [STATE_KEYS_HEADER]: String(hashesKeys),
        },
        body: undefined,
      });
      if (status === 404) return "unsupported";
      const json = status === 200 ? parseJson(body) : undefined;
      const isExpected = json !== undefined && isJsonObject(json) && json.member === idHex(expected.memberId);
      // Check the index, because an HTTP cache may return the response to an earlier request.
      const response = isExpected && json.index === index ? parseSummaryResponse(json.state) : undefined;
      if (response !== undefined) return response;
      throw new PeerResponseError(status, utf8Text(body.subarray(0, REFUSAL_BYTES_MAX)).trimEnd());
    });
  }

  /** Whether a member has these records. Resolves to undefined if it cannot compare records, such as etcd. */
  async holdsRecords(
    urls: readonly string[],
    clusterId: bigint,
    request: RecordsRequest,
  ): Promise<boolean | undefined> {
    return this.#urls.firstSuccess(urls, async (url) => {
      const headers = recordsHeaders(clusterId, request);
      const { status, body } = await this.#request({
        method: "GET",
        url: url + RECORDS_PATH,
        headers,
        body: undefined,
      });
      if (status === 404) return undefined;
      const holds = status === 200 ? parseJson(body) : undefined;
      if (typeof holds === "boolean") return holds;
      throw new PeerResponseError(status, utf8Text(body.subarray(0, REFUSAL_BYTES_MAX)).trimEnd());
    });
  }

  /** Whether a downgrade is in progress. Undefined if no URL returns a valid response. */
  async downgradeEnabled(urls: readonly string[]): Promise<boolean | undefined> {
    for (const url of urls) {
      const address = `${url}/downgrade/enabled`;
      const result = await this.#get(address, "failed to reach the peer URL");
      if (result === undefined) continue;
      const text = utf8Text(result.body);
      if (text === "true" || text === "false") return text === "true";
      this.#options.logger.warn("failed to convert response", { address });
    }
    return undefined;
  }

  /**
   * Fetches a member's key-value hash. Rejects with EtcdError (Compacted, FutureRev, ClusterIDMismatch), or with
   * another error if no URL returned a hash.
   */
  async hashKv(urls: readonly string[], clusterId: bigint, revision: number, timeoutMs?: number): Promise<HashKv> {
    return this.#urls.firstSuccess(urls, async (url) => {
      const result = await this.#request(
        {
          method: "GET",
          url: `${url}/members/hashkv`,
          headers: { "Content-Type": "application/json", "X-Etcd-Cluster-ID": idHex(clusterId) },
          body: utf8(JSON.stringify(revision === 0 ? {} : { revision })),
        },
        RESPONSE_BYTES_MAX,
        timeoutMs,
      );
      const text = utf8Text(result.body).trimEnd();
      if (result.status === 400 && text === HASH_COMPACTED_TEXT) throw etcdError("Compacted");
      if (result.status === 400 && text === HASH_FUTURE_TEXT) throw etcdError("FutureRev");
      if (result.status === 412 && text === "cluster ID mismatch") throw etcdError("ClusterIDMismatch");
      const found = result.status === 200 ? hashOf(parseJson(result.body)) : undefined;
      if (found === undefined) throw new PeerResponseError(result.status, `unknown error: ${text}`);
      // DIVERGES: unlike etcd, check the hash's revision. The requested revision is in the body of a GET, so an HTTP
      // cache may return the response to an earlier request. Older versions of etcd report no revision.
      if (revision !== 0 && found.hashRevision !== 0 && found.hashRevision !== revision)
        throw new PeerResponseError(200, `the hash is of revision ${found.hashRevision}, not of ${revision}`);
      return found;
    });
  }

  /**
   * Renews a lease on the leader, and resolves to its TTL in seconds. Rejects with EtcdError LeaseNotFound, or with
   * another error if the request failed.
   */
  async renewLease(urls: readonly string[], id: bigint): Promise<number> {
    return this.#leaseRequest(urls, "/leases", LeaseKeepAliveRequest.encode({ id }), (body) => {
      const reply = LeaseKeepAliveResponse.decode(body);
      if (reply.id !== id) throw new PeerResponseError(200, "lease: renew id mismatch");
      return reply.ttl;
    });
  }

  /** Fetches a lease's remaining TTL from the leader. Rejects like {@link renewLease}. */
  async leaseTimeToLive(urls: readonly string[], id: bigint, keys: boolean): Promise<LeaseTime> {
    const request = LeaseInternalRequest.encode({ leaseTimeToLiveRequest: { id, keys } });
    return this.#leaseRequest(urls, "/leases/internal", request, (body) => {
      const reply = decodeInternalLeaseTime(body);
      if (reply?.id !== id) throw new PeerResponseError(200, "lease: TTL id mismatch");
      return reply;
    });
  }

  /**
   * Renews many leases on the leader, and resolves to their TTLs (see `PeerServer.renewLeases`). Resolves to undefined
   * if the leader, or a proxy in front of it, does not support the request. Rejects if the request failed.
   */
  async renewLeases(urls: readonly string[], ids: readonly bigint[]): Promise<readonly number[] | undefined> {
    try {
      return await this.#urls.firstSuccess(urls, async (url) => {
        const { status, body } = await this.#request({
          method: "POST",
          url: url + LEASE_BATCH_PATH,
          headers: {},
          body: encodeLeaseBatch(ids),
        });
        const ttls = status === 200 ? decodeLeaseBatch(body) : undefined;
        // Validate the TTLs, because any body of the right length decodes, even a proxy's error page.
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
   * Promotes a learner on the leader, and resolves to the new member list. `token` is the requesting user's auth token.
   * Rejects with EtcdError MemberNotFound, MemberNotLearner or LearnerNotReady, or with another error if the request
   * failed.
   */
  async promoteMember(urls: readonly string[], id: bigint, token?: string): Promise<readonly Member[]> {
    return this.#urls.firstSuccess(urls, async (url) => {
      const result = await this.#request({
        method: "POST",
        url: `${url}/members/promote/${id}`,
        headers: token === undefined ? {} : { Authorization: token },
        body: new Uint8Array(0),
      });
      const text = utf8Text(result.body).trimEnd();
      if (result.status === 408) throw etcdError("Timeout");
      if (result.status === 412 && text === PROMOTE_NOT_READY_TEXT) throw etcdError("LearnerNotReady");
      if (result.status === 412 && text === PROMOTE_NOT_LEARNER_TEXT) throw etcdError("MemberNotLearner");
      if (result.status === 404 && text === PROMOTE_NOT_FOUND_TEXT) throw etcdError("MemberNotFound");
      const members = result.status === 200 ? parseMembers(text) : undefined;
      if (members === undefined) throw new PeerResponseError(result.status, `member promote: unknown error(${text})`);
      return members;
    });
  }

  #leaseRequest<T>(
    urls: readonly string[],
    path: string,
    body: Uint8Array,
    read: (reply: Uint8Array) => T,
  ): Promise<T> {
    return this.#urls.firstSuccess(urls, async (url) => {
      const headers = { "Content-Type": "application/protobuf" };
      const result = await this.#request(
        { method: "POST", url: `${url}${path}`, headers, body },
        LEASE_RESPONSE_BYTES_MAX,
      );
      if (result.status === 200) return read(result.body);
      if (result.status === 408) throw etcdError("TimeoutWaitAppliedIndex");
      const text = utf8Text(result.body).trimEnd();
      // DIVERGES: etcd treats every 404 as "lease not found", even one from a proxy that briefly has no route.
      if (result.status === 404 && text === LEASE_NOT_FOUND_TEXT) throw etcdError("LeaseNotFound");
      throw parseReadRefusal(text) ?? new PeerResponseError(result.status, `lease: unknown error(${text})`);
    });
  }

  async #get(address: string, warning: string | undefined, timeoutMs?: number): Promise<BufferedResponse | undefined> {
    try {
      const request: DialRequest = { method: "GET", url: address, headers: {}, body: undefined };
      const result = await this.#request(request, RESPONSE_BYTES_MAX, timeoutMs);
      if (result.status === 200) return result;
      // Treat an error status, such as that of a stopping member, like a failed dial.
      throw new DialError(`status ${result.status}: ${utf8Text(result.body.subarray(0, REFUSAL_BYTES_MAX)).trimEnd()}`);
    } catch (error) {
      if (!(error instanceof DialError)) throw error;
      if (warning !== undefined) this.#options.logger.warn(warning, { address, error: error.message });
      return undefined;
    }
  }

  async #request(
    request: DialRequest,
    bytesMax: number = RESPONSE_BYTES_MAX,
    timeoutMs: number = this.#options.timeoutMs,
  ): Promise<BufferedResponse> {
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
  // Go omits zero fields, but a store's revision is at least 1. JSON without it comes from some other server.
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

/** Errors that the member would return at every URL, so that trying another is pointless. */
const FINAL_REFUSALS: ReadonlySet<EtcdErrorName | undefined> = new Set([
  "LeaseNotFound",
  "MemberNotFound",
  "MemberNotLearner",
  "LearnerNotReady",
  "Compacted",
  "FutureRev",
] as const);

/**
 * The order in which a member's peer URLs are tried. DIVERGES: etcd always starts with the first URL, and waits if it
 * does not respond. Here the URL with a connected message stream comes first.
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
   * Tries the URLs in order, even after an error response, which may come from a proxy. If none succeeds, rejects with
   * the last error response, or else with DialError.
   */
  async firstSuccess<T>(urls: readonly string[], send: (url: string) => Promise<T>): Promise<T> {
    let refusal: unknown;
    let lost: DialError | undefined;
    for (const url of this.sorted(urls)) {
      try {
        return await send(url);
      } catch (error) {
        if (error instanceof DialError) lost = error;
        else if (this.#isStreaming(url) || (error instanceof EtcdError && FINAL_REFUSALS.has(error.kind))) throw error;
        else refusal = error;
      }
    }
    throw refusal ?? lost ?? new DialError("the member has no peer URLs");
  }
}
