/**
 * All that a standby asks of a member of its source, and the place that keeps the promise to it (ADR 0065): no request
 * changes a key, a lease or a user, each has a deadline, and large ones wait for the budget.
 */

import { EMPTY_BYTES, utf8Text } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { ALL_KEYS, catchingUp, HASH, SNAPSHOT, type Work } from "../../../core/follow/source-budget.ts";
import { isSameKeyValue, logBreak, type Sighting } from "../../../core/follow/source-evidence.ts";
import type { SourceMember } from "../../../core/follow/source-members.ts";
import { Pauses } from "../../../io/pauses.ts";
import { GrpcError } from "../../../net/transport/client/grpc-error.ts";
import { FOLLOW_STATUS } from "../../../proto/follow-methods.ts";
import type { KeyValue } from "../../../proto/generated/kv.ts";
import * as rpc from "../../../proto/generated/rpc.ts";
import type { Init } from "../../../proto/message-codec.ts";
import { SourceRefusal } from "./follow-errors.ts";
import { type CallParts, SourceCalls, unlessCompacted } from "./source-calls.ts";
import type { SourceLink } from "./source-link.ts";
import { type SnapshotParts, snapshotChunks } from "./source-snapshot.ts";
import { type EventGroup, isWatchProxied, SourceWatch } from "./source-watch.ts";

const LIST_TIMEOUT_MS = 60_000;
/** A hash gets the time of a list, and this much more. */
const HASH_BYTES_PER_MS = 5000;
const WAIT_STEP_MS = 2000;
/** The database grows before its snapshot begins, and the log while it arrives. */
const SPACE_MARGIN = 1.1;
const STATUS_ATTEMPTS_MAX = 8;
const LOWEST_KEY = Uint8Array.of(0);

/** What `Source` needs to know of the copy. */
export interface CopyView {
  readonly revision: number;
  readonly usedBytes: number;
  /** A key that its last revision has changed, without `kv` if it was deleted. Undefined if that is compacted. */
  lastChange(): { readonly revision: number; readonly key: Uint8Array; readonly kv: KeyValue | undefined } | undefined;
  /** The free space of its disk. If that is less than `wantedBytes`, it first removes what it can spare. */
  freeBytes(wantedBytes: number): Promise<number>;
}

export interface SourceParts extends CallParts, SnapshotParts {
  readonly copy: CopyView;
  /** Why needed work waits, again and again; and an empty string when it goes on. */
  onWait(reason: string): void;
}

export type Seen = Sighting & { readonly status: rpc.StatusResponse };

/** Its methods reject with GrpcError, ProtoError, FileError, SourceRefusal or SourceChanged. */
export class Source {
  readonly endpoint: string;
  readonly #parts: SourceParts;
  readonly #calls: SourceCalls;
  readonly #pauses: Pauses;
  #seen: Seen | undefined = undefined;
  #isStockEtcd = true;

  constructor(endpoint: string, link: SourceLink, parts: SourceParts) {
    this.endpoint = endpoint;
    this.#parts = parts;
    this.#calls = new SourceCalls(endpoint, link, parts);
    this.#pauses = new Pauses(parts.clock);
  }

  close(): void {
    this.#calls.close();
    this.#pauses.end();
  }

  logIn(): Promise<void> {
    return this.#calls.logIn();
  }

  // Small requests. Reads are linearizable, so that no cache and no lagging member serves them.

  async header(): Promise<rpc.ResponseHeader> {
    const before = this.#calls.revision;
    const { header } = await this.#calls.unary(rpc.KVService.range, { key: LOWEST_KEY, countOnly: true });
    if (header === undefined) throw new SourceRefusal(`${this.endpoint} is no etcd: its response has no header`);
    if (header.revision < before) throw this.#calls.changed(`it went from revision ${before} to ${header.revision}`);
    return header;
  }

  /** Rejects unless the source's Raft log continues that of the last sighting. */
  async sighting(): Promise<Seen> {
    const last = this.#seen;
    const before = await this.#status();
    const { clusterId, memberId, revision, raftTerm: term } = await this.header();
    let status = await this.#status();
    // A load balancer may ask another member, whose index lags.
    for (let i = 1; i < STATUS_ATTEMPTS_MAX && status.header?.memberId !== memberId; i++) status = await this.#status();
    const [surplusMin, surplusMax] = [before.raftIndex - revision, status.raftIndex - revision];
    const seen = { clusterId, revision, term, surplusMin, surplusMax, status };
    const reason = last && logBreak(last, seen);
    if (reason !== undefined) throw this.#calls.changed(reason);
    this.#seen = seen;
    return seen;
  }

