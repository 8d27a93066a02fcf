/**
 * Handles logins, and identifies the caller of each call.
 *
 * A login first verifies the password, with bcrypt or against a cache of earlier successful checks. It then goes
 * through the Raft log, so that every member learns the token. It is retried if users or roles changed in between. The
 * password itself never reaches the Raft log.
 * Source of behaviour: etcd server/etcdserver/v3_server.go (Authenticate, AuthInfoFromCtx), server/auth/store.go.
 */

import { EMPTY_BYTES, equalBytes, latin1 } from "../../../../base/bytes.ts";
import type { Cancellable, QueuedCaller } from "../../../../base/cancellation.ts";
import { type EtcdError, etcdError } from "../../../../base/errors/etcd-error.ts";
import { type Logger, userForLog } from "../../../../base/io/logger.ts";
import type { Random } from "../../../../base/io/random.ts";
import { SharedJobs } from "../../../../base/io/shared-jobs.ts";
import { base64 } from "../../../../base/proto/base64.ts";
import { InternalAuthenticateRequest } from "../../../../base/proto/generated/raft-internal.ts";
import type { AuthenticateResponse } from "../../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../../wire/grpc/server-call.ts";
import type { Span } from "../../../../wire/tracing/span.ts";
import type { PasswordAuthority } from "../../../member/roles.ts";
import type { AuthOutcome } from "../../../state/apply/auth-requests.ts";
import { RequestField } from "../../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../../state/auth/auth-info.ts";
import type { AuthStore, TokenKeeper } from "../../../state/auth/auth-store.ts";
import type { PasswordHasher } from "./password-hasher.ts";
import { type TokenProvider, tokenFingerprint } from "./token-provider.ts";
import { VerifiedCredentials } from "./verified-credentials.ts";

/** The server operations that a login needs. */
export interface LoginServer {
  /** Resolves once this member has applied everything that was committed before the call. Rejects with an EtcdError. */
  linearizableRead(caller: Cancellable | undefined): Promise<void>;
  /** Proposes a request without credentials. Resolves once this member has applied it. Rejects with an EtcdError. */
  propose(field: RequestField, body: Uint8Array, span: Span | undefined): Promise<AuthOutcome>;
  /** Set on a standby, whose password hashes are a copy. */
  readonly authority?: PasswordAuthority | undefined;
}

export interface AuthenticatorOptions {
  readonly store: AuthStore;
  readonly tokens: TokenProvider;
  readonly passwords: PasswordHasher;
  readonly random: Random;
  readonly logger: Logger;
  readonly server: LoginServer;
  /** --client-cert-auth: a caller without a token is identified by the common name of its certificate. */
  readonly clientCertAuth: boolean;
}

export class Authenticator {
  readonly #store: AuthStore;
  readonly #tokens: TokenProvider;
  readonly #passwords: PasswordHasher;
  readonly #verified: VerifiedCredentials;
  /** The password checks in progress. Concurrent checks of the same credentials share one result. */
  readonly #checks = new SharedJobs<boolean>();
  readonly #logger: Logger;
  readonly #server: LoginServer;
  readonly #clientCertAuth: boolean;
  readonly #catchUp: (caller: Cancellable | undefined) => Promise<void>;

  constructor(options: AuthenticatorOptions) {
    this.#store = options.store;
    this.#tokens = options.tokens;
    this.#passwords = options.passwords;
    this.#verified = new VerifiedCredentials((length) => options.random.bytes(length));
    this.#logger = options.logger;
    this.#server = options.server;
    this.#clientCertAuth = options.clientCertAuth;
    this.#catchUp = (caller) => options.server.linearizableRead(caller);
  }

