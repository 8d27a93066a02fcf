/**
 * The keys that a user may read and write: what the permissions of all its roles cover together (etcd
 * server/auth/range_perm_cache.go).
 */
import { compareBytes, END_OF_KEYS, endOfRange, latin1 } from "../../base/bytes.ts";
import { type Permission, PermissionType } from "../../proto/generated/auth.ts";
import { type KeyInterval, PermissionTree } from "./permission-tree.ts";

export class PermittedRanges {
  readonly read: PermittedKeys;
  readonly write: PermittedKeys;

  /** Role by role of the user. */
  constructor(permissions: readonly Permission[]) {
    const { READ, WRITE, READWRITE } = PermissionType;
    // A type that a later version may bring grants nothing.
    this.read = new PermittedKeys(permissions.filter(({ permType }) => permType === READ || permType === READWRITE));
    this.write = new PermittedKeys(permissions.filter(({ permType }) => permType === WRITE || permType === READWRITE));
  }
}

class PermittedKeys {
  readonly #permissions: readonly Permission[];
  readonly #merged: KeyIntervals = new KeyIntervals();
  /** Made when first asked for: hardly ever. */
  #tree: PermissionTree | undefined = undefined;

  constructor(permissions: readonly Permission[]) {
    this.#permissions = permissions;
    // Older files may have one that cannot be granted. It holds no key, but has its place in the tree.
    const valid = permissions.filter(({ key, rangeEnd }) => isValidPermissionRange(key, rangeEnd));
    // In their order each one goes to the end.
    for (const { key, rangeEnd } of valid.sort((a, b) => compareBytes(a.key, b.key)))
      this.#merged.add(latin1(key), endOfRange(rangeEnd));
  }

  /**
   * As {@link KeyIntervals.covers}. A range whose end is not behind its key is judged by {@link PermissionTree}
   * instead.
   */
  covers(key: string, end?: string): boolean {
    if (end === undefined || key < end) return this.#merged.covers(key, end);
    this.#tree ??= new PermissionTree(this.#permissions.map(intervalOf));
    return this.#tree.coversBackwards(key, end);
  }
}

function intervalOf({ key, rangeEnd }: Permission): KeyInterval {
  const begin = latin1(key);
  // For etcd, the empty key lies behind all others.
  return { begin: begin === "" ? END_OF_KEYS : begin, end: endOfRange(rangeEnd) ?? `${begin}\0` };
}

/** Whether a permission may be granted on this range: neither the key nor the range is empty. */
export function isValidPermissionRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  const end = endOfRange(rangeEnd);
  return key.length > 0 && (end === undefined || latin1(key) < end);
}

/**
 * A set of keys given as ranges, merged and sorted: what the permissions of a user cover (etcd uses an interval tree,
 * pkg/adt).
 *
 * Keys are latin1 strings. A range is [key, end), without an end the single key; one whose end is not behind its key is
 * empty. `endOfRange` gives the end of a range in a request.
 */
export class KeyIntervals {
  /** Begin and end (exclusive) in turn; ascending, neither touching nor overlapping. */
  #bounds: string[] = [];

  add(key: string, end: string = `${key}\0`): void {
    if (end <= key) return;
    const bounds = this.#bounds;
    // The first interval that ends at or behind the new one's begin, and the first that begins behind its end.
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

  /** Whether the whole range is in the set; an empty range is when its key is. */
  covers(key: string, end: string = key): boolean {
    const bounds = this.#bounds;
    const begun = this.#countUntil((i) => bounds[i]! > key);
    const last = bounds[2 * begun - 1];
    return last !== undefined && key < last && end <= last;
  }

  /** How many intervals stand before the first that is behind something; `isBehind` gets the place of its begin. */
  #countUntil(isBehind: (at: number) => boolean): number {
    let low = 0;
    let high = this.#bounds.length / 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBehind(2 * middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
