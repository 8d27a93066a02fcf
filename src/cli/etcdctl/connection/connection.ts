/**
 * etcdctl's connection to a cluster. It sends calls to connected endpoints (`endpoints.ts`), and while none is
 * connected it waits up to the call's deadline. It retries calls that are safe to repeat, and renews the auth token
 * (`login.ts`).
 *
 * It follows clientv3 (client.go, retry_interceptor.go, retry.go) in everything that scripts can observe, including
 * error texts. The library in `src/client` does not have that constraint.
 */
import type { ConnectionOptions } from "node:tls";
import { RETRY_WRITE_MESSAGE } from "../../../base/errors/damage-refusal.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import { AuthAuthenticateMethod } from "../../../base/proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../../base/proto/message-codec.ts";
import { hasRawBytes } from "../../../base/text/raw-text.ts";
import type { CallOpener } from "../../../client/connection/reopening-stream.ts";
import type { GrpcChannel } from "../../../wire/client/grpc-channel.ts";
import type { CallListener, GrpcClientCall } from "../../../wire/client/grpc-client-call.ts";
import { GrpcError } from "../../../wire/client/grpc-error.ts";
import { ClientError, clientError, isKind } from "./client-error.ts";
import { type Deadline, hasPassed } from "./deadline.ts";
import { openUntilLogin } from "./doubted-stream.ts";
import { Endpoints, type EndpointsConfig } from "./endpoints.ts";
import { Login, type LoginConfig } from "./login.ts";

export interface ConnectionConfig extends EndpointsConfig, LoginConfig {
  /** The maximum request size. 0 means etcd's default. */
  readonly sendBytesMax: number;
}

export const SEND_BYTES_MAX: number = 2 * 1024 * 1024;
const RETRIES_MAX = 100;
const RETRY_WAIT_MS = 25;

/** The methods that are retried after a broken connection or a server-side timeout. */
const REPEATABLE: ReadonlySet<string> = new Set([
  "Range",
  "MemberList",
  "Alarm",
  "Status",
  "Hash",
  "HashKV",
  "MoveLeader",
  "LeaseTimeToLive",
  "LeaseLeases",
  "LeaseGrant",
  "LeaseRevoke",
  "UserList",
  "UserGet",
  "RoleGet",
  "RoleList",
]);

const API_VERSION_METADATA = { "client-api-version": "3.7" } as const;

/**
 * True if a string in the request is not valid UTF-8. Encoding would replace the invalid bytes, so different passwords
 * could become equal.
 */