  /** Logs the user in and returns a token. Rejects with an EtcdError. */
  async login(username: string, password: string, call?: ServerCall): Promise<string> {
    await this.#server.linearizableRead(call);
    for (;;) {
      const revision = await this.checkPassword(username, password, call);
      const { authority } = this.#server;
      if (authority !== undefined) {
        // The password must match the hash that the authority is asked about.
        if (revision !== this.#store.revision) continue;
        if (!(await authority.confirm(username, password))) throw etcdError("AuthFailed");
      }
      const request = InternalAuthenticateRequest.encode({ name: username, simpleToken: this.#tokens.newPrefix() });
      const outcome = await this.#server.propose(RequestField.Authenticate, request, call?.span);
      if (!outcome.ok) throw etcdError(outcome.refusal);
      if (revision === this.#store.revision && this.#stands(username)) {
        const { token } = outcome.response as AuthenticateResponse;
        return this.#tokens.issue(token, username, revision);
      }
      this.#logger.info("revision when password checked became stale; retrying");
    }
  }

  /**
   * Verifies the password, and returns the auth revision at which it was checked. Rejects with an EtcdError if it is
   * wrong.
   */
  async checkPassword(username: string, password: string, caller?: QueuedCaller): Promise<number> {
    const found = this.#store.credential(username);
    if (!found.ok) {
      const error = etcdError(found.refusal);
      if (found.refusal !== "AuthNotEnabled") this.#warnOfLogin(username, error);
      throw error;
    }
    const { hash, revision } = found.value;
    const digest = this.#verified.digest(username, hash, password);
    if (this.#verified.has(revision, username, digest)) return revision;
    const check = async (callers: QueuedCaller): Promise<boolean> => {
      const isRight = await this.#passwords.compare(password, hash, callers);
      // Cache the result even if all callers have left, so that a client whose deadline is shorter than a bcrypt check
      // succeeds on its next attempt.
      if (isRight) this.#verified.remember(revision, username, digest);
      return isRight;
    };
    if (await this.#checks.run(latin1(digest), check, caller)) return revision;
    const error = etcdError("AuthFailed");
    this.#warnOfLogin(username, error);
    throw error;
  }

  /** Returns the bcrypt hash of a new password in base64, the form that auth requests use. */
  async hashPassword(password: string, caller?: QueuedCaller): Promise<string> {
    return base64(await this.#passwords.hash(password, caller));
  }

  /**
   * Identifies the caller by its token (metadata `token`, or else `authorization`), or else by its certificate. The
   * identity is undefined if there is neither, or if authentication is off. For a known simple token, `settle` runs
   * synchronously.
   */
  identify(call: ServerCall, settle: (info: AuthInfo | undefined, error: EtcdError | undefined) => void): void {
    if (!this.#store.enabled) {
      settle(undefined, undefined);
      return;
    }
    const token = tokenOf(call);
    if (token === undefined) {
      settle(this.#byCertificate(call), undefined);
      return;
    }
    const identified = (info: AuthInfo | undefined): void => {
      if (info !== undefined) {
        if (this.#stands(info.username)) settle(info, undefined);
        else settle(undefined, etcdError("InvalidAuthToken"));
        return;
      }
      // Do not log for a cancelled call, whose token may never have been checked.
      if (!call.cancelled) this.#logger.warn("invalid auth token", { "token-fingerprint": tokenFingerprint(token) });
      settle(undefined, etcdError("InvalidAuthToken"));
    };
    this.#tokens.identify(token, this.#store.revision, identified, call, this.#catchUp);
  }

  /** Keeps the call's token from expiring through inactivity, until the returned function is called. */
  holdToken(call: ServerCall): () => void {
    const token = tokenOf(call);
    return token === undefined ? () => undefined : this.#tokens.hold(token);
  }

  /**
   * Returns a function that tells whether the password behind the call's token is still the user's. The token itself
   * cannot tell, because it also expires, and a JWT is outdated by a change of any user.
   */
  trackLogin(call: ServerCall, { username }: AuthInfo): () => boolean {
    if (tokenOf(call) === undefined) return () => true;
    const currentHash = (): Uint8Array => {
      const found = this.#store.credential(username);
      return found.ok ? found.value.hash : EMPTY_BYTES;
    };
    const hash = currentHash();
    return () => !this.#store.enabled || (equalBytes(hash, currentHash()) && this.#stands(username));
  }

  #stands(username: string): boolean {
    return this.#server.authority?.stands(username) !== false;
  }

  #byCertificate(call: ServerCall): AuthInfo | undefined {
    const { tls } = call.connection;
    if (!this.#clientCertAuth || tls === undefined || !tls.authorized) return undefined;
    const username = tls.peerCommonName;
    const { revision } = this.#store;
    if (call.metadata("grpcgateway-accept") !== undefined) {
      // etcd's gateway connects with the server's own certificate, whose common name says nothing about the caller.
      const fields = { "common-name": username, "user-name": username, revision };
      this.#logger.warn("ignoring common name in gRPC-gateway proxy request", fields);
      return undefined;
    }
    return { username, revision };
  }

  #warnOfLogin(username: string, error: EtcdError): void {
    // Log etcd's exact log text, which differs from the client's error. Tools that detect password guessing match on
    // it.
    const reason = error.message.replace(/^etcdserver: /, "auth: ");
    this.#logger.warn("invalid authentication was requested", { user: userForLog(username), error: reason });
  }
}

function tokenOf(call: ServerCall): string | undefined {
  const text = call.metadata("token") ?? call.metadata("authorization");
  return text?.startsWith("Bearer ") ? text.slice("Bearer ".length) : text;
}

/** Returns the callbacks through which the pure auth store manages tokens and hashes legacy plaintext passwords. */
export function tokenKeeper(tokens: TokenProvider, passwords: PasswordHasher): TokenKeeper {
  return {
    enable: () => tokens.enable(),
    disable: () => tokens.disable(),
    invalidateUser: (username) => tokens.invalidateUser(username),
    assign: (username, prefix, index) => tokens.assign(username, prefix, index),
    hashLegacyPassword: (password) => passwords.hashSync(password),
  };
}
