/**
 * No key may be put twice, or put and deleted, in one execution of a transaction (etcd
 * server/etcdserver/api/v3rpc/key.go `checkIntervals`). The two branches of a transaction are mutually exclusive. As in
 * etcd, order matters in one case: the deletions of a nested transaction conflict with the puts of later siblings and
 * of the parent, but not with those of earlier siblings.
 *
 * So each put is compared with the writes before it, in this order: a branch's deletions, its nested transactions, its
 * puts. With nesting, any client can send 100,000 operations, which are checked in one turn. The check therefore takes
 * O(n log² n) for any shape of transaction.
 */
import { latin1 } from "../../../base/bytes.ts";
import { countBelow } from "../../../base/collections/sorted-keys.ts";
import type { RequestOp } from "../../../base/proto/generated/rpc.ts";

/** The writes of one transaction branch. */
interface Branch {
  readonly puts: string[];
  readonly deletions: (readonly [key: string, end: string])[];
  readonly nested: (readonly [smaller: Branch, larger: Branch])[];
  /** Total number of puts, deletions and nested transactions, at any depth. */
  size: number;
}

export function hasDuplicateKey(ops: readonly RequestOp[]): boolean {
  if (ops.length <= 1 && ops[0]?.requestTxn === undefined) return false;
  const putKeys: string[] = [];
  const branch = branchOf(ops, putKeys);
  return !new Writes(putKeys).tryAdd(branch);
}

/** Builds the `Branch` for a list of operations, and appends the keys of its puts, at any depth, to `putKeys`. */
function branchOf(ops: readonly RequestOp[], putKeys: string[]): Branch {
  const branch: Branch = { puts: [], deletions: [], nested: [], size: 0 };
  for (const { requestPut, requestDeleteRange, requestTxn } of ops) {
    if (requestPut !== undefined) {
      const key = latin1(requestPut.key);
      branch.puts.push(key);
      putKeys.push(key);
    } else if (requestDeleteRange !== undefined) {
      const key = latin1(requestDeleteRange.key);
      // etcd treats the range end "\0" as an ordinary key here, so such a deletion covers nothing.
      branch.deletions.push([key, latin1(requestDeleteRange.rangeEnd) || `${key}\0`]);
    } else if (requestTxn !== undefined) {
      const success = branchOf(requestTxn.success, putKeys);
      const failure = branchOf(requestTxn.failure, putKeys);
      if (success.size + failure.size === 0) continue;
      branch.nested.push(success.size < failure.size ? [success, failure] : [failure, success]);
      branch.size += success.size + failure.size;
    }
  }
  branch.size += branch.puts.length + branch.deletions.length + branch.nested.length;
  return branch;
}

/** The writes that the next put must not conflict with. */
class Writes {
  readonly #putKeys: readonly string[];
  /**
   * A temporarily removed key is set to false, not deleted: V8's lookups slow down when one key is repeatedly deleted
   * and re-added.
   */
  readonly #isPut: Map<string, boolean> = new Map();
  #deleted: CoveredKeys | undefined = undefined;

  constructor(putKeys: readonly string[]) {
    this.#putKeys = putKeys;
  }

  /** Adds a branch's writes. Returns false at the first put that conflicts with another write. */
  tryAdd(branch: Branch): boolean {
    this.#countDeletions(branch, 1);
    for (const [smaller, larger] of branch.nested) {
      // Remove the smaller branch's writes while the larger branch is checked. A write is in the smaller branch at most
      // log n times.
      if (!this.tryAdd(smaller)) return false;
      this.#count(smaller, -1);
      if (!this.tryAdd(larger)) return false;
      this.#count(smaller, 1);
    }
    for (const key of branch.puts) {
      if (this.#isPut.get(key) || this.#deleted?.isCovered(key)) return false;
      this.#isPut.set(key, true);
    }
    return true;
  }

  /** Removes (-1) or restores (1) the writes of a branch that has passed the check. */
  #count(branch: Branch, change: 1 | -1): void {
    this.#countDeletions(branch, change);
    for (const key of branch.puts) this.#isPut.set(key, change > 0);
    for (const both of branch.nested) for (const inner of both) this.#count(inner, change);
  }

  #countDeletions({ deletions }: Branch, change: 1 | -1): void {
    for (const [key, end] of deletions) (this.#deleted ??= new CoveredKeys(this.#putKeys)).count(key, end, change);
  }
}

/**
 * Tracks which of a fixed set of keys are covered by a changing set of ranges, in O(log n) per update and query. A
 * binary indexed tree (Fenwick 1994) over the sorted keys holds +1 where a range starts and -1 where it ends. Keys are
 * latin1 strings.
 */
export class CoveredKeys {
  readonly #keys: readonly string[];
  /** The binary indexed tree. Its indexes start at 1. */
  readonly #tree: Int32Array;

  constructor(keys: readonly string[]) {
    this.#keys = keys.toSorted();
    this.#tree = new Int32Array(keys.length + 1);
  }

  /** Adds the range [key, end) if `change` is 1, or removes a previously added range if it is -1. */
  count(key: string, end: string, change: 1 | -1): void {
    if (end <= key) return;
    this.#addFrom(key, change);
    this.#addFrom(end, -change);
  }

  /** Whether any range covers `key`, which must be one of the keys passed to the constructor. */
  isCovered(key: string): boolean {
    let ranges = 0;
    for (let at = countBelow(this.#keys, key) + 1; at > 0; at -= at & -at) ranges += this.#tree[at]!;
    return ranges > 0;
  }

  #addFrom(key: string, change: number): void {
    for (let at = countBelow(this.#keys, key) + 1; at < this.#tree.length; at += at & -at) this.#tree[at]! += change;
  }
}