function hasRawText(value: unknown): boolean {
  if (typeof value === "string") return hasRawBytes(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return false;
  return Object.values(value).some(hasRawText);
}

export class Connection {
  readonly clock: Clock;
  readonly config: ConnectionConfig;
  readonly #endpoints: Endpoints;
  readonly #login: Login;

  private constructor(config: ConnectionConfig, clock: Clock) {
    this.clock = clock;
    this.config = config;
    this.#endpoints = new Endpoints(config, clock);
    this.#login = new Login(config, clock, (request, deadline) => this.call(AuthAuthenticateMethod, request, deadline));
  }

  /** Starts dialing. Waits for a connection only if a user must log in. Throws {@link ClientError}. */
  static async open(config: ConnectionConfig, clock: Clock): Promise<Connection> {
    const connection = new Connection(config, clock);
    if (config.endpoints.length === 0)
      throw new ClientError("etcdclient: no available endpoints", GrpcCode.Unavailable, undefined);
    const { receiveBytesMax, sendBytesMax } = config;
    if (receiveBytesMax > 0 && sendBytesMax > receiveBytesMax)
      throw new ClientError(
        `gRPC message recv limit (${receiveBytesMax} bytes) must be greater than send limit (${sendBytesMax} bytes)`,
        GrpcCode.InvalidArgument,
        undefined,
      );
    await connection.#endpoints.start();
    try {
      await connection.#login.start();
    } catch (error) {
      connection.close();
      throw error;
    }
    return connection;
  }

  /** The TLS options for endpoints whose scheme requires TLS. */
  get schemeTls(): ConnectionOptions | undefined {
    return this.#endpoints.schemeTls;
  }

  /** The auth token, or empty if there is none. */
  get token(): string {
    return this.#login.token;
  }

  /** Waits until an endpoint is connected. Throws {@link ClientError}. */
  async ready(deadline: Deadline): Promise<void> {
    await this.#endpoints.readyChannel(deadline);
  }

  /** Makes a unary call, with retries. Throws {@link ClientError}. */
  async call<I extends object, O extends object>(
    method: MethodInfo<I, O>,
    request: I | Init<I>,
    deadline: Deadline,
    options: { readonly repeatable?: boolean } = {},
  ): Promise<O> {
    if (hasRawText(request)) {
      const reason = "grpc: error while marshaling: string field contains invalid UTF-8";
      throw new ClientError(`rpc error: code = Internal desc = ${reason}`, GrpcCode.Internal, undefined);
    }
    const bytes = method.request.encode(request);
    const max = this.config.sendBytesMax > 0 ? this.config.sendBytesMax : SEND_BYTES_MAX;
    if (bytes.length > max) {
      const message = `trying to send message larger than max (${bytes.length} vs. ${max})`;
      throw new ClientError(
        `rpc error: code = ResourceExhausted desc = ${message}`,
        GrpcCode.ResourceExhausted,
        undefined,
      );
    }
    const repeatable = options.repeatable ?? REPEATABLE.has(method.name);
    const isLogin = method.path === AuthAuthenticateMethod.path;
    for (let attempt = 0; ; attempt++) {
      if (attempt > 0) await this.#waitBeforeRetry(attempt, deadline);
      let channel: GrpcChannel | undefined;
      try {
        channel = await (isLogin ? this.#endpoints.readyChannel(deadline) : this.#channelForToken(deadline, "call"));
        const reply = await channel.unary(method.path, bytes, this.#callOptions(method.path, deadline, undefined));
        if (isLogin) this.#login.setIssuer(channel);
        return method.response.decode(reply);
      } catch (error) {
        if (error instanceof ClientError) throw error;
        if (!(error instanceof GrpcError)) throw error;
        const isLate = hasPassed(deadline, this.clock);
        if (!isLate) this.#endpoints.callFailed(channel, error.details);
        if (error.code === GrpcCode.DeadlineExceeded && isLate) throw this.#endpoints.timeoutError(channel);
        const failure = clientError(error, isLate);
        if (attempt + 1 >= RETRIES_MAX) throw failure;
        if (error.unprocessed) continue;
        if (error.code === GrpcCode.Unavailable && error.details === RETRY_WRITE_MESSAGE) continue;
        if (await this.renewToken(failure, deadline)) continue;
        if (isKind(failure, "NotSupportedForLearner") && this.#endpoints.count > 1) continue;
        // A member without a leader responds with DeadlineExceeded after its own timeout. Go's client then retries
        // writes too, and may apply them twice. Here only calls that are safe to repeat are retried.
        const gaveUp = failure.code === GrpcCode.DeadlineExceeded;
        if (!repeatable || !(gaveUp || failure.code === GrpcCode.Unavailable)) throw failure;
      }
    }
  }

  /** Opens a streaming call on a connected endpoint. Its messages and its final status go to the listener. */
  async open(
    path: string,
    listener: CallListener,
    deadline: Deadline,
    metadata?: Readonly<Record<string, string>>,
    /**
     * A timeout for the stream itself, which may end it before `deadline`. It does not affect connecting or logging in.
     */
    timeoutMs?: number,
  ): Promise<GrpcClientCall> {
    return (await this.connect(path, deadline, metadata, timeoutMs))(listener);
  }

  /** Like {@link open}, but only waits for a connection and a login, and leaves it to the caller to open the stream. */
  async connect(
    path: string,
    deadline: Deadline,
    metadata?: Readonly<Record<string, string>>,
    timeoutMs?: number,
  ): Promise<CallOpener> {
    const channel = await this.#channelForToken(deadline, "stream");
    const end = timeoutMs === undefined ? deadline : Math.min(deadline ?? Infinity, this.clock.now() + timeoutMs);
    const open: CallOpener = (listener) => channel.open(path, listener, this.#callOptions(path, end, metadata));
    if (deadline !== undefined || !this.#login.isTokenInDoubt) return open;
    return (listener) => openUntilLogin(open, listener, () => this.#login.replaceToken());
  }

  /** Closes the current connections. The next call redials. */
  disconnect(): void {
    this.#endpoints.disconnect();
  }

  close(): void {
    this.#endpoints.close();
  }

  #callOptions(
    path: string,
    deadline: Deadline,
    metadata: Readonly<Record<string, string>> | undefined,
  ): { timeoutMs: number | undefined; metadata: Readonly<Record<string, string>> } {
    const timeoutMs = deadline === undefined ? undefined : Math.max(0.001, deadline - this.clock.now());
    const token = this.#login.token === "" || path === AuthAuthenticateMethod.path ? {} : { token: this.#login.token };
    return { timeoutMs, metadata: { ...API_VERSION_METADATA, ...token, ...metadata } };
  }

  async #waitBeforeRetry(attempt: number, deadline: Deadline): Promise<void> {
    const quorum = Math.floor(this.#endpoints.count / 2) + 1;
    if (attempt % quorum !== 0) return;
    await this.#pause(RETRY_WAIT_MS, deadline);
    if (hasPassed(deadline, this.clock)) throw this.#endpoints.timeoutError();
  }

  async #pause(ms: number, deadline: Deadline): Promise<void> {
    await sleep(this.clock, deadline === undefined ? ms : Math.max(0, Math.min(ms, deadline - this.clock.now())));
  }

  /** See {@link Login.renewToken}. */
  renewToken(failure: ClientError, deadline: Deadline): Promise<boolean> {
    return this.#login.renewToken(failure, deadline);
  }

  /**
   * Returns a connected channel. For a call without a deadline, first logs in again if the connection that issued the
   * token has broken (clientv3 logs in before every stream). The cluster may have been restored from a snapshot since,
   * and the old token would then make the call hang: a simple token contains a Raft index, and a stock etcd member
   * waits until it has applied that index instead of rejecting the token.
   */
  async #channelForToken(deadline: Deadline, use: "call" | "stream"): Promise<GrpcChannel> {
    const channel = await this.#endpoints.readyChannel(deadline);
    if (deadline !== undefined || !this.#login.isTokenInDoubt) return channel;
    // A stream can be reopened with a newer token, so it waits only briefly for the login. A unary call may be a write,
    // which cannot be resent, so it waits until the login succeeds.
    await (use === "stream" ? this.#login.refreshBriefly() : this.#login.loginUntilSuccess());
    return channel.usable ? channel : await this.#endpoints.readyChannel(deadline);
  }
}
