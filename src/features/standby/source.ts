/**
 * All requests that a standby sends to a member of its source cluster. This class enforces the guarantees of ADR 0065:
 * no request changes a key, a lease or a user, every request has a deadline, and expensive requests wait for the read
 * budget (`budget-keeper.ts`).
 */

import { EMPTY_BYTES, utf8Text } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { Pauses } from "../../base/io/pauses.ts";
import { FOLLOW_STATUS } from "../../base/proto/follow-methods.ts";
import type { KeyValue } from "../../base/proto/generated/kv.ts";
import * as rpc from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import type { SourceMember } from "../../recovery/rules/markers.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { SourceRefusal } from "./follow-errors.ts";
import { ALL_KEYS, catchUpCost, HASH, SNAPSHOT, type Work } from "./rules/source-budget.ts";
import { isSameKeyValue, logBreak, type Sighting } from "./rules/source-evidence.ts";
import type { Grants } from "./rules/user-changes.ts";
import { type CallParts, SourceCalls, unlessCompacted, unlessDeleted } from "./source-calls.ts";
import type { SourceLink } from "./source-link.ts";
import { type SnapshotParts, sourceDatabase } from "./source-snapshot.ts";
import { type EventGroup, isWatchProxied, SourceWatch } from "./source-watch.ts";

const LIST_TIMEOUT_MS = 60_000;
/**
 * The assumed hashing speed. A hash's timeout is `LIST_TIMEOUT_MS` plus the time to hash the database at this speed.
 */
const HASH_BYTES_PER_MS = 5000;
const WAIT_STEP_MS = 2000;
/**
 * The safety factor on the disk space for a snapshot. The database may grow before the transfer, and the WAL during it.
 */
const SPACE_MARGIN = 1.1;
const STATUS_ATTEMPTS_MAX = 8;
/** How many users or roles are read at once. Each read passes through the source's log. */
const AUTH_READS_MAX = 32;
const LOWEST_KEY = Uint8Array.of(0);

/** The facts about the standby's copy that `Source` needs. */
export interface CopyView {
  readonly revision: number;
  readonly usedBytes: number;
  /**
   * Returns one key that the copy's latest revision changed; `kv` is undefined for a deletion. Returns undefined if
   * that revision is compacted.
   */
  lastChange(): { readonly revision: number; readonly key: Uint8Array; readonly kv: KeyValue | undefined } | undefined;
  /**
   * Returns the free space on the standby's disk. If it is less than `wantedBytes`, unneeded files are removed first.
   */
  freeBytes(wantedBytes: number): Promise<number>;
}

export interface SourceParts extends CallParts, SnapshotParts {
  readonly copy: CopyView;
  /** Called repeatedly with the reason while required work waits, and with an empty string when the work proceeds. */
  onWait(reason: string): void;
  /** Called whenever the source has said whether authentication is enabled. */
  onAuthStatus?(status: rpc.AuthStatusResponse, endpoint: string): Promise<void>;
}

export type Seen = Sighting & { readonly status: rpc.StatusResponse };

