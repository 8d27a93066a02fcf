/**
 * Permission checks against the users and roles in memory. A user with the role `root` may do everything. Other users
 * may access the keys that the union of their roles' permissions covers.
 *
 * The checks run for every request, so they do not throw: each returns an error name, or undefined if access is
 * allowed.
 * Source of behaviour: etcd server/auth/store.go.
 */
import { EMPTY_BYTES, endOfRange, latin1 } from "../../../base/bytes.ts";
import type { EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import type { User } from "../../../base/proto/generated/auth.ts";
import { type AuthInfo, ROOT } from "./auth-info.ts";
import type { AuthRecords } from "./auth-records.ts";
import { PermittedRanges } from "./permitted-ranges.ts";

export type Refusal = EtcdErrorName | undefined;

export class AccessChecks {
  #records: AuthRecords;
  /** Each user's permitted ranges, built on first use. Any change to users or roles clears this cache. */
  readonly #ranges = new Map<string, PermittedRanges>();

  constructor(records: AuthRecords) {
    this.#records = records;
  }

  /** The auth store calls this whenever it has changed or replaced its records. */
  setRecords(records: AuthRecords): void {
    this.#records = records;
    this.#ranges.clear();
  }

  get enabled(): boolean {
    return this.#records.enabled;
  }

  get revision(): number {
    return this.#records.revision;
  }

  /** Checks that the caller may read the keys of the range (`rangeEnd` as in RangeRequest). */
  refuseRange(caller: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array): Refusal {
    return this.#refuseKeys(caller, key, rangeEnd, false);
  }

  /** Checks that the caller may write the key. */
  refusePut(caller: AuthInfo, key: Uint8Array): Refusal {
    return this.#refuseKeys(caller, key, EMPTY_BYTES, true);
  }

  /** Checks that the caller may delete the keys of the range. */
  refuseDeleteRange(caller: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array): Refusal {
    return this.#refuseKeys(caller, key, rangeEnd, true);
  }

  /** Checks that the caller has the role `root`. Ignores the auth revision. */
  refuseAdmin(caller: AuthInfo | undefined): Refusal {
    if (!this.enabled) return undefined;
    if (caller === undefined || caller.username === "") return "UserEmpty";
    const user = this.#records.users.get(caller.username);
    if (user === undefined) return "UserNotFound";
    return user.roles.includes(ROOT) ? undefined : "PermissionDenied";
  }

  /** Checks that the caller is authenticated, as any user. */
  refuseAnonymous(caller: AuthInfo | undefined): Refusal {
    return this.enabled && caller === undefined ? "UserEmpty" : undefined;
  }

  /** Checks, after a read has finished, that the auth revision has not changed since its credentials were verified. */
  refuseStale(caller: AuthInfo): Refusal {
    return caller.revision !== 0 && caller.revision !== this.revision ? "AuthOldRevision" : undefined;
  }

  #refuseKeys(caller: AuthInfo, key: Uint8Array, rangeEnd: Uint8Array, isWrite: boolean): Refusal {
    if (!this.enabled) return undefined;
    if (caller.revision === 0) return "UserEmpty";
    if (caller.revision < this.revision) return "AuthOldRevision";
    const user = this.#records.users.get(caller.username);
    if (user === undefined) return "PermissionDenied";
    if (user.roles.includes(ROOT)) return undefined;
    const ranges = this.#permittedRanges(user, caller.username);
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
