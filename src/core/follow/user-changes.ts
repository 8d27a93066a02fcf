/**
 * Computes the auth requests that make a standby's users and roles equal to those in a snapshot of its source cluster.
 *
 * A standby is a member started with --follow, which replicates another cluster, the source.
 */
import { equalBytes, latin1, utf8Text } from "../../base/bytes.ts";
import { base64 } from "../../proto/base64.ts";
import type { Permission, Role, User } from "../../proto/generated/auth.ts";
import { AuthService } from "../../proto/generated/rpc.ts";
import type { Init, MessageCodec } from "../../proto/message-codec.ts";
import { RequestField } from "../apply/raft-request.ts";
import { loadAuthEnabled, loadAuthRevision, loadRoles, loadUsers } from "../auth/auth-records.ts";
import type { BackendReader } from "../mvcc/backend.ts";
import type { LogRequest } from "./revision-request.ts";

export interface Accounts {
  readonly isEnabled: boolean;
  readonly revision: number;
  readonly users: ReadonlyMap<string, User>;
  readonly roles: ReadonlyMap<string, Role>;
}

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

function hasPassword(user: User | undefined): boolean | undefined {
  return user && user.options?.noPassword !== true;
}

function without(permissions: readonly Permission[], others: readonly Permission[]): Permission[] {
  const text = ({ permType, key, rangeEnd }: Permission): string =>
    JSON.stringify([permType, latin1(key), latin1(rangeEnd)]);
  const known = new Set(others.map(text));
  return permissions.filter((permission) => !known.has(text(permission)));
}
