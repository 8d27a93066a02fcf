/**
 * Sorts leases by expiry time. The work is done in slices, because a member may have hundreds of thousands of leases.
 */
import { SlicedSort } from "../../../base/collections/sliced-sort.ts";
import type { Lease } from "./lease.ts";

/** A slice's work limit is given in leases. Sort steps are cheap, so this many of them count as one lease. */
const MOVES_PER_LEASE = 4;

/** Reads each lease's expiry once and sorts by that value, even if the lease is renewed during the sort. */
export function* inOrderOfExpiry(leases: readonly Lease[], perSlice: number): Generator<void, Lease[], void> {
  const { length } = leases;
  const expiries = new Float64Array(length);
  for (let i = 0; i < length; i++) {
    expiries[i] = leases[i]!.expiryMs;
    if ((i + 1) % perSlice === 0) yield;
  }
  // `|| 0` makes two leases that never expire compare equal (Infinity - Infinity is NaN).
  const sort = new SlicedSort(length, (a, b) => expiries[a]! - expiries[b]! || 0);
  while (!sort.step(perSlice * MOVES_PER_LEASE)) yield;
  const sorted: Lease[] = [];
  for (const i of sort.order) if (sorted.push(leases[i]!) % perSlice === 0) yield;
  return sorted;
}
