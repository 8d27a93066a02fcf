/**
 * etcdctl's connection to a cluster: dials all endpoints, sends calls to those that answer in turn, waits for one while none does (until the
 * call's deadline), retries what is safe to send twice, and renews the auth token. Source of behaviour: clientv3 (client.go,
 * retry_interceptor.go, retry.go). What scripts see of that, down to the words, is kept here; the library in `src/client` is free of it.
 */
import type { ConnectionOptions } from "node:tls";
import { GrpcCode } from "../../../base/grpc-code.ts";
import { hasRawBytes } from "../../../base/raw-text.ts";
import { settlement } from "../../../base/settlement.ts";
import { type Clock, sleep } from "../../../io/clock.ts";
import { Pauses } from "../../../io/pauses.ts";
import { type EndpointAddress, endpointAddress } from "../../../net/transport/client/endpoint-address.ts";
import { GrpcChannel } from "../../../net/transport/client/grpc-channel.ts";
import type { CallListener, GrpcClientCall } from "../../../net/transport/client/grpc-client-call.ts";
import { GrpcError } from "../../../net/transport/client/grpc-error.ts";
import { type ProxyChoice, proxyOf } from "../../../net/transport/client/proxy-from-environment.ts";
import { clientIntervalMs } from "../../../net/transport/http2/keepalive.ts";
import { AuthAuthenticateMethod } from "../../../proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../../proto/message-codec.ts";
import { ClientError, clientError, deadlineExceeded, isKind } from "./client-error.ts";
import { openUntilLogin } from "./doubted-stream.ts";

export interface ConnectionConfig {
  readonly endpoints: readonly string[];
  readonly dialTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** 0: etcd's default. */
  readonly sendBytesMax: number;
  readonly receiveBytesMax: number;
  readonly tls: ConnectionOptions | undefined;
  /** Undefined: no endpoint is behind a proxy. */
  readonly proxyFor: ProxyChoice | undefined;
  readonly username: string;
  readonly password: string;
  readonly token: string;
  /** Hears which endpoints are to blame when a call has run out of its time: "context deadline exceeded" alone names none. */
  readonly onNoAnswer: (endpoint: string, reason: string) => void;
}

/** When a call gives up, on the clock's time; undefined waits for ever. */
export type Deadline = number | undefined;

interface Endpoint {
  readonly text: string;
  readonly address: EndpointAddress;
  channel: GrpcChannel | undefined;
  dialing: boolean;
  backoffMs: number;
  /** Why there is no connection while there is none. */
  failure: string;
}

/** A login that replaces a token as a precaution. Neither promise rejects. */
interface Refresh {
  readonly done: Promise<void>;
  /** Resolves when it is done, or waited for no longer. */
  readonly waitedFor: Promise<void>;
}

const SEND_BYTES_MAX = 2 * 1024 * 1024;
const RETRIES_MAX = 100;
const RETRY_WAIT_MS = 25;
/** For a login that is only a precaution; or half of --dial-timeout. During an election it may take longer than a short lease lives. */
const REFRESH_WAIT_MS_MIN = 1000;
const REFRESH_RETRY_MS = 500;
const BACKOFF_MIN_MS = 50;
/** Short: a session of 2 s has a few tenths of a second left after a restart that took 1.5 s. */
const BACKOFF_MAX_MS = 200;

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

/** Whether a text of the request is not UTF-8. It would go out as another one: all passwords with such a byte would be the same. */
function hasRawText(value: unknown): boolean {
  if (typeof value === "string") return hasRawBytes(value);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return false;
  return Object.values(value).some(hasRawText);
}

export class Connection {
  readonly clock: Clock;
  readonly config: ConnectionConfig;
  /** For endpoints whose scheme asks for TLS. */
  schemeTls: ConnectionOptions | undefined;
  readonly #endpoints: readonly Endpoint[];
  #next: number;
  #token: string;
  /** The connection of the last login. */
  #issuer: GrpcChannel | undefined;
  #refreshing: Refresh | undefined;
  #closed: boolean;
  /** Of calls that wait for an endpoint. */
  readonly #pauses: Pauses;

