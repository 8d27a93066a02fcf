/**
 * The token that a user's name and password are exchanged for; fetched when first needed and again when the server no
 * longer takes it.
 */

import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import { GrpcError } from "../../net/transport/client/grpc-error.ts";
import { logInWithAny } from "../../net/transport/client/password-login.ts";
import { AuthenticateRequest, AuthenticateResponse, AuthService } from "../../proto/generated/rpc.ts";
import { checkedText } from "../argument-checks.ts";
import { asEtcdError, EtcdError, errorOfStatus } from "../errors.ts";
import type { ConnectionPool } from "./connection-pool.ts";
import { decodedReply } from "./decoded-reply.ts";

/** A user and its password. */
export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** A login has as long as a connection may take, which is set to fit the way to the cluster, and at least this. */
const TIMEOUT_MS_MIN = 5000;
/** New tokens for one call. */
export const RENEWALS_MAX = 2;

export class TokenKeeper {
  readonly #pool: ConnectionPool;
  readonly #credentials: Credentials;
  readonly #otherPasswords: readonly string[];
  #token: string | undefined;
  #issuer: GrpcChannel | undefined;
  #renewing: Promise<void> | undefined;

  constructor(pool: ConnectionPool, credentials: Credentials, otherPasswords: readonly string[] = []) {
    checkedText("auth.username", credentials.username);
    checkedText("auth.password", credentials.password);
    this.#pool = pool;
    this.#credentials = credentials;
    this.#otherPasswords = otherPasswords;
    this.#token = undefined;
    this.#issuer = undefined;
    this.#renewing = undefined;
  }

  get isMissing(): boolean {
    return this.#token === undefined;
  }

  /** To be noted with a call, for {@link forget}. */
  get token(): string | undefined {
    return this.#token;
  }

  /**
   * The connection to the member that gave the token, while it is up. Another one may be cut off, and not have heard of
   * the login.
   */
  get issuer(): GrpcChannel | undefined {
    return this.#issuer?.usable === true ? this.#issuer : undefined;
  }

  /** The server does not take it any more. Others may have fetched a new one before the refusal came: that stays. */
  forget(refused: string | undefined): void {
    if (this.#token === refused) this.#token = undefined;
  }

  /**
   * For a token that is missing or in doubt. One exchange at a time, however many ask. Without `at`, with the next
   * endpoint in turn. Rejects with EtcdError.
   */
  renew(at?: GrpcChannel): Promise<void> {
    return this.isMissing || this.isInDoubt ? this.#exchange(at) : Promise.resolve();
  }

  /**
   * The connection that gave the token has broken. A member does not refuse a simple token whose login it has yet to
   * apply, it waits: after a restore, in vain.
   */
  get isInDoubt(): boolean {
    return this.#issuer?.usable === false && this.#token !== "";
  }

  /**
   * Replaces a token that is in doubt. Resolves to the error of a login that fails, and the old token serves on:
   * without a quorum there is no other.
   */
  async refresh(at?: GrpcChannel): Promise<EtcdError | undefined> {
    return this.isInDoubt ? await this.#exchange(at).then(() => undefined, asEtcdError) : undefined;
  }

  #exchange(at: GrpcChannel | undefined): Promise<void> {
    this.#renewing ??= this.#renew(at).finally(() => {
      this.#renewing = undefined;
    });
    return this.#renewing;
  }

  #nextChannel(): Promise<GrpcChannel> {
    return new Promise((resolve, reject) => {
      this.#pool.whenReady((found, error) => (found === undefined ? reject(error!) : resolve(found)));
    });
  }

  async #renew(at: GrpcChannel | undefined): Promise<void> {
    const channel = at ?? (await this.#nextChannel());
    const { username, password } = this.#credentials;
    try {
      const timeoutMs = Math.max(TIMEOUT_MS_MIN, this.#pool.dialTimeoutMs);
      const reply = await logInWithAny(
        [password, ...this.#otherPasswords],
        (each) => {
          const request = AuthenticateRequest.encode({ name: username, password: each });
          return channel.unary(AuthService.authenticate.path, request, { timeoutMs });
        },
        (error) => error instanceof GrpcError && error.details === ETCD_ERRORS.AuthFailed.message,
      );
      const response = decodedReply(AuthenticateResponse, reply);
      if (response instanceof EtcdError) throw response;
      const { token } = response;
      this.#token = token;
      this.#issuer = channel;
      this.#pool.setMetadata({ token });
      // This member knows the token. Of two endpoints, logins would always go to one, and their calls to the other that
      // has just refused.
      this.#pool.turnTo(channel);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      const { code, details, trailers, unprocessed } = error;
      // Of the login, not of the call that it is for: that has not been sent and may be tried again, as when no
      // endpoint can be reached.
      if (code === GrpcCode.DeadlineExceeded) {
        const options = { unprocessed: true, cause: error };
        throw new EtcdError("NotConnected", GrpcCode.Unavailable, "the login got no answer in time", options);
      }
      const mapped = errorOfStatus({ code, message: details, trailers, unprocessed });
      // The leader hands over, or the member is overloaded. Unavailable is what all who need a token try again after.
      if (mapped.kind === "ProposalDropped" || mapped.kind === "RequestTooManyRequests")
        throw new EtcdError(mapped.kind, GrpcCode.Unavailable, details, { unprocessed: true, cause: error });
      // Credentials for a server without authentication do no harm, as in clientv3.
      if (mapped.kind !== "AuthNotEnabled")
        throw new EtcdError(mapped.kind, code, details, { unprocessed: true, cause: error });
      this.#token = "";
      // etcd 3.4.23 refuses a token from before authentication was switched off.
      this.#pool.setMetadata({});
    }
  }
}

/** A new token may help. `UserEmpty`: there was none to be had before authentication was switched on. */
export function isStaleToken(error: EtcdError): boolean {
  return error.kind === "InvalidAuthToken" || error.kind === "AuthOldRevision" || error.kind === "UserEmpty";
}

/**
 * For a stream or a read, just begun. If its token is still in doubt, it may never be answered: as long as it
 * `isSilent`, logins go on, and with a new token it is begun again. After a restore all clients log in at once, which
 * takes its time. If the password is refused, no token will come: `fail` is told, and without it logins go on.
 */
export async function reopenAfterLogin(
  caller: { readonly tokens: TokenKeeper | undefined; pause(attempt: number): Promise<void> },
  channel: GrpcChannel,
  stream: { readonly isSilent: () => boolean; readonly reopen: () => void; readonly fail?: (error: EtcdError) => void },
): Promise<void> {
  const { tokens } = caller;
  if (tokens?.isInDoubt !== true) return;
  for (let attempt = 1; tokens.isInDoubt && stream.isSilent(); attempt++) {
    const refusal = await tokens.refresh(channel);
    if (refusal?.kind === "AuthFailed" && stream.fail !== undefined && stream.isSilent()) {
      // One for each caller: its stack is theirs.
      stream.fail(new EtcdError(refusal.kind, refusal.code, refusal.message, { cause: refusal }));
      return;
    }
    if (tokens.isInDoubt) await caller.pause(attempt);
  }
  if (stream.isSilent()) stream.reopen();
}
