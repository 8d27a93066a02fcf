/** Leases in the order of their expiry, in slices: a member may have hundreds of thousands. */
import { SlicedSort } from "../../base/collections/sliced-sort.ts";
import type { Lease } from "./lease.ts";

/** Sorting steps in a slice for each lease that it may handle: a step is cheap. */
const MOVES_PER_LEASE = 4;

/** Sorts by the expiry that each lease had when it was looked at. */
export function* inOrderOfExpiry(leases: readonly Lease[], perSlice: number): Generator<void, Lease[], void> {
  const { length } = leases;
  const expiries = new Float64Array(length);
  for (let i = 0; i < length; i++) {
    expiries[i] = leases[i]!.expiryMs;
    if ((i + 1) % perSlice === 0) yield;
  }
  // Of two that never end neither is first.
  const sort = new SlicedSort(length, (a, b) => expiries[a]! - expiries[b]! || 0);
  while (!sort.step(perSlice * MOVES_PER_LEASE)) yield;
  const sorted: Lease[] = [];
  for (const i of sort.order) if (sorted.push(leases[i]!) % perSlice === 0) yield;
  return sorted;
}
