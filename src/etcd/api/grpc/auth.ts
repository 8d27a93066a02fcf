/**
 * The etcdserverpb.Auth service: enabling and disabling authentication, logins, users and roles (etcd
 * server/etcdserver/api/v3rpc/auth.go, etcdserver/v3_server.go). Every request goes through the Raft log, reads
 * included. Passwords are replaced by their bcrypt hashes before they are proposed.
 */
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { userForLog } from "../../../base/io/logger.ts";
import { AuthenticateResponse, AuthService, type ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { AuthResponse } from "../../state/apply/auth-requests.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { isNameTooLong } from "../../state/auth/auth-records.ts";
import type { CallGate } from "./call-gate.ts";
import { unaryMethod } from "./unary-method.ts";

export interface AuthServer {
  /** Returns a response header with the store's current revision. */
  header(): ResponseHeader;
  /**
   * Proposes a request with the caller's credentials. Resolves with the response (without a header) once this member
   * has applied it. Rejects with an EtcdError if the state machine rejects the request or it times out.
   */
  proposeAuth(
    field: RequestField,
    request: Uint8Array,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<AuthResponse>;
  /** Verifies the password, proposes the login through Raft and returns the token. Rejects with an EtcdError. */
  login(username: string, password: string, call: ServerCall): Promise<string>;
  /** Resolves to whether the user exists, after a linearizable read. Rejects with an EtcdError. */
  hasUser(name: string, call: ServerCall): Promise<boolean>;
  /** Returns the password's bcrypt hash in base64. Rejects with an EtcdError. */
  hashPassword(password: string, call: ServerCall): Promise<string>;
}

/**
 * Rejects a user or role name that is too long to store.
 * DIVERGES: etcd proposes it, and every member then crashes on applying it, again at every restart.
 */
function refuseLongName(name: string): void {
  if (isNameTooLong(name)) throw etcdError("RequestTooLarge");
}

export function authMethods(gate: CallGate, server: AuthServer): Map<string, GrpcMethod> {
  /** Builds a method that proposes its request. The optional `prepare` validates or rewrites the request first. */
  const proposed = <Q extends object, R extends AuthResponse>(
    field: RequestField,
    method: MethodInfo<Q, R>,
    prepare?: (request: Q, call: ServerCall) => Promise<Q>,
  ): [path: string, method: GrpcMethod] =>
    unaryMethod(gate, method, async (request, identity, call) => {
      const prepared = prepare === undefined ? request : await prepare(request, call);
      const response = (await server.proposeAuth(field, method.request.encode(prepared), identity, call)) as R;
      response.header = server.header();
      return response;
    });

  /** Returns a copy of the request with the password replaced by its hash. */
  const hashed = async <Q extends { password: string; hashedPassword: string }>(
    request: Q,
    call: ServerCall,
  ): Promise<Q> => ({
    ...request,
    password: "",
    hashedPassword: await server.hashPassword(request.password, call),
  });

  /**
   * `user add` takes NAME:PASSWORD, so an unknown name with a colon may hold a password. The empty name replaces it in
   * the Raft log. No user has that, so the request fails in the same way.
   */
  const proposedName = async (name: string, call: ServerCall): Promise<string> =>
    name.includes(":") && !(await server.hasUser(name, call)) ? "" : name;
  const named = async <Q extends { name: string }>(request: Q, call: ServerCall): Promise<Q> => ({
    ...request,
    name: await proposedName(request.name, call),
  });

  return new Map<string, GrpcMethod>([
    proposed(RequestField.AuthEnable, AuthService.authEnable),
    proposed(RequestField.AuthDisable, AuthService.authDisable),
    proposed(RequestField.AuthStatus, AuthService.authStatus),
    // Ignore credentials here: clients still send their old token when they log in again.
    unaryMethod(
      gate,
      { ...AuthService.authenticate, skipsAuthentication: true },
      async ({ name, password }, _identity, call) => {
        const token = await server.login(name, password, call);
        return AuthenticateResponse.create({ header: server.header(), token });
      },
    ),
    proposed(RequestField.AuthUserAdd, AuthService.userAdd, async (request, call) => {
      refuseLongName(request.name);
      // Keep even an unused password out of the Raft log.
      return request.options?.noPassword ? { ...request, password: "" } : hashed(request, call);
    }),
    proposed(RequestField.AuthUserGet, AuthService.userGet, async (request, call) => ({
      // Callers may read their own user, and the empty name is that of a caller without a login.
      name: (await proposedName(request.name, call)) || userForLog(request.name),
    })),
    proposed(RequestField.AuthUserList, AuthService.userList),
    proposed(RequestField.AuthUserDelete, AuthService.userDelete, named),
    proposed(RequestField.AuthUserChangePassword, AuthService.userChangePassword, async (request, call) =>
      named(request.password === "" ? request : await hashed(request, call), call),
    ),
    proposed(RequestField.AuthUserGrantRole, AuthService.userGrantRole, async (request, call) => ({
      ...request,
      user: await proposedName(request.user, call),
    })),
    proposed(RequestField.AuthUserRevokeRole, AuthService.userRevokeRole, named),
    proposed(RequestField.AuthRoleAdd, AuthService.roleAdd, async (request) => {
      refuseLongName(request.name);
      return request;
    }),
    proposed(RequestField.AuthRoleGet, AuthService.roleGet),
    proposed(RequestField.AuthRoleList, AuthService.roleList),
    proposed(RequestField.AuthRoleDelete, AuthService.roleDelete),
    proposed(RequestField.AuthRoleGrantPermission, AuthService.roleGrantPermission),
    proposed(RequestField.AuthRoleRevokePermission, AuthService.roleRevokePermission),
  ]);
}
