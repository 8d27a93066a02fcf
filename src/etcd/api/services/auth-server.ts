/** Implements `AuthServer`, the backend of the Auth service, on a member. */

import { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Member } from "../../member/member.ts";
import { type AuthOutcome, type AuthResponse, authRequest } from "../../state/apply/auth-requests.ts";
import type { RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import type { AuthServer } from "../grpc/auth.ts";
import type { Authenticator, LoginServer } from "./auth/authenticator.ts";

type AuthHost = Pick<Member, "linearizableRead" | "proposer" | "state">;

export class MemberAuthServer implements AuthServer {
  readonly #member: AuthHost;
  readonly #authenticator: Authenticator;

  constructor(member: AuthHost, authenticator: Authenticator) {
    this.#member = member;
    this.#authenticator = authenticator;
  }

  header(): ResponseHeader {
    const { state } = this.#member;
    return state.headerOf(state.store.revision);
  }

  async proposeAuth(
    field: RequestField,
    request: Uint8Array,
    identity: AuthInfo | undefined,
    call: ServerCall,
  ): Promise<AuthResponse> {
    const { response } = await this.#member.proposer.request(field, request, {
      identity,
      span: call.span,
      call,
    });
    return authRequest(field)!.response.decode(response);
  }

  login(username: string, password: string, call: ServerCall): Promise<string> {
    return this.#authenticator.login(username, password, call);
  }

  async hasUser(name: string, call: ServerCall): Promise<boolean> {
    await this.#member.linearizableRead(call);
    return this.#member.state.auth.userRoles(name) !== undefined;
  }

  hashPassword(password: string, call: ServerCall): Promise<string> {
    return this.#authenticator.hashPassword(password, call);
  }
}

/** Adapts a member to the `LoginServer` interface that `Authenticator` needs. */
export function loginServer(member: Pick<Member, "features" | "linearizableRead" | "proposer">): LoginServer {
  return {
    get authority() {
      return member.features.source?.passwords;
    },
    linearizableRead: (caller) => member.linearizableRead(caller),
    async propose(field, body, span): Promise<AuthOutcome> {
      try {
        const { response } = await member.proposer.request(field, body, { span });
        return { ok: true, response: authRequest(field)!.response.decode(response) };
      } catch (error) {
        if (error instanceof EtcdError && error.kind !== undefined) return { ok: false, refusal: error.kind };
        throw error;
      }
    },
  };
}
