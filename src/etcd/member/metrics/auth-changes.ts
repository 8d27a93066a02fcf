/**
 * Logs changes of users, roles and permissions. Every member logs each change when it applies it, with etcd's messages
 * (server/auth/store.go). The roles of a deleted user are no longer known at that point, and are omitted.
 */
import { utf8Text } from "../../../base/bytes.ts";
import type { LogFields, Logger } from "../../../base/io/logger.ts";
import { PermissionTypeInfo } from "../../../base/proto/generated/auth.ts";
import {
  AuthRoleAddRequest,
  AuthRoleDeleteRequest,
  AuthRoleGrantPermissionRequest,
  AuthRoleRevokePermissionRequest,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
  AuthUserDeleteRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
} from "../../../base/proto/generated/rpc.ts";
import { type RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import type { AuthStore } from "../../state/auth/auth-store.ts";

type Change = readonly [message: string, fields?: LogFields];

const CHANGES: ReadonlyMap<number, (body: Uint8Array, auth: AuthStore) => Change> = new Map<
  number,
  (body: Uint8Array, auth: AuthStore) => Change
>([
  [RequestField.AuthEnable, () => ["enabled authentication"]],
  [RequestField.AuthDisable, () => ["disabled authentication"]],
  [RequestField.AuthUserAdd, (body) => ["added a user", { "user-name": AuthUserAddRequest.decode(body).name }]],
  [RequestField.AuthUserDelete, (body) => ["deleted a user", { "user-name": AuthUserDeleteRequest.decode(body).name }]],
  [
    RequestField.AuthUserChangePassword,
    (body, auth) => {
      const { name } = AuthUserChangePasswordRequest.decode(body);
      return ["changed a password of a user", { "user-name": name, "user-roles": auth.userRoles(name) }];
    },
  ],
  [
    RequestField.AuthUserGrantRole,
    (body, auth) => {
      const { user, role } = AuthUserGrantRoleRequest.decode(body);
      const fields = { "user-name": user, "user-roles": auth.userRoles(user), "added-role-name": role };
      return ["granted a role to a user", fields];
    },
  ],
  [
    RequestField.AuthUserRevokeRole,
    (body, auth) => {
      const { name, role } = AuthUserRevokeRoleRequest.decode(body);
      const left = auth.userRoles(name) ?? [];
      const roles = { "old-user-roles": [...left, role].sort(), "new-user-roles": left };
      return ["revoked a role from a user", { "user-name": name, ...roles, "revoked-role-name": role }];
    },
  ],
  [RequestField.AuthRoleAdd, (body) => ["created a role", { "role-name": AuthRoleAddRequest.decode(body).name }]],
  [RequestField.AuthRoleDelete, (body) => ["deleted a role", { "role-name": AuthRoleDeleteRequest.decode(body).role }]],
  [
    RequestField.AuthRoleGrantPermission,
    (body) => {
      const { name, perm } = AuthRoleGrantPermissionRequest.decode(body);
      const permission = PermissionTypeInfo.nameByValue.get(perm?.permType ?? 0);
      // etcd also logs the role's name under "user-name".
      const fields = { "user-name": name, "permission-name": permission, ...rangeFields(perm) };
      return ["granted/updated a permission to a user", fields];
    },
  ],
  [
    RequestField.AuthRoleRevokePermission,
    (body) => {
      const request = AuthRoleRevokePermissionRequest.decode(body);
      return ["revoked a permission on range", { "role-name": request.role, ...rangeFields(request) }];
    },
  ],
]);

function rangeFields(range: { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } | undefined): LogFields {
  return range === undefined ? {} : { key: utf8Text(range.key), "range-end": utf8Text(range.rangeEnd) };
}

export class AuthChanges {
  readonly #logger: Logger;
  /**
   * The auth revision after the last logged request. A request that changes neither this nor `#isEnabled` is not
   * logged.
   */
  #revision: number;
  /** Whether authentication was enabled after the last logged request. */
  #isEnabled: boolean;

  constructor(logger: Logger, auth: AuthStore) {
    this.#logger = logger;
    this.#revision = auth.revision;
    this.#isEnabled = auth.enabled;
  }

  /** Logs a request that was successfully applied to `auth`. Requests of other services are ignored. */
  applied(request: RaftRequestReader, payload: Uint8Array, auth: AuthStore): void {
    const describe = CHANGES.get(request.field);
    if (describe === undefined || (auth.revision === this.#revision && auth.enabled === this.#isEnabled)) return;
    this.#revision = auth.revision;
    this.#isEnabled = auth.enabled;
    this.#logger.info(...describe(payload.subarray(request.start, request.end), auth));
  }
}