/**
 * A connection to one source member. Its methods reject with GrpcError, ProtoError, FileError, SourceRefusal or
 * SourceChanged.
 */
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

  // Small requests. Reads are linearizable, so that neither a cache nor a lagging member can serve stale data.

  async header(): Promise<rpc.ResponseHeader> {
    const before = this.#calls.revision;
    const { header } = await this.#calls.unary(rpc.KVService.range, { key: LOWEST_KEY, countOnly: true });
    if (header === undefined) throw new SourceRefusal(`${this.endpoint} is no etcd: its response has no header`);
    if (header.revision < before) throw this.#calls.changed(`it went from revision ${before} to ${header.revision}`);
    return header;
  }

  /**
   * Reads the source's revision, term and status. Rejects if its Raft log cannot be a continuation of the one that the
   * previous call saw.
   */
  async sighting(): Promise<Seen> {
    const last = this.#seen;
    const before = await this.#status();
    const { clusterId, memberId, revision, raftTerm: term } = await this.header();
    let status = await this.#status();
    // A load balancer may route the status call to another member, whose Raft index may lag. Retry to reach the same
    // member.
    for (let i = 1; i < STATUS_ATTEMPTS_MAX && status.header?.memberId !== memberId; i++) status = await this.#status();
    const [surplusMin, surplusMax] = [before.raftIndex - revision, status.raftIndex - revision];
    const seen = { clusterId, revision, term, surplusMin, surplusMax, status };
    const reason = last && logBreak(last, seen);
    if (reason !== undefined) throw this.#calls.changed(reason);
    this.#seen = seen;
    return seen;
  }

  /**
   * Verifies that the connection still leads to the data that the copy was compared with, since a load balancer may
   * route each call elsewhere. Call it after reading from the source, and before writing the result to the copy.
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

  /** False if the source has compacted the revision. */
  async hasRevision(revision: number): Promise<boolean> {
    const request = { key: LOWEST_KEY, countOnly: true, revision };
    return (await unlessCompacted(this.#calls.unary(rpc.KVService.range, request))) !== undefined;
  }

  /** Returns the lease's granted TTL in seconds, or 0 if the lease no longer exists. */
  async leaseTtl(id: bigint): Promise<number> {
    return (await this.#calls.unary(rpc.LeaseService.leaseTimeToLive, { id })).grantedTTL;
  }

  async leases(): Promise<bigint[]> {
    const { leases } = await this.#calls.unary(rpc.LeaseService.leaseLeases, {}, { timeoutMs: LIST_TIMEOUT_MS });
    return leases.map(({ id }) => id);
  }

  /** Returns the source member's local view of the member list. Works without a leader. */
  async members(): Promise<{ readonly clusterId: bigint; readonly members: Omit<SourceMember, "reachedUrls">[] }> {
    const { header, members } = await this.#calls.unary(rpc.ClusterService.memberList, {}, { needsLeader: false });
    return {
      clusterId: header?.clusterId ?? 0n,
      members: members.map(({ id, isLearner, clientURLs }) => ({ id, isLearner, clientUrls: clientURLs })),
    };
  }

  /** Detects whether the endpoint is a standby or a gRPC proxy. Undefined for an ordinary cluster member. */
  async intermediary(): Promise<"standby" | "proxy" | undefined> {
    const response = await this.#calls.unary(FOLLOW_STATUS, {}).catch((error: Error) => {
      if (!(error.cause instanceof GrpcError && error.cause.code === GrpcCode.Unimplemented)) throw error;
    });
    this.#isStockEtcd = response === undefined;
    if (utf8Text(response?.blob ?? EMPTY_BYTES).startsWith("{")) return "standby";
    return (await isWatchProxied(this.#calls)) ? "proxy" : undefined;
  }

  async authStatus(): Promise<rpc.AuthStatusResponse> {
    const status = await this.#calls.unary(rpc.AuthService.authStatus, {});
    await this.#parts.onAuthStatus?.(status, this.endpoint);
    return status;
  }

  /** Lists who holds which permission. `revision` is the auth revision that the source had before. */
  async grants(revision: number): Promise<Grants> {
    const [calls, auth] = [this.#calls, rpc.AuthService];
    const readEach = async <T>(
      names: readonly string[],
      read: (name: string) => Promise<T>,
    ): Promise<Map<string, T>> => {
      const found = new Map<string, T>();
      for (let at = 0; at < names.length; at += AUTH_READS_MAX)
        await Promise.all(
          names.slice(at, at + AUTH_READS_MAX).map(async (name) => {
            const value = await unlessDeleted(read(name));
            if (value !== undefined) found.set(name, value);
          }),
        );
      return found;
    };
    const [{ users }, { roles }] = await Promise.all([calls.unary(auth.userList, {}), calls.unary(auth.roleList, {})]);
    return {
      revision,
      users: await readEach(users, async (name) => (await calls.unary(auth.userGet, { name })).roles),
      roles: await readEach(roles, async (role) => (await calls.unary(auth.roleGet, { role })).perm),
    };
  }

  /** Returns the index of the last entry that the source member knows to be committed. */
  async raftIndex(): Promise<number> {
    return (await this.#status()).raftIndex;
  }

  #status(): Promise<rpc.StatusResponse> {
    return this.#calls.unary(rpc.MaintenanceService.status, {});
  }

  // Expensive requests. Each waits for the read budget.

  /**
   * Hashes the source's keys. Undefined if the revision is compacted; etcd 3.5 also rejects the compaction revision
   * itself.
   */
  async hashKv(revision: number): Promise<rpc.HashKVResponse | undefined> {
    const timeoutMs = LIST_TIMEOUT_MS + Math.ceil((await this.#waitAndCharge(HASH)) / HASH_BYTES_PER_MS);
    return await unlessCompacted(this.#calls.unary(rpc.MaintenanceService.hashKV, { revision }, { timeoutMs }));
  }

  /**
   * Charges one read of all keys to the budget, and returns a function that reads a page. That function resolves to
   * undefined if the page's revision is compacted.
   */
  async keyReader(): Promise<(page: Init<rpc.RangeRequest>) => Promise<rpc.RangeResponse | undefined>> {
    await this.#waitAndCharge(ALL_KEYS);
    return (page) => unlessCompacted(this.#calls.unary(rpc.KVService.range, page, { timeoutMs: LIST_TIMEOUT_MS }));
  }

  /**
   * Waits until the budget allows a snapshot, and the disk has space for it plus `otherBytes`. Resolves to the size of
   * the source's database.
   */
  untilSnapshotIsAllowed(otherBytes: number): Promise<number> {
    return this.#untilAllowed(SNAPSHOT, otherBytes);
  }

  /**
   * Yields the source's database. Throws unless it is complete and comes from the data that the copy was compared with.
   * Throws StreamEnded if the transfer is too slow.
   */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const totalBytes = await this.#waitAndCharge(SNAPSHOT);
    yield* sourceDatabase(this.#calls, this.#parts, { totalBytes, isStockEtcd: this.#isStockEtcd });
    await this.confirm();
  }

  /**
   * True if watching the revisions after `afterRevision` would cost the source more than a snapshot, judged by its last
   * known status.
   */
  prefersSnapshot(afterRevision: number): boolean {
    return this.#catchUpCost(afterRevision, undefined).prefersSnapshot;
  }

  /**
   * Yields the changes to all keys from `startRevision`, in groups as they arrive. It always finishes by throwing,
   * possibly SnapshotNeeded. With the purpose "copy", each watch is checked with {@link confirm}, and revisions that a
   * snapshot has supplied meanwhile may be skipped.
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

  /** Returns the reason why optional work must be postponed, or undefined if it may start now. */
  async obstacleToRoutine(work: "hash" | "snapshot"): Promise<string | undefined> {
    return await this.#obstacle(work === "hash" ? HASH : SNAPSHOT, { urgency: "routine", otherBytes: 0 });
  }

  async #admitHistory(afterRevision: number, revisionBytes: number | undefined): Promise<void> {
    const decide = (): Work => {
      const work = this.#catchUpCost(afterRevision, revisionBytes);
      const behind = `the copy is ${this.#calls.revision - afterRevision} revisions behind`;
      if (work.prefersSnapshot) throw new Error(`${behind}, which would cost the source more than a snapshot`);
      return work;
    };
    if (decide().reads === 0) return;
    const databaseBytes = await this.#untilAllowed(decide(), 0);
    await this.#parts.budget.charge(decide(), databaseBytes);
  }

  #catchUpCost(afterRevision: number, revisionBytes: number | undefined): ReturnType<typeof catchUpCost> {
    const { dbSize, dbSizeInUse } = this.#seen!.status;
    return catchUpCost({
      revisions: this.#calls.revision - afterRevision,
      revisionBytes,
      databaseBytes: dbSize,
      usedBytes: { source: dbSizeInUse, copy: this.#parts.copy.usedBytes },
      isStockEtcd: this.#isStockEtcd,
    });
  }

  /** Waits until the budget allows the work, and charges it. Resolves to the size of the source's database. */
  async #waitAndCharge(work: Work): Promise<number> {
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
