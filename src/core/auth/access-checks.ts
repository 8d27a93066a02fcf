/**
 * Whether a caller may do something, by the users and roles in memory. A user with the role `root` may do everything.
 * Others may use keys that the union of their roles' permissions covers.
 *
 * Checks return the name of the refusal, undefined when allowed: they run for every request.
 * Source of behaviour: etcd server/auth/store.go.
 */
import { EMPTY_BYTES, endOfRange, latin1 } from "../../base/bytes.ts";
import type { EtcdErrorName } from "../../base/errors/etcd-error.ts";
import type { User } from "../../proto/generated/auth.ts";
import { type AuthInfo, ROOT } from "./auth-info.ts";
import type { AuthRecords } from "./auth-records.ts";
import { PermittedRanges } from "./permitted-ranges.ts";

export type Refusal = EtcdErrorName | undefined;

export class AccessChecks {
  #records: AuthRecords;
  /** Made when first asked for, dropped by every change. */
  readonly #ranges: Map<string, PermittedRanges>;

  constructor(records: AuthRecords) {
    this.#records = records;
    this.#ranges = new Map();
  }

  /** For the owner of the records, whenever it has changed or replaced them. */
  follow(records: AuthRecords): void {
    this.#records = records;
    this.#ranges.clear();
  }

  get enabled(): boolean {
    return this.#records.enabled;
  }

  get revision(): number {
    return this.#records.revision;
  }

  /** Whether the caller may read the keys of the range (`rangeEnd` as in RangeRequest). */
  refuseRange(who: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array): Refusal {
    return this.#refuseKeys(who, key, rangeEnd, false);
  }

  /** Whether the caller may write the key. */
  refusePut(who: AuthInfo, key: Uint8Array): Refusal {
    return this.#refuseKeys(who, key, EMPTY_BYTES, true);
  }

  /** Whether the caller may delete the keys of the range. */
  refuseDeleteRange(who: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array): Refusal {
    return this.#refuseKeys(who, key, rangeEnd, true);
  }

  /** Whether the caller has the role `root`. Does not look at the revision. */
  refuseAdmin(who: AuthInfo | undefined): Refusal {
    if (!this.enabled) return undefined;
    if (who === undefined || who.username === "") return "UserEmpty";
    const user = this.#records.users.get(who.username);
    if (user === undefined) return "UserNotFound";
    return user.roles.includes(ROOT) ? undefined : "PermissionDenied";
  }

  /** Whether the caller is anybody at all. */
  refuseAnonymous(who: AuthInfo | undefined): Refusal {
    return this.enabled && who === undefined ? "UserEmpty" : undefined;
  }

  /** Whether a read that was checked with these credentials is out of date when it is done. */
  refuseStale(who: AuthInfo): Refusal {
    return who.revision !== 0 && who.revision !== this.revision ? "AuthOldRevision" : undefined;
  }

  #refuseKeys(who: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array, isWrite: boolean): Refusal {
    if (!this.enabled) return undefined;
    if (who.revision === 0) return "UserEmpty";
    if (who.revision < this.revision) return "AuthOldRevision";
    const user = this.#records.users.get(who.username);
    if (user === undefined) return "PermissionDenied";
    if (user.roles.includes(ROOT)) return undefined;
    const ranges = this.#permittedRanges(user, who.username);
    const permitted = isWrite ? ranges.write : ranges.read;
    return permitted.covers(latin1(key), endOfRange(rangeEnd)) ? undefined : "PermissionDenied";
  }

  #permittedRanges({ roles }: User, username: string): PermittedRanges {
    let ranges = this.#ranges.get(username);
    if (ranges === undefined) {
      ranges = new PermittedRanges(roles.flatMap((role) => this.#records.roles.get(role)?.keyPermission ?? []));
      this.#ranges.set(username, ranges);
    }
    return ranges;
  }
}
