/**
 * What the store asks of the leases. Implemented by core/lease; all calls are synchronous and made while a write is
 * applied or a store is restored (etcd server/lease: Lessor.Attach, Detach, GetLease, Lookup). Lease 0 means none. Keys
 * are latin1 strings.
 */
import { assert } from "../../base/assert.ts";

export interface LeaseHooks {
  /** True when the lease exists. */
  has(lease: bigint): boolean;
  /** The lease a key is attached to, 0n when there is none. */
  leaseOf(key: string): bigint;
  /** Whether a key with key <= k < end is attached to a lease. An `end` of "\0" means all keys from `key` on. */
  hasKeysIn(key: string, end: string): boolean;
  /** Attaches a key; false when there is no such lease. */
  attach(lease: bigint, key: string): boolean;
  /** Detaches a key; nothing happens when there is no such lease. */
  detach(lease: bigint, key: string): void;
  /** As {@link detach}, for a deletion that readers do not see yet: to them the key still belongs to the lease. */
  detachAhead(lease: bigint, key: string): void;
  /** The deletion has ended: for readers too, the keys that were detached ahead have left their leases. */
  showDetached(): void;
  /** The key has no lease from now on ({@link leaseOf}), though its lease still lists it: that one is being revoked. */
  forget(key: string): void;
}

/** For a key that was put. Its new lease must exist. */
export function changeLease(leases: LeaseHooks, key: string, from: bigint, to: bigint): void {
  if (from === to) return;
  if (from !== 0n) leases.detach(from, key);
  if (to !== 0n) assert(leases.attach(to, key), "the lease of a put exists");
}
