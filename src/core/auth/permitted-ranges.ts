/** The keys that a user may read and write: what the permissions of all its roles cover together (etcd server/auth/range_perm_cache.go). */
import { compareBytes, endOfRange, latin1 } from "../../base/bytes.ts";
import { type Permission, PermissionType } from "../../proto/generated/auth.ts";
import { KeyIntervals } from "./key-intervals.ts";

export class PermittedRanges {
  readonly read: KeyIntervals = new KeyIntervals();
  readonly write: KeyIntervals = new KeyIntervals();

  constructor(permissions: readonly Permission[]) {
    const { READ, WRITE, READWRITE } = PermissionType;
    // In their order each one goes to the end.
    const sorted = [...permissions].sort((a, b) => compareBytes(a.key, b.key));
    for (const { permType, key, rangeEnd } of sorted) {
      // Older files may have one that cannot be granted.
      if (!isValidPermissionRange(key, rangeEnd)) continue;
      // A type that a later version may bring grants nothing.
      if (permType === READ || permType === READWRITE) this.read.add(latin1(key), endOfRange(rangeEnd));
      if (permType === WRITE || permType === READWRITE) this.write.add(latin1(key), endOfRange(rangeEnd));
    }
  }
}

/** Whether a permission may be granted on this range: neither the key nor the range is empty. */
export function isValidPermissionRange(key: Uint8Array, rangeEnd: Uint8Array): boolean {
  const end = endOfRange(rangeEnd);
  return key.length > 0 && (end === undefined || latin1(key) < end);
}