  private constructor(config: ConnectionConfig, clock: Clock) {
    this.clock = clock;
    this.config = config;
    this.schemeTls = config.tls;
    this.#endpoints = config.endpoints.map((text) => {
      const address = endpointAddress(text);
      const failure = address.target === undefined ? "not a host and a port" : "no connection in time";
      return { text, address, channel: undefined, dialing: false, backoffMs: BACKOFF_MIN_MS, failure };
    });
    this.#next = 0;
    this.#token = config.token;
    this.#issuer = undefined;
    this.#refreshing = undefined;
    this.#closed = false;
    this.#pauses = new Pauses(clock);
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
    if (connection.#endpoints.some(({ address }) => address.tls === "always"))
      connection.schemeTls ??= (await import("./tls-files.ts")).tlsWithoutFlags();
    for (const endpoint of connection.#endpoints) connection.#dial(endpoint);
    if (config.token === "" && config.username !== "" && config.password !== "") {
      try {
        await connection.#authenticate(config.dialTimeoutMs > 0 ? clock.now() + config.dialTimeoutMs : undefined);
      } catch (error) {
        connection.close();
        throw error;
      }
    }
    return connection;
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
        channel = await (isLogin ? this.#readyChannel(deadline) : this.#channelForToken(deadline));
        const reply = await channel.unary(method.path, bytes, this.#callOptions(method.path, deadline, undefined));
        if (isLogin) this.#issuer = channel;
        return method.response.decode(reply);
      } catch (error) {
        if (error instanceof ClientError) throw error;
        if (!(error instanceof GrpcError)) throw error;
        const hasPassed = this.#passed(deadline);
        if (error.code === GrpcCode.DeadlineExceeded && hasPassed) throw this.#outOfTime(channel);
        const failure = clientError(error, hasPassed);
        if (attempt + 1 >= RETRIES_MAX) throw failure;
        if (error.unprocessed) continue;
        if (await this.renewToken(failure, deadline)) continue;
        if (isKind(failure, "NotSupportedForLearner") && this.#endpoints.length > 1) continue;
        // A member without a leader gives up after a time of its own. The original repeats writes then too, and may write twice.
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
  ): Promise<GrpcClientCall> {
    const channel = await this.#channelForToken(deadline);
    const open = (hearing: CallListener): GrpcClientCall =>
      channel.open(path, hearing, this.#callOptions(path, deadline, metadata));
    if (deadline !== undefined || !this.#isTokenInDoubt) return open(listener);
    return openUntilLogin(open, listener, () => this.#replaceToken());
  }

  close(): void {
    this.#closed = true;
    for (const endpoint of this.#endpoints) endpoint.channel?.close();
    this.#pauses.end();
  }

  #passed(deadline: Deadline): boolean {
    return deadline !== undefined && this.clock.now() >= deadline - 1;
  }

  /** `asked` owes an answer. */
  #outOfTime(asked?: GrpcChannel): ClientError {
    for (const { channel, text, failure } of this.#endpoints) {
      if (channel === undefined) this.config.onNoAnswer(text, failure);
      else if (channel === asked) this.config.onNoAnswer(text, "connected, but no answer in time");
    }
    return deadlineExceeded();
  }

  #callOptions(
    path: string,
    deadline: Deadline,
    metadata: Readonly<Record<string, string>> | undefined,
  ): { timeoutMs: number | undefined; metadata: Readonly<Record<string, string>> } {
    const timeoutMs = deadline === undefined ? undefined : Math.max(0.001, deadline - this.clock.now());
    const token = this.#token === "" || path === AuthAuthenticateMethod.path ? {} : { token: this.#token };
    return { timeoutMs, metadata: { ...API_VERSION_METADATA, ...token, ...metadata } };
  }

  async #waitBeforeRetry(attempt: number, deadline: Deadline): Promise<void> {
    const quorum = Math.floor(this.#endpoints.length / 2) + 1;
    if (attempt % quorum !== 0) return;
    await this.#pause(RETRY_WAIT_MS, deadline);
    if (this.#passed(deadline)) throw this.#outOfTime();
  }

  async #pause(ms: number, deadline: Deadline): Promise<void> {
    await sleep(this.clock, deadline === undefined ? ms : Math.max(0, Math.min(ms, deadline - this.clock.now())));
  }

  /** After a call or a stream was refused: true when that was for its token, and a new one was got with which it can be made again. */
  async renewToken(failure: ClientError, deadline: Deadline): Promise<boolean> {
    const { username, password, token } = this.config;
    if (token !== "") return false;
    // Users that a certificate names have no token: the server looks at the newest users and roles when it is asked again.
    if (username === "" || password === "") return isKind(failure, "AuthOldRevision");
    if (!isKind(failure, "UserEmpty") && !isKind(failure, "InvalidAuthToken") && !isKind(failure, "AuthOldRevision"))
      return false;
    await this.#authenticate(deadline);
    return true;
  }

  /** Other calls keep the old token meanwhile: they know what to do when that is refused, and without one they would be somebody else's. */
  async #authenticate(deadline: Deadline): Promise<void> {
    try {
      const { username: name, password } = this.config;
      const reply = await this.call(AuthAuthenticateMethod, { name, password }, deadline);
      this.#token = reply.token;
    } catch (error) {
      if (!isKind(error, "AuthNotEnabled")) throw error;
      this.#token = "";
    }
  }

  /**
   * For what has no deadline, a token whose connection has broken is replaced first; clientv3 logs in before each stream. A member does not refuse a simple
   * token whose login it has yet to apply, it waits: after a restore from a snapshot, in vain.
   */
  async #channelForToken(deadline: Deadline): Promise<GrpcChannel> {
    const channel = await this.#readyChannel(deadline);
    if (deadline !== undefined || !this.#isTokenInDoubt) return channel;
    await this.#refresh().waitedFor;
    return channel.usable ? channel : await this.#readyChannel(deadline);
  }

  get #isTokenInDoubt(): boolean {
    return this.#token !== "" && this.#issuer?.usable === false;
  }

  /** One login at a time. After a failure the old token serves. */
  #refresh(): Refresh {
    if (this.#refreshing !== undefined) return this.#refreshing;
    const { promise, resolve } = settlement<void>();
    const timer = this.clock.setTimer(Math.max(REFRESH_WAIT_MS_MIN, this.config.dialTimeoutMs / 2), resolve);
    const onDone = (): void => {
      timer.cancel();
      this.#refreshing = undefined;
      resolve();
    };
    this.#refreshing = { waitedFor: promise, done: this.#authenticate(undefined).then(onDone, onDone) };
    return this.#refreshing;
  }

  /** One more attempt; resolves to whether the token is beyond doubt. */
  async #replaceToken(): Promise<boolean> {
    if (this.#isTokenInDoubt) await this.#refresh().done;
    if (this.#isTokenInDoubt) await sleep(this.clock, REFRESH_RETRY_MS);
    return !this.#isTokenInDoubt;
  }

  /** Waits for an endpoint that answers; they take turns. */
  async #readyChannel(deadline: Deadline): Promise<GrpcChannel> {
    for (;;) {
      for (let i = 0; i < this.#endpoints.length; i++) {
        const endpoint = this.#endpoints[(this.#next + i) % this.#endpoints.length]!;
        if (endpoint.channel?.usable === true) {
          this.#next = (this.#next + i + 1) % this.#endpoints.length;
          return endpoint.channel;
        }
        // Also when another one is connected: that may be a learner, or cut off from the others.
        this.#dial(endpoint);
      }
      if (this.#closed) throw new ClientError("context canceled", GrpcCode.Canceled, undefined);
      await this.#untilChange(deadline);
      if (this.#passed(deadline)) throw this.#outOfTime();
    }
  }

  #untilChange(deadline: Deadline): Promise<void> {
    // Not without end: Node ends a program that waits for nothing, with status 0.
    return this.#pauses.wait(deadline === undefined ? BACKOFF_MAX_MS : Math.max(0, deadline - this.clock.now()));
  }

  /** Dials in the background, unless the pause after the last failure still lasts; the pauses grow. */
  #dial(endpoint: Endpoint): void {
    const { target, authority, tls } = endpoint.address;
    if (endpoint.dialing || endpoint.channel?.usable === true || this.#closed || target === undefined) return;
    endpoint.dialing = true;
    const { keepaliveTimeMs, keepaliveTimeoutMs, receiveBytesMax } = this.config;
    const configured = tls === "always" ? this.schemeTls : this.config.tls;
    GrpcChannel.dial({
      clock: this.clock,
      address: target,
      proxy: proxyOf(target, this.config.proxyFor),
      authority,
      tls: tls === "never" ? undefined : configured,
      userAgent: "etcdctl",
      keepalive: { intervalMs: clientIntervalMs(keepaliveTimeMs), timeoutMs: keepaliveTimeoutMs },
      ...(receiveBytesMax > 0 ? { limits: { messageBytesMax: receiveBytesMax } } : {}),
      onClosed: () => {
        // One that was told to go away can end after the next is made.
        if (endpoint.channel?.usable === true) return;
        endpoint.channel = undefined;
        endpoint.failure = "connection closed";
      },
    }).then(
      (channel) => {
        endpoint.dialing = false;
        endpoint.backoffMs = BACKOFF_MIN_MS;
        if (this.#closed) channel.close();
        else endpoint.channel = channel;
        this.#pauses.end();
      },
      (error: GrpcError) => {
        // Told when a call runs out of its time; until then the next attempt may succeed.
        endpoint.failure = error.details;
        this.clock.setTimer(endpoint.backoffMs, () => {
          endpoint.dialing = false;
          this.#pauses.end();
        });
        endpoint.backoffMs = Math.min(BACKOFF_MAX_MS, endpoint.backoffMs * 2);
      },
    );
  }
}
