/**
 * Computes the auth requests that make a standby's users and roles equal to those in a snapshot of its source cluster.
 */

import { equalBytes, latin1, utf8Text } from "../../../base/bytes.ts";
import { base64 } from "../../../base/proto/base64.ts";
import { type Permission, PermissionType, type Role, type User } from "../../../base/proto/generated/auth.ts";
import { AuthService } from "../../../base/proto/generated/rpc.ts";
import type { Init, MessageCodec } from "../../../base/proto/message-codec.ts";
import type { LogRequest } from "../../../etcd/state/apply/raft-request.ts";
import { RequestField } from "../../../etcd/state/apply/raft-request.ts";
import { loadAuthEnabled, loadAuthRevision, loadRoles, loadUsers } from "../../../etcd/state/auth/auth-records.ts";
import type { BackendReader } from "../../../etcd/state/mvcc/backend.ts";

export interface Accounts {
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, Role>;
}

/** The roles of each user and the permissions of each role, as the auth API lists them. It has no passwords. */
export interface Grants {
  /** The auth revision when the listing began. */
  readonly revision: number;
  readonly users: ReadonlyMap<string, readonly string[]>;
  readonly roles: ReadonlyMap<string, readonly Permission[]>;
}

const ROOT = "root";

export function loadAccounts(reader: BackendReader): Accounts {
  const [users, roles] = [loadUsers(reader), loadRoles(reader)];
  return { isEnabled: loadAuthEnabled(reader), revision: loadAuthRevision(reader), users, roles };
}

/**
 * Returns the requests that turn `own` into `wanted`, or none if they are equal. They are ordered so that a crash
 * between two requests leaves authentication enabled if either side has it enabled. Some states cannot be reached with
 * requests, such as a root user that changes to or from having no password, so compare again afterwards.
 */
export function userChanges(own: Accounts, wanted: Accounts): LogRequest[] {
  const requests: LogRequest[] = [];
  const add = <Q extends object>(field: RequestField, { request }: { request: MessageCodec<Q> }, body: Init<Q>): void =>
    void requests.push({ field, bytes: request.encode(body) });
  const F = RequestField;
  if (own.isEnabled && !wanted.isEnabled) add(F.AuthDisable, AuthService.authDisable, {});
  for (const [role, { keyPermission }] of wanted.roles) {
    const held = own.roles.get(role)?.keyPermission;
    if (held === undefined) add(F.AuthRoleAdd, AuthService.roleAdd, { name: role });
    for (const { key, rangeEnd } of without(held ?? [], keyPermission))
      add(F.AuthRoleRevokePermission, AuthService.roleRevokePermission, { role, key, rangeEnd });
    for (const perm of without(keyPermission, held ?? []))
      add(F.AuthRoleGrantPermission, AuthService.roleGrantPermission, { name: role, perm });
  }
  const keeps = (user: User): boolean => hasPassword(wanted.users.get(utf8Text(user.name))) === hasPassword(user);
  for (const [name, user] of own.users) if (!keeps(user)) add(F.AuthUserDelete, AuthService.userDelete, { name });
  for (const [name, { password, options, roles }] of wanted.users) {
    const held = [own.users.get(name)].find((user) => user !== undefined && keeps(user));
    const hashedPassword = base64(password);
    if (held === undefined) add(F.AuthUserAdd, AuthService.userAdd, { name, hashedPassword, options });
    else if (!equalBytes(held.password, password))
      add(F.AuthUserChangePassword, AuthService.userChangePassword, { name, hashedPassword });
    for (const role of held?.roles ?? [])
      if (!roles.includes(role)) add(F.AuthUserRevokeRole, AuthService.userRevokeRole, { name, role });
    for (const role of roles)
      if (held?.roles.includes(role) !== true)
        add(F.AuthUserGrantRole, AuthService.userGrantRole, { user: name, role });
  }
  for (const role of own.roles.keys()) {
    if (wanted.roles.has(role)) continue;
    add(F.AuthRoleDelete, AuthService.roleDelete, { role });
    // The role `root` can be granted even if it does not exist. Deleting it revokes it from all users, so grant it
    // again.
    for (const [user, { roles }] of wanted.users)
      if (roles.includes(role)) add(F.AuthUserGrantRole, AuthService.userGrantRole, { user, role });
  }
  if (wanted.isEnabled && !own.isEnabled) add(F.AuthEnable, AuthService.authEnable, {});
  return requests;
}

/** Returns the accounts without the users, roles and permissions that `grants` lacks. It adds none. */
export function narrowed(accounts: Accounts, grants: Grants): Accounts {
  const roles = new Map<string, Role>();
  for (const [name, role] of accounts.roles) {
    const granted = grants.roles.get(name);
    // The role `root` cannot be deleted while authentication is enabled, and its permissions have no effect.
    if (name === ROOT) roles.set(name, role);
    else if (granted !== undefined)
      roles.set(name, { ...role, keyPermission: role.keyPermission.flatMap((held) => commonPart(held, granted)) });
  }
  const users = new Map<string, User>();
  for (const [name, user] of accounts.users) {
    const granted = grants.users.get(name);
    const isKept = (role: string): boolean =>
      role === ROOT ? name === ROOT || granted!.includes(role) : roles.has(role) && granted?.includes(role) === true;
    if (granted !== undefined || name === ROOT) users.set(name, { ...user, roles: user.roles.filter(isKept) });
  }
  return { ...accounts, users, roles };
}

/** Returns what `granted` leaves of the permission, judged by the permissions for exactly the same range. */
function commonPart(held: Permission, granted: readonly Permission[]): Permission[] {
  const same = granted.filter(({ key, rangeEnd }) => equalBytes(key, held.key) && equalBytes(rangeEnd, held.rangeEnd));
  if (same.some(({ permType }) => permType === held.permType || permType === PermissionType.READWRITE)) return [held];
  return held.permType === PermissionType.READWRITE ? same.slice(0, 1) : [];
}

function hasPassword(user: User | undefined): boolean | undefined {
  return user && user.options?.noPassword !== true;
}

function without(permissions: readonly Permission[], others: readonly Permission[]): Permission[] {
  const text = ({ permType, key, rangeEnd }: Permission): string =>
    JSON.stringify([permType, latin1(key), latin1(rangeEnd)]);
  const known = new Set(others.map(text));
  return permissions.filter((permission) => !known.has(text(permission)));
}
