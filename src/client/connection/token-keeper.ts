/**
 * Holds the client's auth token. Logs in with the user name and password when a token is first needed, and again when
 * the server rejects the token.
 *
 * A token is "in doubt" once the connection that issued it has broken. The cluster may have been restored meanwhile,
 * and a member then waits forever on that token instead of rejecting it.
 */

import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { AuthenticateRequest, AuthenticateResponse, AuthService } from "../../base/proto/generated/rpc.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { checkedText } from "../argument-checks.ts";
import { asEtcdError, EtcdError, errorOfStatus } from "../errors.ts";
import type { ConnectionPool } from "./connection-pool.ts";
import { decodedReply } from "./decoded-reply.ts";

/** A user name and password. */
export interface Credentials {
  readonly username: string;
  readonly password: string;
}

/** The minimum timeout of a login. A longer dial timeout extends it, since that reflects the latency to the cluster. */
const TIMEOUT_MS_MIN = 5000;
/** How many times one call may fetch a new token. */
export const RENEWALS_MAX = 2;

export class TokenKeeper {
  readonly #pool: ConnectionPool;
  readonly #credentials: Credentials;
  #token: string | undefined;
  #issuer: GrpcChannel | undefined;
  #renewing: Promise<void> | undefined;

  constructor(pool: ConnectionPool, credentials: Credentials) {
    checkedText("auth.username", credentials.username);
    checkedText("auth.password", credentials.password);
    this.#pool = pool;
    this.#credentials = credentials;
  }

  get isMissing(): boolean {
    return this.#token === undefined;
  }

  /** The current token. Callers record it with each call, to pass it to {@link forget} if it is rejected. */
  get token(): string | undefined {
    return this.#token;
  }

  /**
   * The connection to the member that issued the token, while it is up. Another member may be partitioned and not know
   * the token.
   */
  get issuer(): GrpcChannel | undefined {
    return this.#issuer?.usable === true ? this.#issuer : undefined;
  }

  /** Drops a token that the server rejected. If another call has already fetched a new token, that token is kept. */
  forget(refused: string | undefined): void {
    if (this.#token === refused) this.#token = undefined;
  }

  /**
   * Logs in if the token is missing or in doubt. Concurrent callers share one login. It uses the channel `at`, or else
   * the next endpoint. Rejects with EtcdError.
   */
  renew(at?: GrpcChannel): Promise<void> {
    return this.isMissing || this.isInDoubt ? this.#exchange(at) : Promise.resolve();
  }

  /**
   * True if the connection that issued the token has broken. A member does not reject a simple token whose login it has
   * not applied yet. It waits for that login, which after a restore never comes.
   */
  get isInDoubt(): boolean {
    return this.#issuer?.usable === false && this.#token !== "";
  }

  /**
   * Replaces a token that is in doubt. If the login fails, resolves to its error and keeps the old token, because no
   * new token can be issued without a quorum.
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
      const request = AuthenticateRequest.encode({ name: username, password });
      const reply = await channel.unary(AuthService.authenticate.path, request, { timeoutMs });
      const response = decodedReply(AuthenticateResponse, reply);
      if (response instanceof EtcdError) throw response;
      const { token } = response;
      this.#token = token;
      this.#issuer = channel;
      this.#pool.setMetadata({ token });
      // Send the next call to this member, which knows the token. With two endpoints, round-robin would otherwise send
      // every login to one member and every call to the other, which has just rejected the token.
      this.#pool.setNext(channel);
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      const { code, details, trailers, unprocessed } = error;
      // The login timed out, not the call that needs the token. That call has not been sent, so it can be retried as if
      // no endpoint were reachable.
      if (code === GrpcCode.DeadlineExceeded) {
        const options = { unprocessed: true, cause: error };
        throw new EtcdError("NotConnected", GrpcCode.Unavailable, "the login got no answer in time", options);
      }
      const mapped = errorOfStatus({ code, message: details, trailers, unprocessed });
      // Leadership is being transferred, or the member is overloaded. Report Unavailable, which every caller retries.
      if (mapped.kind === "ProposalDropped" || mapped.kind === "RequestTooManyRequests")
        throw new EtcdError(mapped.kind, GrpcCode.Unavailable, details, { unprocessed: true, cause: error });
      // As in clientv3, credentials are ignored if the server has authentication disabled.
      if (mapped.kind !== "AuthNotEnabled")
        throw new EtcdError(mapped.kind, code, details, { unprocessed: true, cause: error });
      this.#token = "";
      // etcd 3.4.23 rejects a token that was issued before authentication was disabled.
      this.#pool.setMetadata({});
    }
  }
}

/**
 * True if a new token may fix the error. `UserEmpty` occurs if authentication was enabled after the client's last login
 * attempt.
 */
export function isStaleToken(error: EtcdError): boolean {
  return error.kind === "InvalidAuthToken" || error.kind === "AuthOldRevision" || error.kind === "UserEmpty";
}

/**
 * Guards a stream or read that has just started with a token in doubt, and so may never get a response. While the call
 * `isSilent`, this keeps trying to log in, and reopens the call once there is a new token. That can take a while after
 * a restore, when all clients log in at once. If the password is rejected, `fail` is called. Without `fail`, the logins
 * continue.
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
      // Each caller gets its own error object, because the caller's stack trace is written into it.
      stream.fail(new EtcdError(refusal.kind, refusal.code, refusal.message, { cause: refusal }));
      return;
    }
    if (tokens.isInDoubt) await caller.pause(attempt);
  }
  if (stream.isSilent()) stream.reopen();
}
