/**
 * Applies committed requests of the Auth service: decodes one InternalRaftRequest field, makes the change and builds
 * the response. Permissions are checked again here, with the credentials in the entry, so every member decides the same
 * way.
 * Source of behaviour: etcd server/etcdserver/apply/auth.go (needAdminPermission, UserGet, RoleGet), apply/backend.go.
 */
import type { EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { InternalAuthenticateRequest } from "../../../base/proto/generated/raft-internal.ts";
import { AuthenticateResponse, AuthService, type ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import type { Fields, MessageCodec, MethodInfo } from "../../../base/proto/message-codec.ts";
import type { AuthInfo } from "../auth/auth-info.ts";
import type { AuthStore } from "../auth/auth-store.ts";
import { RequestField } from "./raft-request.ts";

/** Any response of the Auth service. The member that sends it fills in the header. */
export interface AuthResponse {
  header: ResponseHeader | undefined;
}

export type AuthOutcome =
  { readonly ok: true; readonly response: AuthResponse } | { readonly ok: false; readonly refusal: EtcdErrorName };

interface AuthRequest {
  /** True for a read-only request, which is skipped on members where no caller is waiting for the response. */
  readonly isRead: boolean;
  readonly response: MessageCodec<AuthResponse>;
  apply(store: AuthStore, body: Uint8Array, caller: AuthInfo, index: number): AuthResponse | EtcdErrorName;
}

/** Returns the handler for a field of InternalRaftRequest, or undefined if the field is not an Auth request. */
export function authRequest(field: number): AuthRequest | undefined {
  return REQUESTS.get(field);
}

/**
 * Applies one request. `body` is the encoded request, `caller` is the user in the entry's header, and `index` is the
 * entry's index. Throws ProtoError for malformed bytes, which in a committed entry mean corruption.
 */
export function applyAuth(
  store: AuthStore,
  field: number,
  body: Uint8Array,
  caller: AuthInfo,
  index: number,
): AuthOutcome {
  const outcome = REQUESTS.get(field)!.apply(store, body, caller, index);
  return typeof outcome === "string" ? { ok: false, refusal: outcome } : { ok: true, response: outcome };
}

/** Defines a write request that requires an administrator, and whose response has only a header. */
function change<Q extends object, R extends AuthResponse>(
  field: RequestField,
  { request, response }: MethodInfo<Q, R>,
  apply: (store: AuthStore, request: Q) => EtcdErrorName | undefined,
): [field: number, request: AuthRequest] {
  return [
    field,
    {
      isRead: false,
      response,
      apply: (store, body, caller) =>
        store.access.refuseAdmin(caller) ?? apply(store, request.decode(body)) ?? response.create(),
    },
  ];
}

function read<Q extends object, R extends AuthResponse>(
  field: RequestField,
  { request, response }: MethodInfo<Q, R>,
  respond: (store: AuthStore, request: Q, caller: AuthInfo) => Fields<R> | EtcdErrorName,
): [field: number, request: AuthRequest] {
  return [
    field,
    {
      isRead: true,
      response,
      apply(store, body, caller) {
        const outcome = respond(store, request.decode(body), caller);
        return typeof outcome === "string" ? outcome : response.create(outcome);
      },
    },
  ];
}

const REQUESTS: ReadonlyMap<number, AuthRequest> = new Map<number, AuthRequest>([
  change(RequestField.AuthEnable, AuthService.authEnable, (store) => store.enable()),
  change(RequestField.AuthDisable, AuthService.authDisable, (store) => {
    store.disable();
    return undefined;
  }),
  read(RequestField.AuthStatus, AuthService.authStatus, ({ enabled, revision }) => ({
    enabled,
    authRevision: revision,
  })),
  [
    RequestField.Authenticate,
    {
      isRead: false,
      response: AuthenticateResponse,
      apply(store, body, _who, index) {
        const { name, simpleToken } = InternalAuthenticateRequest.decode(body);
        const outcome = store.authenticate(name, simpleToken, index);
        return typeof outcome === "string" ? outcome : AuthenticateResponse.create(outcome);
      },
    },
  ],
  change(RequestField.AuthUserAdd, AuthService.userAdd, (store, request) => store.addUser(request)),
  change(RequestField.AuthUserDelete, AuthService.userDelete, (store, { name }) => store.deleteUser(name)),
  change(RequestField.AuthUserChangePassword, AuthService.userChangePassword, (store, request) =>
    store.changePassword(request),
  ),
  change(RequestField.AuthUserGrantRole, AuthService.userGrantRole, (store, { user, role }) =>
    store.grantRole(user, role),
  ),
  change(RequestField.AuthUserRevokeRole, AuthService.userRevokeRole, (store, { name, role }) =>
    store.revokeRole(name, role),
  ),
  read(RequestField.AuthUserGet, AuthService.userGet, (store, { name }, caller) => {
    // Any user may read their own record.
    const refusal = name === caller.username ? undefined : store.access.refuseAdmin(caller);
    if (refusal !== undefined) return refusal;
    const roles = store.userRoles(name);
    return roles === undefined ? "UserNotFound" : { roles: [...roles] };
  }),
  read(
    RequestField.AuthUserList,
    AuthService.userList,
    (store, _request, caller) => store.access.refuseAdmin(caller) ?? { users: store.userNames() },
  ),
  change(RequestField.AuthRoleAdd, AuthService.roleAdd, (store, { name }) => store.addRole(name)),
  change(RequestField.AuthRoleDelete, AuthService.roleDelete, (store, { role }) => store.deleteRole(role)),
  change(RequestField.AuthRoleGrantPermission, AuthService.roleGrantPermission, (store, { name, perm }) =>
    store.grantPermission(name, perm),
  ),
  change(RequestField.AuthRoleRevokePermission, AuthService.roleRevokePermission, (store, { role, key, rangeEnd }) =>
    store.revokePermission(role, key, rangeEnd),
  ),
  read(RequestField.AuthRoleGet, AuthService.roleGet, (store, { role }, caller) => {
    // Any user may read their own roles.
    const refusal = store.hasRole(caller.username, role) ? undefined : store.access.refuseAdmin(caller);
    if (refusal !== undefined) return refusal;
    const perm = store.rolePermissions(role);
    return perm === undefined ? "RoleNotFound" : { perm: [...perm] };
  }),
  read(
    RequestField.AuthRoleList,
    AuthService.roleList,
    (store, _request, caller) => store.access.refuseAdmin(caller) ?? { roles: store.roleNames() },
  ),
]);
