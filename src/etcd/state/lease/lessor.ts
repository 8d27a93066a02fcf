/**
 * The lessor grants leases, tracks their keys and, on the primary (the Raft leader), expires them. Keeps the behaviour
 * of etcd server/lease/lessor.go.
 *
 * Invariants:
 * - A lease's ID, TTL and keys are replicated state, changed only by applied entries. Its expiry time is local to the
 *   primary, and is replicated only through checkpoints.
 * - An expired lease exists until its revocation is applied. Renewals of it wait for the revocation.
 * - The key-to-lease map and the leases' key sets agree, except for the keys of a lease that is being revoked.
 *
 * Times are milliseconds of a monotonic clock. IDs are signed 64-bit.
 */

import { assert } from "../../../base/assert.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { exponentialBounds, Histogram } from "../../../base/histogram.ts";
import type { Backend } from "../mvcc/backend.ts";
import type { LeaseHooks } from "../mvcc/lease-hooks.ts";
import { DueHeap } from "./due-heap.ts";
import { inOrderOfExpiry } from "./expiry-order.ts";
import { ExpirySpread } from "./expiry-spread.ts";
import { KeyLeases } from "./key-leases.ts";
import { KeySet, mergedKeys } from "./key-set.ts";
import { Lease, PrimaryTerm, type RevocationOutcome, type RevocationWaiter } from "./lease.ts";
import { LeaseCheckpoints } from "./lease-checkpoints.ts";
import { LeaseKeys } from "./lease-keys.ts";
import { deleteLeaseRecord, putLeaseRecord, readLeaseRecords } from "./lease-record.ts";

/** Greatest time to live, in seconds. */
export const LEASE_TTL_SECONDS_MAX = 9_000_000_000;
/**
 * Maximum number of leases revoked per second. {@link Lessor.tick} runs every 500 ms and returns up to half as many.
 */
export const REVOKES_PER_SECOND = 1000;
/** An expired lease that has not been revoked after this time is reported again. */
const REVOKE_RETRY_MS = 3000;

export interface LessorOptions {
  readonly backend: Backend;
  /** The minimum TTL. Shorter TTLs are raised to it (etcd: ceil(3 * electionTicks / 2 * tick)). */
  readonly minTtlSeconds: number;
  /** How often the remaining TTL of a long lease is checkpointed. The default, Infinity, disables checkpoints. */
  readonly checkpointIntervalMs?: number;
}

/**
 * The result of a renewal:
 * - renewed: `ttlSeconds` is the granted TTL.
 * - notFound, notPrimary: as etcd's errors.
 * - expired: wait with {@link Lessor.awaitRevocation}. Then treat "revoked" as notFound and "demoted" as notPrimary.
 * - checkpointed: the lease has a checkpoint. Clear it through Raft (`CheckpointClearing`), then renew again.
 */
export type RenewResult =
  | { readonly kind: "renewed"; readonly ttlSeconds: number }
  | { readonly kind: "notFound" | "notPrimary" | "expired" | "checkpointed" };

const NO_KEYS: Iterable<string> = new Set();
const NOT_FOUND: RenewResult = { kind: "notFound" };
const NOT_PRIMARY: RenewResult = { kind: "notPrimary" };
const EXPIRED: RenewResult = { kind: "expired" };
const CHECKPOINTED: RenewResult = { kind: "checkpointed" };

/** Heap size of a lease with a few keys. */
export const LEASE_BYTES = 500;

export class Lessor implements LeaseHooks {
  /** The metric etcd_debugging_lease_ttl_total. */
  readonly ttlSeconds: Histogram = new Histogram(exponentialBounds(1, 2, 24));
  readonly checkpoints: LeaseCheckpoints;
  readonly #backend: Backend;
  readonly #minTtlSeconds: number;
  readonly #leases = new Map<bigint, Lease>();
  /** The number of leases with each TTL. */
  readonly #countOfTtl = new Map<number, number>();
  readonly #leaseOfKey: KeyLeases;
  /**
   * Keys, by lease ID, that an unfinished multi-step deletion has already detached. Readers still see them. Permission
   * checks already ignore them, because the deletion is committed.
   */
  readonly #pendingDetached = new Map<bigint, KeySet>();
  /** The expiry timers of the leases. After a promotion, {@link #ordering} adds them in slices. */
  #expiries = new DueHeap<Lease>();
  /** Expired leases whose revocation a renewal is waiting for. */
  readonly #awaited = new Set<Lease>();
  readonly #term = new PrimaryTerm();
  #primary = false;
  /** The unfinished job that schedules the expiry timers after a promotion. */
  #ordering: Generator<void, void, void> | undefined;
  /** Until this time, the previous leader may still have been renewing leases. */
  #overlapEndMs = Number.NEGATIVE_INFINITY;
  #idChecksum = 0n;
  #grantedTotal = 0;
  #revokedTotal = 0;
  #renewedTotal = 0;