  /**
   * A load balancer may lead each call elsewhere. This shows that the connection still leads to the history that was
   * compared: call it after reading from the source, and before the copy gets what was read.
   */
  async confirm(): Promise<Seen> {
    const seen = await this.sighting();
    const own = this.#parts.copy.lastChange();
    if (own === undefined) return seen;
    const { key, revision } = own;
    const response = await unlessCompacted(this.#calls.unary(rpc.KVService.range, { key, revision }));
    const theirs = response?.kvs[0];
    if (response !== undefined && !(own.kv && theirs ? isSameKeyValue(own.kv, theirs) : own.kv === theirs))
      throw this.#calls.changed(`its revision ${revision} is not the copy's`);
    return seen;
  }

  /** False if the revision is compacted. */
  async hasRevision(revision: number): Promise<boolean> {
    const request = { key: LOWEST_KEY, countOnly: true, revision };
    return (await unlessCompacted(this.#calls.unary(rpc.KVService.range, request))) !== undefined;
  }

  /** As granted; 0 if the lease has ended. */
  async leaseTtl(id: bigint): Promise<number> {
    return (await this.#calls.unary(rpc.LeaseService.leaseTimeToLive, { id })).grantedTTL;
  }

  async leases(): Promise<bigint[]> {
    const { leases } = await this.#calls.unary(rpc.LeaseService.leaseLeases, {}, { timeoutMs: LIST_TIMEOUT_MS });
    return leases.map(({ id }) => id);
  }

  /** As this member knows them, also if it has no leader. */
  async members(): Promise<{ readonly clusterId: bigint; readonly members: Omit<SourceMember, "reachedUrls">[] }> {
    const { header, members } = await this.#calls.unary(rpc.ClusterService.memberList, {}, { needsLeader: false });
    return {
      clusterId: header?.clusterId ?? 0n,
      members: members.map(({ id, isLearner, clientURLs }) => ({ id, isLearner, clientUrls: clientURLs })),
    };
  }

  /** What responds here, if it is no member of a cluster of its own. */
  async intermediary(): Promise<"standby" | "proxy" | undefined> {
    const response = await this.#calls.unary(FOLLOW_STATUS, {}).catch((error: Error) => {
      if (!(error.cause instanceof GrpcError && error.cause.code === GrpcCode.Unimplemented)) throw error;
    });
    this.#isStockEtcd = response === undefined;
    if (utf8Text(response?.blob ?? EMPTY_BYTES).startsWith("{")) return "standby";
    return (await isWatchProxied(this.#calls)) ? "proxy" : undefined;
  }

  authStatus(): Promise<rpc.AuthStatusResponse> {
    return this.#calls.unary(rpc.AuthService.authStatus, {});
  }

  #status(): Promise<rpc.StatusResponse> {
    return this.#calls.unary(rpc.MaintenanceService.status, {});
  }

  // Large requests. Each waits for the budget.

  /** Undefined if the revision is compacted; etcd 3.5 also refuses the revision of the last compaction. */
  async hashKv(revision: number): Promise<rpc.HashKVResponse | undefined> {
    const timeoutMs = LIST_TIMEOUT_MS + Math.ceil((await this.#draw(HASH)) / HASH_BYTES_PER_MS);
    return await unlessCompacted(this.#calls.unary(rpc.MaintenanceService.hashKV, { revision }, { timeoutMs }));
  }

  /** For reading all keys once, page by page. A page is undefined if its revision is compacted. */
  async keyReader(): Promise<(page: Init<rpc.RangeRequest>) => Promise<rpc.RangeResponse | undefined>> {
    await this.#draw(ALL_KEYS);
    return (page) => unlessCompacted(this.#calls.unary(rpc.KVService.range, page, { timeoutMs: LIST_TIMEOUT_MS }));
  }

  /** Resolves to the size of the database once a snapshot may begin, with `otherBytes` more on the disk. */
  untilSnapshotIsAllowed(otherBytes: number): Promise<number> {
    return this.#untilAllowed(SNAPSHOT, otherBytes);
  }

  /** The database. It ends without an error only if it is whole, and of this history. Also throws StreamEnded. */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const totalBytes = await this.#draw(SNAPSHOT);
    yield* snapshotChunks(this.#calls, this.#parts, { totalBytes, isStockEtcd: this.#isStockEtcd });
    await this.confirm();
  }

  /** Whether the history after this revision would cost the source more than a snapshot, as of the last sighting. */
  prefersSnapshot(afterRevision: number): boolean {
    return this.#catchingUp(afterRevision, undefined).prefersSnapshot;
  }

  /**
   * The changes of all keys from a revision on, in groups as they arrive. Never ends without an error, which may be
   * SnapshotNeeded. Those for the copy are confirmed, and may leave out revisions that a snapshot has brought
   * meanwhile.
   */
  events(startRevision: number, purpose: "copy" | "comparison", signal?: AbortSignal): AsyncGenerator<EventGroup> {
    const { clock, copy } = this.#parts;
    return new SourceWatch(startRevision, {
      clock,
      calls: this.#calls,
      signal,
      copiedRevision: () => (purpose === "copy" ? copy.revision : 0),
      confirm: () => (purpose === "copy" ? this.confirm() : this.sighting()),
      readRevision: () => this.header(),
      admit: (afterRevision, revisionBytes) => this.#admitHistory(afterRevision, revisionBytes),
    }).events();
  }

  /** Why work that can be put off must not begin now; undefined if it may. */
  async obstacleToRoutine(work: "hash" | "snapshot"): Promise<string | undefined> {
    return await this.#obstacle(work === "hash" ? HASH : SNAPSHOT, { urgency: "routine", otherBytes: 0 });
  }

  async #admitHistory(afterRevision: number, revisionBytes: number | undefined): Promise<void> {
    const decide = (): Work => {
      const work = this.#catchingUp(afterRevision, revisionBytes);
      const behind = `the copy is ${this.#calls.revision - afterRevision} revisions behind`;
      if (work.prefersSnapshot) throw new Error(`${behind}, which would cost the source more than a snapshot`);
      return work;
    };
    if (decide().reads === 0) return;
    const databaseBytes = await this.#untilAllowed(decide(), 0);
    await this.#parts.budget.charge(decide(), databaseBytes);
  }

  #catchingUp(afterRevision: number, revisionBytes: number | undefined): ReturnType<typeof catchingUp> {
    const { dbSize, dbSizeInUse } = this.#seen!.status;
    return catchingUp({
      revisions: this.#calls.revision - afterRevision,
      revisionBytes,
      databaseBytes: dbSize,
      usedBytes: { source: dbSizeInUse, copy: this.#parts.copy.usedBytes },
      isStockEtcd: this.#isStockEtcd,
    });
  }

  /** Resolves to the size of the database. */
  async #draw(work: Work): Promise<number> {
    const databaseBytes = await this.#untilAllowed(work, 0);
    await this.#parts.budget.charge(work, databaseBytes);
    return databaseBytes;
  }

  async #untilAllowed(work: Work, otherBytes: number): Promise<number> {
    const { budget, onWait } = this.#parts;
    for (let hasWaited = false; ; hasWaited = true) {
      const { dbSize } = (await this.sighting()).status;
      const obstacle = await this.#obstacle(work, { urgency: "needed", otherBytes });
      if (obstacle === undefined && hasWaited) onWait("");
      if (obstacle === undefined) return dbSize;
      if (budget.isSuspended) throw new Error(obstacle);
      onWait(obstacle);
      await this.#pauses.wait(Math.min(WAIT_STEP_MS, budget.waitMs(work, dbSize, "needed") || WAIT_STEP_MS));
    }
  }

  async #obstacle(
    work: Work,
    { urgency, otherBytes }: { readonly urgency: "needed" | "routine"; readonly otherBytes: number },
  ): Promise<string | undefined> {
    const { budget, copy } = this.#parts;
    const { dbSize } = this.#seen!.status;
    if (work.isSnapshot === true) {
      const wanted = Math.ceil(SPACE_MARGIN * dbSize + otherBytes);
      const free = await copy.freeBytes(wanted);
      if (free < wanted)
        return `a snapshot needs ${humanBytes(wanted)} on this member's disk, which has ${humanBytes(free)} free`;
    }
    const ms = budget.waitMs(work, dbSize, urgency);
    return ms === 0 ? undefined : `to spare the source, the next large read waits ${Math.ceil(ms / 1000)} s`;
  }
}
