/**
 * The keys that a user may read and write: the union of the permissions of all the user's roles (etcd
 * server/auth/range_perm_cache.go).
 */

import { compareBytes, END_OF_KEYS, endOfRange, latin1 } from "../../../base/bytes.ts";
import { KeyIntervals } from "../../../base/collections/key-intervals.ts";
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
