/**
 * Holds the auth token of an etcdctl connection, and decides when to log in and when to log in again. Follows clientv3
 * (client.go, retry_interceptor.go).
 */

import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import type { GrpcChannel } from "../../../wire/client/grpc-channel.ts";
import { type ClientError, isKind } from "./client-error.ts";
import type { Deadline } from "./deadline.ts";

export interface LoginConfig {
  readonly dialTimeoutMs: number;
  readonly username: string;
  readonly password: string;
  readonly token: string;
}

/** Makes the Authenticate call, and passes the channel that responded to {@link Login.setIssuer}. */
type SendLogin = (
  request: { readonly name: string; readonly password: string },
  deadline: Deadline,
) => Promise<{ readonly token: string }>;

/** A precautionary login, which replaces a token that the server has not rejected yet. Neither promise rejects. */
interface Refresh {
  /** Resolves to the login's error, or to undefined on success. */
  readonly done: Promise<ClientError | undefined>;
  /** Resolves when the login has finished or the wait for it has timed out. */
  readonly waitedFor: Promise<void>;
}

/**
 * The wait for a precautionary login is this long, or half of --dial-timeout if that is longer. During an election, a
 * login can take longer than a short lease's TTL.
 */
const REFRESH_WAIT_MS_MIN = 1000;
const REFRESH_RETRY_MS = 500;

export class Login {
  readonly #config: LoginConfig;
  readonly #clock: Clock;
  readonly #send: SendLogin;
  #token: string;
  /** The connection of the last login. */
  #issuer: GrpcChannel | undefined;
  #refreshing: Refresh | undefined;

  constructor(config: LoginConfig, clock: Clock, send: SendLogin) {
    this.#config = config;
    this.#clock = clock;
    this.#send = send;
    this.#token = config.token;
  }

  /** The auth token. If it is empty, calls are sent without one. */
  get token(): string {
    return this.#token;
  }

  /** Performs the first login, if a password but no token was given. Throws {@link ClientError}. */
  async start(): Promise<void> {
    const { token, username, password, dialTimeoutMs } = this.#config;
    if (token !== "" || username === "" || password === "") return;
    await this.#authenticate(dialTimeoutMs > 0 ? this.#clock.now() + dialTimeoutMs : undefined);
  }

  setIssuer(channel: GrpcChannel): void {
    this.#issuer = channel;
  }

  /**
   * Handles a rejected call or stream. If the token was the cause, logs in again and returns true, so that the caller
   * can retry.
   */
  async renewToken(failure: ClientError, deadline: Deadline): Promise<boolean> {
    const { username, password, token } = this.#config;
    if (token !== "") return false;
    // A user identified by a certificate has no token to renew. After AuthOldRevision a plain retry is enough, because
    // the server checks it against the current users and roles.
    if (username === "" || password === "") return isKind(failure, "AuthOldRevision");
    if (!isKind(failure, "UserEmpty") && !isKind(failure, "InvalidAuthToken") && !isKind(failure, "AuthOldRevision"))
      return false;
    await this.#authenticate(deadline);
    return true;
  }

  /**
   * Logs in. Concurrent calls keep using the old token meanwhile, and retry if it is rejected. Clearing the token first
   * would be wrong: calls without a token would run as a different user.
   */
  async #authenticate(deadline: Deadline): Promise<void> {
    try {
      const { username: name, password } = this.#config;
      const reply = await this.#send({ name, password }, deadline);
      this.#token = reply.token;
    } catch (error) {
      if (!isKind(error, "AuthNotEnabled")) throw error;
      this.#token = "";
    }
  }

  /**
   * True if the token is "in doubt": the connection that issued it has broken. The cluster may have been restored from
   * a backup since, and may not know the token.
   */
  get isTokenInDoubt(): boolean {
    return this.#token !== "" && this.#issuer?.usable === false;
  }

  /** Logs in as a precaution. Resolves when the login has finished or has taken too long. */
  refreshBriefly(): Promise<void> {
    return this.#refresh().waitedFor;
  }

  /** Starts a precautionary login, or joins the one in progress. If it fails, the old token is kept. */
  #refresh(): Refresh {
    if (this.#refreshing !== undefined) return this.#refreshing;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#clock.setTimer(Math.max(REFRESH_WAIT_MS_MIN, this.#config.dialTimeoutMs / 2), resolve);
    const onDone = (failure?: ClientError): ClientError | undefined => {
      timer.cancel();
      this.#refreshing = undefined;
      resolve();
      return failure;
    };
    this.#refreshing = { waitedFor: promise, done: this.#authenticate(undefined).then(() => onDone(), onDone) };
    return this.#refreshing;
  }

  /** Makes one attempt to replace a token in doubt. Resolves to true if the token is no longer in doubt. */
  async replaceToken(): Promise<boolean> {
    if (this.isTokenInDoubt) await this.#refresh().done;
    if (this.isTokenInDoubt) await sleep(this.#clock, REFRESH_RETRY_MS);
    return !this.isTokenInDoubt;
  }

  /**
   * Retries the login until it succeeds. Throws {@link ClientError} if the password is rejected or the connection is
   * closed.
   */
  async loginUntilSuccess(): Promise<void> {
    while (this.isTokenInDoubt) {
      const failure = await this.#refresh().done;
      // Stop even if the new token is already in doubt, because an intermediate proxy may close its connection after
      // every call.
      if (failure === undefined) return;
      if (failure.kind === "AuthFailed" || failure.code === GrpcCode.Canceled) throw failure;
      await sleep(this.#clock, REFRESH_RETRY_MS);
    }
  }
}
