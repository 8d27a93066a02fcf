/**
 * The store's interface to the lessor, implemented in core/lease (etcd server/lease: Lessor.Attach, Detach, GetLease,
 * Lookup). All calls are synchronous, and are made while a write is applied or a store is restored. Lease 0 means no
 * lease. Keys are latin1 strings.
 */
import { assert } from "../../../base/assert.ts";

export interface LeaseHooks {
  /** True when the lease exists. */
  has(lease: bigint): boolean;
  /** The lease a key is attached to, 0n when there is none. */
  leaseOf(key: string): bigint;
  /** Whether a key with key <= k < end is attached to a lease. An `end` of "\0" means all keys from `key` on. */
  hasKeysIn(key: string, end: string): boolean;
  /** Attaches a key. Returns false if there is no such lease. */
  attach(lease: bigint, key: string): boolean;
  /** Detaches a key; nothing happens when there is no such lease. */
  detach(lease: bigint, key: string): void;
  /**
   * Like {@link detach}, for a deletion that is not visible yet. Readers still see the key as attached to the lease.
   */
  detachPending(lease: bigint, key: string): void;
  /**
   * Called when the deletion becomes visible. Readers then see the keys passed to {@link detachPending} as detached
   * too.
   */
  commitDetached(): void;
  /**
   * Makes {@link leaseOf} return no lease for the key, without updating the lease's key set. Used while that lease is
   * being revoked.
   */
  forget(key: string): void;
}

/** Moves a key that was just put from one lease to another. The new lease must exist. */
export function changeLease(leases: LeaseHooks, key: string, from: bigint, to: bigint): void {
  if (from === to) return;
  if (from !== 0n) leases.detach(from, key);
  if (to !== 0n) assert(leases.attach(to, key), "the lease of a put exists");
}
