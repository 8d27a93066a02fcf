/**
 * The auth token of a connection: when etcdctl logs in, and when it does so again. Source of behaviour: clientv3
 * (client.go, retry_interceptor.go).
 */

import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { settlement } from "../../../base/settlement.ts";
import { type Clock, sleep } from "../../../io/clock.ts";
import type { GrpcChannel } from "../../../net/transport/client/grpc-channel.ts";
import { logInWithAny } from "../../../net/transport/client/password-login.ts";
import { type ClientError, isKind } from "./client-error.ts";
import type { Deadline } from "./deadline.ts";

export interface LoginConfig {
  readonly dialTimeoutMs: number;
  readonly username: string;
  readonly password: string;
  /** Tried in turn if `password` is wrong. */
  readonly otherPasswords?: readonly string[];
  readonly token: string;
}

/** Makes the call `Authenticate`, and tells {@link Login.answeredOn} where it was answered. */
type SendLogin = (
  request: { readonly name: string; readonly password: string },
  deadline: Deadline,
) => Promise<{ readonly token: string }>;

/** A login that replaces a token as a precaution. Neither promise rejects. */
interface Refresh {
  /** Resolves to why it failed, if it did. */
  readonly done: Promise<ClientError | undefined>;
  /** Resolves when it is done, or waited for no longer. */
  readonly waitedFor: Promise<void>;
}

/**
 * For a login that is only a precaution; or half of --dial-timeout. During an election it may take longer than a short
 * lease lives.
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
    this.#issuer = undefined;
    this.#refreshing = undefined;
  }

  /** Empty: calls go without one. */
  get token(): string {
    return this.#token;
  }

  /** The first login, where there is a password and no token. Throws {@link ClientError}. */
  async start(): Promise<void> {
    const { token, username, password, dialTimeoutMs } = this.#config;
    if (token !== "" || username === "" || password === "") return;
    await this.#authenticate(dialTimeoutMs > 0 ? this.#clock.now() + dialTimeoutMs : undefined);
  }

  answeredOn(channel: GrpcChannel): void {
    this.#issuer = channel;
  }

  /**
   * After a call or a stream was refused: true when that was for its token, and a new one was got with which it can be
   * made again.
   */
  async renewToken(failure: ClientError, deadline: Deadline): Promise<boolean> {
    const { username, password, token } = this.#config;
    if (token !== "") return false;
    // Users that a certificate names have no token: the server looks at the newest users and roles when it is asked
    // again.
    if (username === "" || password === "") return isKind(failure, "AuthOldRevision");
    if (!isKind(failure, "UserEmpty") && !isKind(failure, "InvalidAuthToken") && !isKind(failure, "AuthOldRevision"))
      return false;
    await this.#authenticate(deadline);
    return true;
  }

  /**
   * Other calls keep the old token meanwhile: they know what to do when that is refused, and without one they would be
   * somebody else's.
   */
  async #authenticate(deadline: Deadline): Promise<void> {
    try {
      const { username: name, password, otherPasswords = [] } = this.#config;
      const reply = await logInWithAny(
        [password, ...otherPasswords],
        (each) => this.#send({ name, password: each }, deadline),
        (error) => isKind(error, "AuthFailed"),
      );
      this.#token = reply.token;
    } catch (error) {
      if (!isKind(error, "AuthNotEnabled")) throw error;
      this.#token = "";
    }
  }

  /** The connection over which it was got has broken. */
  get isTokenInDoubt(): boolean {
    return this.#token !== "" && this.#issuer?.usable === false;
  }

  /** Logs in as a precaution; resolves when that is done, or has taken too long. */
  refreshBriefly(): Promise<void> {
    return this.#refresh().waitedFor;
  }

  /** One login at a time. After a failure the old token stays. */
  #refresh(): Refresh {
    if (this.#refreshing !== undefined) return this.#refreshing;
    const { promise, resolve } = settlement<void>();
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

  /** One more attempt; resolves to whether the token is beyond doubt. */
  async replaceToken(): Promise<boolean> {
    if (this.isTokenInDoubt) await this.#refresh().done;
    if (this.isTokenInDoubt) await sleep(this.#clock, REFRESH_RETRY_MS);
    return !this.isTokenInDoubt;
  }

  /** Logs in until that succeeds. Throws {@link ClientError} when the password is refused or the connection closed. */
  async insistOnToken(): Promise<void> {
    while (this.isTokenInDoubt) {
      const failure = await this.#refresh().done;
      // Also if the new token is in doubt at once: a proxy in between may end its connections after each call.
      if (failure === undefined) return;
      if (failure.kind === "AuthFailed" || failure.code === GrpcCode.Canceled) throw failure;
      await sleep(this.#clock, REFRESH_RETRY_MS);
    }
  }
}
