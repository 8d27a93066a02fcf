/**
 * etcdserverpb.Auth: switching authentication on and off, logins, users and roles (etcd
 * server/etcdserver/api/v3rpc/auth.go, etcdserver/v3_server.go). All of it goes through the log, reads included.
 * Passwords are replaced by their bcrypt hashes before.
 */
import { etcdError } from "../../base/errors/etcd-error.ts";
import type { AuthResponse } from "../../core/apply/auth-requests.ts";
import { RequestField } from "../../core/apply/raft-request.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import { isNameTooLong } from "../../core/auth/auth-records.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import { AuthenticateResponse, AuthService, type ResponseHeader } from "../../proto/generated/rpc.ts";
import type { MethodInfo } from "../../proto/message-codec.ts";
import type { CallGate } from "./call-gate.ts";
import { unaryMethod } from "./unary-method.ts";

export interface AuthServer {
  /** With the present revision of the store. */
  header(): ResponseHeader;
  /**
   * Proposes one request with the caller's credentials; settles with the response (without a header) when it was
   * applied on this member. Rejects with an EtcdError: refusals of the state machine, timeouts.
   */
  proposeAuth(
    field: RequestField,
    request: Uint8Array,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<AuthResponse>;
  /** Checks the password, logs in through the log, gives the token. Rejects with an EtcdError. */
  login(username: string, password: string, call: ServerCall): Promise<string>;
  /** bcrypt hash in base64. Rejects with an EtcdError. */
  hashPassword(password: string, call: ServerCall): Promise<string>;
}

/** DIVERGES: etcd puts it into the log, and every member ends there, at each start again. */
function refuseLongName(name: string): void {
  if (isNameTooLong(name)) throw etcdError("RequestTooLarge");
}

export function authMethods(gate: CallGate, server: AuthServer): Map<string, GrpcMethod> {
  /** A method that proposes its request, after `prepare` where it is not proposed as it came. */
  const proposed = <Q extends object, R extends AuthResponse>(
    field: RequestField,
    method: MethodInfo<Q, R>,
    prepare?: (request: Q, call: ServerCall) => Promise<Q>,
  ): [path: string, method: GrpcMethod] =>
    unaryMethod(gate, method, async (request, identity, call) => {
      const prepared = prepare === undefined ? request : await prepare(request, call);
      const answer = (await server.proposeAuth(field, method.request.encode(prepared), identity, call)) as R;
      answer.header = server.header();
      return answer;
    });

  /** With its hash in place of a password; what had none is left alone. */
  const hashed = async <Q extends { password: string; hashedPassword: string }>(
    request: Q,
    call: ServerCall,
  ): Promise<Q> => ({
    ...request,
    password: "",
    hashedPassword: await server.hashPassword(request.password, call),
  });

  return new Map<string, GrpcMethod>([
    proposed(RequestField.AuthEnable, AuthService.authEnable),
    proposed(RequestField.AuthDisable, AuthService.authDisable),
    proposed(RequestField.AuthStatus, AuthService.authStatus),
    // Clients send their old token along when they log in again.
    unaryMethod(
      gate,
      { ...AuthService.authenticate, isForAnybody: true },
      async ({ name, password }, _identity, call) => {
        const token = await server.login(name, password, call);
        return AuthenticateResponse.create({ header: server.header(), token });
      },
    ),
    proposed(RequestField.AuthUserAdd, AuthService.userAdd, async (request, call) => {
      refuseLongName(request.name);
      // A password that will not be used has no business in the log either.
      return request.options?.noPassword ? { ...request, password: "" } : hashed(request, call);
    }),
    proposed(RequestField.AuthUserGet, AuthService.userGet),
    proposed(RequestField.AuthUserList, AuthService.userList),
    proposed(RequestField.AuthUserDelete, AuthService.userDelete),
    proposed(RequestField.AuthUserChangePassword, AuthService.userChangePassword, async (request, call) =>
      request.password === "" ? request : hashed(request, call),
    ),
    proposed(RequestField.AuthUserGrantRole, AuthService.userGrantRole),
    proposed(RequestField.AuthUserRevokeRole, AuthService.userRevokeRole),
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
