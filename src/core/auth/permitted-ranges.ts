/**
 * The keys that a user may read and write: what the permissions of all its roles cover together (etcd
 * server/auth/range_perm_cache.go).
 */
import { compareBytes, END_OF_KEYS, endOfRange, latin1 } from "../../base/bytes.ts";
import { type Permission, PermissionType } from "../../proto/generated/auth.ts";
import { KeyIntervals } from "./key-intervals.ts";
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
