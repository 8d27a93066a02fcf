/**
 * Evaluates a transaction's compares against the state before the transaction (etcd server/etcdserver/txn/txn.go
 * `applyCompare`). A missing key has version, revisions and lease 0, and every value compare on it fails. With
 * range_end, every key in the range must match. An unknown result operator succeeds, and an unknown target compares as
 * equal.
 */
import { compareBytes, EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import { type Compare, CompareResult, CompareTarget } from "../../../base/proto/generated/rpc.ts";
import type { FoundRevision, KeyEntry } from "../mvcc/key-entry.ts";
import type { HitSink } from "../mvcc/key-index.ts";
import { KeyValueReader } from "../mvcc/key-value.ts";
import type { Store } from "../mvcc/store.ts";

export class Condition implements HitSink {
  /**
   * The cost of the last {@link holds} call: one per key examined, or more for a key whose large value was read
   * ({@link KeyEntry.weight}).
   */
  weight = 0;
  readonly #store: Store;
  readonly #compare: Compare;
  readonly #atRevision: number;
  readonly #end: string;
  /** The key at which the next step resumes, or undefined after the last key. */
  #next: string | undefined;
  #any = false;
  #holds = true;

  constructor(store: Store, compare: Compare, atRevision: number) {
    store.counts.ranges++;
    this.#store = store;
    this.#compare = compare;
    this.#atRevision = atRevision;
    this.#end = compare.rangeEnd.length === 0 ? "" : latin1(compare.rangeEnd);
    this.#next = latin1(compare.key);
  }

  /** Called by the index for each key in the range. */
  add(entry: KeyEntry, found: FoundRevision): void {
    const { target } = this.#compare;
    this.weight += target === CompareTarget.VALUE || target === CompareTarget.LEASE ? entry.weight : 1;
    this.#any = true;
    this.#holds &&= keyHolds(this.#store, this.#compare, found);
  }

  /**
   * Examines up to `keysMax` more keys. Returns the compare's result, or undefined if it depends on the remaining keys.
   */
  holds(keysMax: number): boolean | undefined {
    const { index } = this.#store;
    this.weight = 0;
    if (this.#next !== undefined && this.#holds)
      this.#next = index.collect(this.#next, this.#end, this.#atRevision, 0, this, keysMax);
    if (this.#next !== undefined && this.#holds) return undefined;
    if (this.#any) return this.#holds;
    const { target, result } = this.#compare;
    return target !== CompareTarget.VALUE && resultHolds(result, signOfMissing(this.#compare));
  }
}

function keyHolds(store: Store, compare: Compare, found: FoundRevision): boolean {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return resultHolds(compare.result, found.version - (compare.version ?? 0));
    case CompareTarget.CREATE:
      return resultHolds(compare.result, found.created - (compare.createRevision ?? 0));
    case CompareTarget.MOD:
      return resultHolds(compare.result, found.main - (compare.modRevision ?? 0));
    case CompareTarget.VALUE: {
      const kv = new KeyValueReader();
      kv.parse(store.storedAt(store.backend, found.main, found.sub));
      return resultHolds(compare.result, compareBytes(kv.value, compare.value ?? EMPTY_BYTES));
    }
    case CompareTarget.LEASE: {
      const kv = new KeyValueReader();
      kv.parse(store.storedAt(store.backend, found.main, found.sub));
      return resultHolds(compare.result, signOf(kv.lease, compare.lease ?? 0n));
    }
    default:
      return resultHolds(compare.result, 0);
  }
}

function signOfMissing(compare: Compare): number {
  switch (compare.target) {
    case CompareTarget.VERSION:
      return -(compare.version ?? 0);
    case CompareTarget.CREATE:
      return -(compare.createRevision ?? 0);
    case CompareTarget.MOD:
      return -(compare.modRevision ?? 0);
    case CompareTarget.LEASE:
      return signOf(0n, compare.lease ?? 0n);
    default:
      return 0;
  }
}

function signOf(a: bigint, b: bigint): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function resultHolds(result: CompareResult, sign: number): boolean {
  switch (result) {
    case CompareResult.EQUAL:
      return sign === 0;
    case CompareResult.NOT_EQUAL:
      return sign !== 0;
    case CompareResult.GREATER:
      return sign > 0;
    case CompareResult.LESS:
      return sign < 0;
    default:
      return true;
  }
}