  /** Creates a lessor without leases. If the backend has leases, run {@link load} before anything else. */
  constructor(options: LessorOptions) {
    this.checkpoints = new LeaseCheckpoints(options.checkpointIntervalMs ?? Number.POSITIVE_INFINITY);
    this.#backend = options.backend;
    this.#minTtlSeconds = options.minTtlSeconds;
    this.#leaseOfKey = new KeyLeases();
  }

  /** Reads the leases from the backend in slices. Restoring the store then attaches their keys. */
  *load(perSlice: number): Generator<void, void, void> {
    for (const records of readLeaseRecords(this.#backend, perSlice)) {
      for (const { id, ttlSeconds, remainingTtlSeconds } of records) {
        const lease = new Lease(this.#term, id, Math.max(ttlSeconds, this.#minTtlSeconds), remainingTtlSeconds);
        this.#leases.set(id, lease);
        this.#countTtl(lease, 1);
        this.#idChecksum += id * id;
      }
      yield;
    }
  }

  get isPrimary(): boolean {
    return this.#primary;
  }
  get size(): number {
    return this.#leases.size;
  }
  /** The shortest TTL of any lease, or Infinity if there is none. */
  get shortestTtlSeconds(): number {
    let shortest = Number.POSITIVE_INFINITY;
    for (const ttlSeconds of this.#countOfTtl.keys()) shortest = Math.min(shortest, ttlSeconds);
    return shortest;
  }
  #countTtl({ ttlSeconds }: Lease, change: 1 | -1): void {
    const count = (this.#countOfTtl.get(ttlSeconds) ?? 0) + change;
    if (count === 0) this.#countOfTtl.delete(ttlSeconds);
    else this.#countOfTtl.set(ttlSeconds, count);
  }
  /** The sum of the squares of all lease IDs. IDs are mostly consecutive, so plain sums of different sets collide. */
  get idChecksum(): bigint {
    return this.#idChecksum;
  }
  /** The metric etcd_debugging_lease_granted_total. */
  get grantedTotal(): number {
    return this.#grantedTotal;
  }
  /** The metric etcd_debugging_lease_revoked_total. */
  get revokedTotal(): number {
    return this.#revokedTotal;
  }
  /** The metric etcd_debugging_lease_renewed_total. */
  get renewedTotal(): number {
    return this.#renewedTotal;
  }

  /** Applies a grant. Throws LeaseNotFound (for ID 0), LeaseTTLTooLarge or LeaseExist. */
  grant(id: bigint, ttlSeconds: number, nowMs: number): Lease {
    if (id === 0n) throw etcdError("LeaseNotFound");
    if (ttlSeconds > LEASE_TTL_SECONDS_MAX) throw etcdError("LeaseTTLTooLarge");
    if (this.#leases.has(id)) throw etcdError("LeaseExist");
    const lease = new Lease(this.#term, id, Math.max(ttlSeconds, this.#minTtlSeconds), 0);
    this.#leases.set(id, lease);
    this.#countTtl(lease, 1);
    this.#idChecksum += id * id;
    putLeaseRecord(this.#backend, lease);
    this.#grantedTotal++;
    this.ttlSeconds.observe(lease.ttlSeconds);
    if (this.#primary) {
      this.#expireAt(lease, nowMs + lease.effectiveTtlSeconds * 1000);
      this.checkpoints.schedule(lease, nowMs);
    }
    return lease;
  }

  /**
   * Applies a revocation: removes the lease from memory and the backend, and returns its keys. The caller must delete
   * the keys, if any, in one write transaction of the same backend batch, which also detaches them. Throws
   * LeaseNotFound.
   */
  revoke(id: bigint): Iterable<string> {
    const lease = this.#leases.get(id);
    if (lease === undefined) throw etcdError("LeaseNotFound");
    this.#leases.delete(id);
    this.#countTtl(lease, -1);
    this.#idChecksum -= id * id;
    this.#expiries.remove(lease.expiryTimer);
    this.checkpoints.forget(lease);
    deleteLeaseRecord(this.#backend, id);
    this.#revokedTotal++;
    this.#settle(lease, "revoked");
    return lease.keys ?? NO_KEYS;
  }

  /** Applies a checkpoint; an unknown lease is ignored. */
  checkpoint(id: bigint, remainingTtlSeconds: number, nowMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    // After a promotion, a lease whose timer is not scheduled yet derives its expiry from the remaining TTL. Store the
    // expiry first, so that the checkpoint does not move it.
    if (this.#primary && lease.expiryTimer.heap !== this.#expiries) this.#expireAt(lease, lease.expiryMs);
    // The remaining TTL is only stored here. The next promotion computes an expiry from it.
    lease.remainingTtlSeconds = remainingTtlSeconds;
    putLeaseRecord(this.#backend, lease);
    if (this.#primary) this.checkpoints.schedule(lease, nowMs);
  }

  /** Renews a lease. Only the primary can do so. */
  renew(id: bigint, nowMs: number): RenewResult {
    if (!this.#primary) return NOT_PRIMARY;
    const lease = this.#leases.get(id);
    if (lease === undefined) return NOT_FOUND;
    if (lease.expired(nowMs)) return EXPIRED;
    // DIVERGES: etcd clears the checkpoint only if its own LeaseCheckpoint feature gate is on. With the gate off, each
    // renewal in etcd gives just the TTL that remained at the last checkpoint. Here a checkpoint that is proposed but
    // not applied must be cleared too, because it would expire the lease early under the next leader.
    if (lease.hasCheckpoint) return CHECKPOINTED;
    // DIVERGES: a renewal keeps the extra time that every lease received when this member became the primary. In etcd,
    // a renewal drops it.
    this.#expireAt(lease, Math.max(nowMs, this.#overlapEndMs) + lease.ttlSeconds * 1000);
    this.#renewedTotal++;
    return { kind: "renewed", ttlSeconds: lease.ttlSeconds };
  }

  /**
   * Call after `renew` returned "expired". Notifies `waiter` when the lease is revoked or this member stops being the
   * primary. The returned function cancels the wait.
   */
  awaitRevocation(id: bigint, waiter: RevocationWaiter): () => void {
    const lease = this.#leases.get(id);
    assert(lease !== undefined && this.#primary, "only an expired lease of the primary is waited for");
    lease.waiters ??= new Set();
    lease.waiters.add(waiter);
    this.#awaited.add(lease);
    return () => void lease.waiters?.delete(waiter);
  }

  lookup(id: bigint): Lease | undefined {
    return this.#leases.get(id);
  }

  /** Returns all current leases, earliest expiry first. Sorts in slices. */
  list(perSlice: number): Generator<void, Lease[], void> {
    return inOrderOfExpiry([...this.#leases.values()], perSlice);
  }

  has(id: bigint): boolean {
    return this.#leases.has(id);
  }

  leaseOf(key: string): bigint {
    return this.#leaseOfKey.get(key);
  }

  hasKeysIn(key: string, end: string): boolean {
    return this.#leaseOfKey.hasKeysIn(key, end);
  }

  /** Iterates over the attached keys and their lease IDs. See {@link KeyLeases.entries}. */
  attachedKeys(): Iterable<[key: string, lease: bigint]> {
    return this.#leaseOfKey.entries();
  }

  attach(id: bigint, key: string): boolean {
    const lease = this.#leases.get(id);
    if (lease === undefined) return false;
    lease.keys ??= new LeaseKeys();
    lease.keys.add(key);
    this.#leaseOfKey.set(key, id);
    return true;
  }

  detach(id: bigint, key: string): void {
    this.#leases.get(id)?.keys?.delete(key);
    if (this.#leaseOfKey.get(key) === id) this.#leaseOfKey.delete(key);
  }

  detachPending(id: bigint, key: string): void {
    this.detach(id, key);
    const keys = this.#pendingDetached.get(id) ?? new KeySet();
    keys.add(key);
    this.#pendingDetached.set(id, keys);
  }

  commitDetached(): void {
    this.#pendingDetached.clear();
  }

  /** The keys of a lease as readers see them now, in byte order, unaffected by later changes. */
  visibleKeys({ id, keys }: Lease): Iterable<string> {
    const attached = keys?.snapshot() ?? NO_KEYS;
    const detached = this.#pendingDetached.get(id)?.snapshot();
    if (detached === undefined) return attached;
    return { [Symbol.iterator]: () => mergedKeys(detached, attached) };
  }

  /**
   * Estimates the lessor's memory in bytes, in steps. Each key is stored twice: in the key-to-lease map and in its
   * lease's key set.
   */
  *weigh(): Generator<void, number, void> {
    return 2 * (yield* this.#leaseOfKey.weigh()) + LEASE_BYTES * this.#leases.size;
  }

  /** Frees the lessor's memory after the member has stopped. */
  release(): void {
    this.#leaseOfKey.release();
    this.#leases.clear();
    this.#expiries = new DueHeap();
  }

  forget(key: string): void {
    this.#leaseOfKey.delete(key);
  }

  /**
   * Called when this member becomes the leader. Every lease restarts with its full TTL (or its checkpointed remaining
   * TTL) plus `extendMs`. Expirations are spread out if too many coincide to be revoked in time. {@link tick} reports a
   * lease only after {@link orderSome} has scheduled its timer, `perSlice` leases at a time.
   */
  promote(extendMs: number, nowMs: number, perSlice: number): void {
    this.#primary = true;
    this.#overlapEndMs = nowMs + extendMs;
    this.#begin(this.#overlapEndMs);
    this.#ordering = this.#order(extendMs, nowMs, perSlice);
  }

  /** Schedules the expiry timers of the next slice of leases. After a promotion, call it until it returns true. */
  orderSome(): boolean {
    if (this.#ordering?.next().done === true) this.#ordering = undefined;
    return this.#ordering === undefined;
  }

  *#order(extendMs: number, nowMs: number, perSlice: number): Generator<void, void, void> {
    const all = [...this.#leases.values()];
    const spread = new ExpirySpread({ nowMs, extendMs, revokesPerSecond: REVOKES_PER_SECOND });
    let done = 0;
    // Add the timers earliest first, so that none has to move within the heap.
    for (const lease of yield* inOrderOfExpiry(all, perSlice)) {
      if (this.#leases.get(lease.id) === lease) {
        // A lease that was renewed in the meantime already has its timer.
        if (lease.expiryTimer.heap !== this.#expiries)
          this.#expireAt(lease, all.length < REVOKES_PER_SECOND ? lease.expiryMs : spread.expiryOf(lease));
        this.checkpoints.schedule(lease, nowMs);
      }
      if (++done % perSlice === 0) yield;
    }
  }

  #begin(fromMs: number): void {
    this.#term.begin(fromMs);
    this.#expiries.discard();
    this.#expiries = new DueHeap();
    this.checkpoints.clear();
  }

  /**
   * Called when this member stops being the leader. Leases no longer expire here, and renewals that wait for a
   * revocation are redirected to the new primary.
   */
  demote(): void {
    if (!this.#primary) return;
    this.#primary = false;
    this.#ordering = undefined;
    this.#begin(Number.POSITIVE_INFINITY);
    for (const lease of this.#awaited) this.#settle(lease, "demoted");
  }

  /**
   * Call every 500 ms. Returns the expired leases to revoke through Raft, at a rate of at most
   * {@link REVOKES_PER_SECOND}. A lease that still exists 3 s later is returned again. Returns nothing on a member that
   * is not the primary.
   */
  tick(nowMs: number): bigint[] {
    const expired: bigint[] = [];
    while (expired.length < REVOKES_PER_SECOND / 2) {
      const timer = this.#expiries.first();
      if (timer === undefined || timer.dueMs > nowMs) break;
      expired.push(timer.owner.id);
      this.#expiries.set(timer, nowMs + REVOKE_RETRY_MS);
    }
    return expired;
  }

  #expireAt(lease: Lease, expiryMs: number): void {
    lease.expiryMs = expiryMs;
    this.#expiries.set(lease.expiryTimer, expiryMs);
  }

  #settle(lease: Lease, outcome: RevocationOutcome): void {
    const { waiters } = lease;
    if (waiters === undefined) return;
    lease.waiters = undefined;
    this.#awaited.delete(lease);
    for (const waiter of waiters) waiter.settled(outcome);
  }
}
