/**
 * The keys that a user may read and write: the union of the permissions of all the user's roles (etcd
 * server/auth/range_perm_cache.go).
 */
import { compareBytes, END_OF_KEYS, endOfRange, latin1 } from "../../../base/bytes.ts";
import { type Permission, PermissionType } from "../../../base/proto/generated/auth.ts";
import { type KeyInterval, PermissionTree } from "./permission-tree.ts";

export class PermittedRanges {
  readonly read: PermittedKeys;
  readonly write: PermittedKeys;

  /** `permissions` lists the permissions of each of the user's roles in turn. */
  constructor(permissions: readonly Permission[]) {
    const { READ, WRITE, READWRITE } = PermissionType;
    // An unknown permission type, such as one from a later release, grants nothing.
    this.read = new PermittedKeys(permissions.filter(({ permType }) => permType === READ || permType === READWRITE));
    this.write = new PermittedKeys(permissions.filter(({ permType }) => permType === WRITE || permType === READWRITE));
  }
}

class PermittedKeys {
  readonly #permissions: readonly Permission[];
  readonly #merged: KeyIntervals = new KeyIntervals();
  /** Built on first use, because it is rarely needed. */
  #tree: PermissionTree | undefined = undefined;

  constructor(permissions: readonly Permission[]) {
    this.#permissions = permissions;
    // An old database may contain a permission with an empty key or range, which can no longer be granted. It covers no
    // key, but still affects the shape of the `PermissionTree`.
    const valid = permissions.filter(({ key, rangeEnd }) => isValidPermissionRange(key, rangeEnd));
    // Add the permissions in key order, so that each insertion is at the end of the array.
    for (const { key, rangeEnd } of valid.sort((a, b) => compareBytes(a.key, b.key)))
      this.#merged.add(latin1(key), endOfRange(rangeEnd));
  }

  /**
   * Like {@link KeyIntervals.covers}, except that {@link PermissionTree} decides for a range whose end is at or before
   * its key.
   */
  covers(key: string, end?: string): boolean {
    if (end === undefined || key < end) return this.#merged.covers(key, end);
    this.#tree ??= new PermissionTree(this.#permissions.map(intervalOf));
    return this.#tree.coversInvertedRange(key, end);
  }
}

function intervalOf({ key, rangeEnd }: Permission): KeyInterval {
  const begin = latin1(key);
  // In etcd's interval tree, the empty key sorts after all other keys.
  return { begin: begin === "" ? END_OF_KEYS : begin, end: endOfRange(rangeEnd) ?? `${begin}\0` };
}

/** Whether a permission may be granted on this range: neither the key nor the range is empty. */
export function isValidPermissionRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  const end = endOfRange(rangeEnd);
  return key.length > 0 && (end === undefined || latin1(key) < end);
}

/**
 * A set of keys stored as sorted, merged ranges. It holds the keys that a user's permissions cover (etcd uses an
 * interval tree, pkg/adt).
 *
 * Keys are latin1 strings. A range is [key, end), or the single key if `end` is omitted. A range whose end is at or
 * before its key is empty. `endOfRange` converts a request's range end to this form.
 */
export class KeyIntervals {
  /** Alternating starts and exclusive ends, in ascending order. The intervals neither touch nor overlap. */
  #bounds: string[] = [];

  add(key: string, end: string = `${key}\0`): void {
    if (end <= key) return;
    const bounds = this.#bounds;
    // Merge all intervals from the first that ends at or after `key` up to the last that starts at or before `end`.
    const first = 2 * this.#countUntil((i) => bounds[i + 1]! >= key);
    let last = first;
    let from = key;
    let to = end;
    for (; last < bounds.length && bounds[last]! <= end; last += 2) {
      if (bounds[last]! < from) from = bounds[last]!;
      if (bounds[last + 1]! > to) to = bounds[last + 1]!;
    }
    bounds.splice(first, last - first, from, to);
  }

  /** Whether the whole range is in the set. An empty range counts as covered if its key is. */
  covers(key: string, end: string = key): boolean {
    const bounds = this.#bounds;
    const begun = this.#countUntil((i) => bounds[i]! > key);
    const last = bounds[2 * begun - 1];
    return last !== undefined && key < last && end <= last;
  }

  /**
   * Binary search for the number of intervals before the first that satisfies the predicate. The predicate receives the
   * index of an interval's start in `#bounds`.
   */
  #countUntil(isPast: (at: number) => boolean): number {
    let low = 0;
    let high = this.#bounds.length / 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isPast(2 * middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
