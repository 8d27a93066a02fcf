/**
 * etcdctl's connection to a cluster: sends calls to the endpoints that answer (`endpoints.ts`), waits for one while
 * none does (until the call's deadline), retries what is safe to send twice, and renews the auth token (`login.ts`).
 * Source of behaviour: clientv3 (client.go, retry_interceptor.go, retry.go). What scripts see of that, down to the
 * words, is kept here; the library in `src/client` is free of it.
 */
import type { ConnectionOptions } from "node:tls";
import { WRITE_ELSEWHERE } from "../../../base/errors/damage-refusal.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { hasRawBytes } from "../../../base/text/raw-text.ts";
import { type Clock, sleep } from "../../../io/clock.ts";
import type { GrpcChannel } from "../../../net/transport/client/grpc-channel.ts";
import type { CallListener, GrpcClientCall } from "../../../net/transport/client/grpc-client-call.ts";
import { GrpcError } from "../../../net/transport/client/grpc-error.ts";
import { AuthAuthenticateMethod } from "../../../proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../../proto/message-codec.ts";
import { ClientError, clientError, isKind } from "./client-error.ts";
import { type Deadline, hasPassed } from "./deadline.ts";
import { openUntilLogin } from "./doubted-stream.ts";
import { Endpoints, type EndpointsConfig } from "./endpoints.ts";
import { Login, type LoginConfig } from "./login.ts";

export interface ConnectionConfig extends EndpointsConfig, LoginConfig {
  /** 0: etcd's default. */
  readonly sendBytesMax: number;
}

export const SEND_BYTES_MAX: number = 2 * 1024 * 1024;
const RETRIES_MAX = 100;
const RETRY_WAIT_MS = 25;

/** Methods that may be sent again when the connection broke or the server gave up. */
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
 * Whether a text of the request is not UTF-8. It would go out as another one: all passwords with such a byte would be
 * the same.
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

  /** Begins to dial; waits only where a user must be authenticated. Throws {@link ClientError}. */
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

  /** For endpoints whose scheme asks for TLS. */
  get schemeTls(): ConnectionOptions | undefined {
    return this.#endpoints.schemeTls;
  }

  /** Empty without a login. */
  get token(): string {
    return this.#login.token;
  }

  /** Waits until an endpoint is connected. Throws {@link ClientError}. */
  async ready(deadline: Deadline): Promise<void> {
    await this.#endpoints.readyChannel(deadline);
  }

  /** One request, one reply. Throws {@link ClientError}. */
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
        if (isLogin) this.#login.answeredOn(channel);
        return method.response.decode(reply);
      } catch (error) {
        if (error instanceof ClientError) throw error;
        if (!(error instanceof GrpcError)) throw error;
        const isLate = hasPassed(deadline, this.clock);
        if (!isLate) this.#endpoints.callFailed(channel, error.details);
        if (error.code === GrpcCode.DeadlineExceeded && isLate) throw this.#endpoints.outOfTime(channel);
        const failure = clientError(error, isLate);
        if (attempt + 1 >= RETRIES_MAX) throw failure;
        if (error.unprocessed) continue;
        if (error.code === GrpcCode.Unavailable && error.details === WRITE_ELSEWHERE) continue;
        if (await this.renewToken(failure, deadline)) continue;
        if (isKind(failure, "NotSupportedForLearner") && this.#endpoints.count > 1) continue;
        // A member without a leader gives up after a time of its own. The original repeats writes then too, and may
        // write twice.
        const gaveUp = failure.code === GrpcCode.DeadlineExceeded;
        if (!repeatable || !(gaveUp || failure.code === GrpcCode.Unavailable)) throw failure;
      }
    }
  }

  /** Opens a streaming call on an endpoint that answers. The listener hears everything that follows. */
  async open(
    path: string,
    listener: CallListener,
    deadline: Deadline,
    metadata?: Readonly<Record<string, string>>,
    /** Ends the stream earlier than `deadline`, and changes nothing else. */
    timeoutMs?: number,
  ): Promise<GrpcClientCall> {
    const channel = await this.#channelForToken(deadline, "stream");
    const end = timeoutMs === undefined ? deadline : Math.min(deadline ?? Infinity, this.clock.now() + timeoutMs);
    const open = (hearing: CallListener): GrpcClientCall =>
      channel.open(path, hearing, this.#callOptions(path, end, metadata));
    if (deadline !== undefined || !this.#login.isTokenInDoubt) return open(listener);
    return openUntilLogin(open, listener, () => this.#login.replaceToken());
  }

  /** The next call dials again. */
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
    if (hasPassed(deadline, this.clock)) throw this.#endpoints.outOfTime();
  }

  async #pause(ms: number, deadline: Deadline): Promise<void> {
    await sleep(this.clock, deadline === undefined ? ms : Math.max(0, Math.min(ms, deadline - this.clock.now())));
  }

  /** See {@link Login.renewToken}. */
  renewToken(failure: ClientError, deadline: Deadline): Promise<boolean> {
    return this.#login.renewToken(failure, deadline);
  }

  /**
   * For what has no deadline, a token whose connection has broken is replaced first; clientv3 logs in before each
   * stream. A member does not refuse a simple token whose login it has yet to apply, it waits: after a restore from a
   * snapshot, in vain.
   */
  async #channelForToken(deadline: Deadline, use: "call" | "stream"): Promise<GrpcChannel> {
    const channel = await this.#endpoints.readyChannel(deadline);
    if (deadline !== undefined || !this.#login.isTokenInDoubt) return channel;
    // A stream can be opened again with a later token; a write cannot be sent again.
    await (use === "stream" ? this.#login.refreshBriefly() : this.#login.insistOnToken());
    return channel.usable ? channel : await this.#endpoints.readyChannel(deadline);
  }
}
