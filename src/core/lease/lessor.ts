/**
 * The lessor: grants leases, knows their keys, and on the primary (the raft leader) lets them expire. Keeps the
 * behaviour of etcd server/lease/lessor.go.
 *
 * Invariants:
 * - What a lease is (id, time to live, keys) is replicated state, changed only by applied entries; when it ends is the
 *   primary's own knowledge and is not replicated, except for checkpoints.
 * - An expired lease lives until its revocation is applied. Its renewals wait for that.
 * - The item map and the key sets of the leases say the same, but for keys of a lease that is being revoked.
 *
 * Time comes in as milliseconds of a monotonic clock. IDs are signed 64-bit.
 */

import { assert } from "../../base/assert.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { exponentialBounds, Histogram } from "../../base/histogram.ts";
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
/** Leases to revoke per second; half of it per {@link Lessor.tick}, which is called every 500 ms. */
export const REVOKES_PER_SECOND = 1000;
/** An expired lease is named again after this time while it is still there. */
const REVOKE_RETRY_MS = 3000;

export interface LessorOptions {
  readonly backend: Backend;
  /** Shorter grants are raised to this (etcd: ceil(3 * electionTicks / 2 * tick)). */
  readonly minTtlSeconds: number;
  /** How often what is left of a long lease is written down; Infinity (the default): never. */
  readonly checkpointIntervalMs?: number;
}

/**
 * - renewed: `ttlSeconds` is the granted time to live.
 * - notFound, notPrimary: as etcd's errors.
 * - expired: wait for its revocation with {@link Lessor.awaitRevocation}; revoked is then notFound, demoted is
 *   notPrimary.
 * - checkpointed: a `CheckpointClearing` has to be applied first; then call again.
 */
export type RenewResult =
  | { readonly kind: "renewed"; readonly ttlSeconds: number }
  | { readonly kind: "notFound" | "notPrimary" | "expired" | "checkpointed" };

const NO_KEYS: Iterable<string> = new Set();
const NOT_FOUND: RenewResult = { kind: "notFound" };
const NOT_PRIMARY: RenewResult = { kind: "notPrimary" };
const EXPIRED: RenewResult = { kind: "expired" };
const CHECKPOINTED: RenewResult = { kind: "checkpointed" };

/** What the objects of a lease with a few keys take on the heap. */
export const LEASE_BYTES = 500;

export class Lessor implements LeaseHooks {
  /** etcd_debugging_lease_ttl_total. */
  readonly ttlSeconds: Histogram = new Histogram(exponentialBounds(1, 2, 24));
  readonly checkpoints: LeaseCheckpoints;
  readonly #backend: Backend;
  readonly #minTtlSeconds: number;
  readonly #leases: Map<bigint, Lease>;
  readonly #leaseOfKey: KeyLeases;
  /**
   * By their lease: keys that a long deletion has taken before its end. Checks of permissions leave them out already,
   * since it is committed.
   */
  readonly #detachedAhead: Map<bigint, KeySet>;
  /** Timers of the leases. After a promotion {@link #ordering} adds them in slices. */
  #expiries: DueHeap<Lease>;
  /** Leases whose revocation somebody waits for. */
  readonly #awaited: Set<Lease>;
  readonly #term: PrimaryTerm;
  #primary: boolean;
  /** What is left to do after a promotion. */
  #ordering: Generator<void, void, void> | undefined;
  /** Until then the last leader may have renewed leases as well. */
  #overlapEndMs: number;
  #grantedTotal: number;
  #revokedTotal: number;
  #renewedTotal: number;

  /** Of a backend without leases; else {@link load} comes first. */
  constructor(options: LessorOptions) {
    this.checkpoints = new LeaseCheckpoints(options.checkpointIntervalMs ?? Number.POSITIVE_INFINITY);
    this.#backend = options.backend;
    this.#minTtlSeconds = options.minTtlSeconds;
    this.#leases = new Map();
    this.#leaseOfKey = new KeyLeases();
    this.#detachedAhead = new Map();
    this.#expiries = new DueHeap();
    this.#awaited = new Set();
    this.#term = new PrimaryTerm();
    this.#primary = false;
    this.#ordering = undefined;
    this.#overlapEndMs = Number.NEGATIVE_INFINITY;
    this.#grantedTotal = 0;
    this.#revokedTotal = 0;
    this.#renewedTotal = 0;
  }

  /** Reads the leases of the backend, in slices; they are attached to their keys by the restore of the store. */
  *load(perSlice: number): Generator<void, void, void> {
    for (const records of readLeaseRecords(this.#backend, perSlice)) {
      for (const { id, ttlSeconds, remainingTtlSeconds } of records)
        this.#leases.set(id, new Lease(this.#term, id, Math.max(ttlSeconds, this.#minTtlSeconds), remainingTtlSeconds));
      yield;
    }
  }

  get isPrimary(): boolean {
    return this.#primary;
  }
  get size(): number {
    return this.#leases.size;
  }
  /** etcd_debugging_lease_granted_total. */
  get grantedTotal(): number {
    return this.#grantedTotal;
  }
  /** etcd_debugging_lease_revoked_total. */
  get revokedTotal(): number {
    return this.#revokedTotal;
  }
  /** etcd_debugging_lease_renewed_total. */
  get renewedTotal(): number {
    return this.#renewedTotal;
  }

  /** Applies a grant. Refusals: LeaseNotFound (id 0), LeaseTTLTooLarge, LeaseExist. */
  grant(id: bigint, ttlSeconds: number, nowMs: number): Lease {
    if (id === 0n) throw etcdError("LeaseNotFound");
    if (ttlSeconds > LEASE_TTL_SECONDS_MAX) throw etcdError("LeaseTTLTooLarge");
    if (this.#leases.has(id)) throw etcdError("LeaseExist");
    const lease = new Lease(this.#term, id, Math.max(ttlSeconds, this.#minTtlSeconds), 0);
    this.#leases.set(id, lease);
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
   * Applies a revocation: forgets the lease here and in the backend, and returns its keys. The caller deletes them in
   * one write transaction of the same backend batch (none when there are none), which also detaches them. Refusal:
   * LeaseNotFound.
   */
  revoke(id: bigint): Iterable<string> {
    const lease = this.#leases.get(id);
    if (lease === undefined) throw etcdError("LeaseNotFound");
    this.#leases.delete(id);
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
    // The expiry of one that is not in order yet follows from its rest: it must not move with it.
    if (this.#primary && lease.expiryTimer.heap !== this.#expiries) this.#expireAt(lease, lease.expiryMs);
    // Only stored: the next promotion turns it into an expiry.
    lease.remainingTtlSeconds = remainingTtlSeconds;
    putLeaseRecord(this.#backend, lease);
    if (this.#primary) this.checkpoints.schedule(lease, nowMs);
  }

  /** Prolongs a lease on the primary. */
  renew(id: bigint, nowMs: number): RenewResult {
    if (!this.#primary) return NOT_PRIMARY;
    const lease = this.#leases.get(id);
    if (lease === undefined) return NOT_FOUND;
    if (lease.expired(nowMs)) return EXPIRED;
    // DIVERGES: etcd looks at it with its own feature gate on only. Else each renewal gives what was left at the last
    // checkpoint. One that is under way would end the lease early at the next leader, too.
    if (lease.hasCheckpoint) return CHECKPOINTED;
    // DIVERGES: etcd takes back the time that the promotion added.
    this.#expireAt(lease, Math.max(nowMs, this.#overlapEndMs) + lease.ttlSeconds * 1000);
    this.#renewedTotal++;
    return { kind: "renewed", ttlSeconds: lease.ttlSeconds };
  }

  /**
   * After a renew that gave "expired": calls back when the lease is revoked, or this member stops being the primary.
   * The returned function ends the wait.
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

  /** All leases of now, those that end first in front, in slices. */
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

  /** As {@link KeyLeases.entries}. */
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

  detachAhead(id: bigint, key: string): void {
    this.detach(id, key);
    const keys = this.#detachedAhead.get(id) ?? new KeySet();
    keys.add(key);
    this.#detachedAhead.set(id, keys);
  }

  showDetached(): void {
    this.#detachedAhead.clear();
  }

  /** The keys of a lease as readers see them now, in byte order, unaffected by later changes. */
  visibleKeys({ id, keys }: Lease): Iterable<string> {
    const attached = keys?.snapshot() ?? NO_KEYS;
    const detached = this.#detachedAhead.get(id)?.snapshot();
    if (detached === undefined) return attached;
    return { [Symbol.iterator]: () => mergedKeys(detached, attached) };
  }

  /** Its memory in bytes, about, in steps. A key is held twice: with the ID of its lease, and by that lease. */
  *weigh(): Generator<void, number, void> {
    return 2 * (yield* this.#leaseOfKey.weigh()) + LEASE_BYTES * this.#leases.size;
  }

  /** Frees its memory, for a member that has stopped. */
  release(): void {
    this.#leaseOfKey.release();
    this.#leases.clear();
    this.#expiries = new DueHeap();
  }

  forget(key: string): void {
    this.#leaseOfKey.delete(key);
  }

  /**
   * This member became the leader: every lease gets its whole time (or its checkpointed rest) again plus `extendMs`.
   * When so many end together that they could not be revoked in time, they are spread. None is named by {@link tick}
   * before {@link orderSome} has put it in order, `perSlice` at a time.
   */
  promote(extendMs: number, nowMs: number, perSlice: number): void {
    this.#primary = true;
    this.#overlapEndMs = nowMs + extendMs;
    this.#begin(this.#overlapEndMs);
    this.#ordering = this.#order(extendMs, nowMs, perSlice);
  }

  /** Puts some leases in the order of their expiry. To be called after a promotion until it returns true. */
  orderSome(): boolean {
    if (this.#ordering?.next().done === true) this.#ordering = undefined;
    return this.#ordering === undefined;
  }

  *#order(extendMs: number, nowMs: number, perSlice: number): Generator<void, void, void> {
    const all = [...this.#leases.values()];
    const spread = new ExpirySpread({ nowMs, extendMs, revokesPerSecond: REVOKES_PER_SECOND });
    let done = 0;
    // From the earliest on, so that each new timer is at its place at once.
    for (const lease of yield* inOrderOfExpiry(all, perSlice)) {
      if (this.#leases.get(lease.id) === lease) {
        // One that was renewed meanwhile has its time.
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

  /** No longer the leader: nothing expires here, and renewals that wait for a revocation go to the new primary. */
  demote(): void {
    if (!this.#primary) return;
    this.#primary = false;
    this.#ordering = undefined;
    this.#begin(Number.POSITIVE_INFINITY);
    for (const lease of this.#awaited) this.#settle(lease, "demoted");
  }

  /**
   * To be called every 500 ms: leases whose time is over and that are to be revoked through raft, no more than
   * {@link REVOKES_PER_SECOND}. A lease that is still there 3 s later is named again. Empty on a member that is not the
   * primary.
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
