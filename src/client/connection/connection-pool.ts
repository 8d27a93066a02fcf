/**
 * Holds one connection per endpoint, and spreads calls round-robin over those that are up. A broken connection is
 * redialed when a call needs a connection, at most once per backoff period. While no connection is up, callers wait
 * until one dial succeeds or all have failed.
 */

import type { ConnectionOptions } from "node:tls";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import { type ChannelOptions, GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { type ProxyChoice, proxyOf } from "../../wire/client/proxy-from-environment.ts";
import { closedError, EtcdError } from "../errors.ts";
import type { Endpoint } from "./endpoint.ts";
import { withPlainPem } from "./tls-options.ts";

/**
 * Settings that the command-line programs take from their environment. The client library does not use them by default.
 */
export interface MachineSettings {
  /** TLS options for endpoints whose scheme requires TLS when none is configured. Defaults to Node's trusted CAs. */
  readonly schemeTls?: (() => ConnectionOptions) | undefined;
  /** Chooses the HTTP proxy for an endpoint. If absent, no proxy is used. */
  readonly proxyFor?: ProxyChoice | undefined;
  /** An auth token that was issued elsewhere (`etcdctl --auth-jwt-token`). Absent or empty means none. */
  readonly token?: string | undefined;
  /** The user agent, by which `etcdctl top` tells a command from the applications on its machine. */
  readonly userAgent?: string | undefined;
}

export interface PoolOptions {
  readonly clock: Clock;
  readonly tls: ConnectionOptions | undefined;
  readonly machine?: MachineSettings | undefined;
  readonly dialTimeoutMs: number;
  readonly keepalive: ChannelOptions["keepalive"];
  readonly userAgent: string;
  readonly messageBytesMax: number | undefined;
  /** True if the owner repeats a refused call. A member that cannot keep up may then send it to another endpoint. */
  readonly repeatsCalls?: boolean;
  /** Called when a dial fails, unless the previous dial of that endpoint failed for the same reason. */
  readonly onDialFailure?: (endpoint: Endpoint, reason: string) => void;
}

const BACKOFF_MIN_MS = 50;
const BACKOFF_MAX_MS = 3000;

/** Receives the result of a request for a connection: the channel or an error. */
export type OnChannel = (channel: GrpcChannel | undefined, error: EtcdError | undefined) => void;

class Connection {
  readonly endpoint: Endpoint;
  channel: GrpcChannel | undefined;
  dialing: Promise<GrpcChannel> | undefined;
  /** Aborts the dial in progress. */
  giveUp: () => void = () => undefined;
  /** The earliest time for the next dial, on the monotonic clock. */
  nextDialMs = 0;
  backoffMs = 0;
  failure: EtcdError | undefined;
  /**
   * True if a dial has failed since callers started waiting. The endpoint is redialed, but the callers do not wait for
   * it to fail again.
   */
  hasFailedInWait = false;

  constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
  }

  get isUp(): boolean {
    return this.channel?.usable === true;
  }
}

export class ConnectionPool {
  readonly #options: PoolOptions;
  #connections: Connection[];
  /** Replaced channels that still have active calls. */
  #retired: GrpcChannel[] = [];
  #next = 0;
  #metadata: Readonly<Record<string, string>> = {};
  #waiting = new Set<OnChannel>();
  #retry: Timer | undefined;
  #closed = false;

  constructor(options: PoolOptions, endpoints: readonly Endpoint[]) {
    this.#options = options;
    this.#connections = endpoints.map((endpoint) => new Connection(endpoint));
  }

  /** True if the user has limited the size of a response. */
  get limitsMessages(): boolean {
    return this.#options.messageBytesMax !== undefined;
  }

  get endpoints(): Endpoint[] {
    return this.#connections.map(({ endpoint }) => endpoint);
  }

  get dialTimeoutMs(): number {
    return this.#options.dialTimeoutMs;
  }

  /** The dial error of the first endpoint whose last dial failed, or undefined if there is none. */
  get failure(): EtcdError | undefined {
    return this.#connections.find(({ failure }) => failure !== undefined)?.failure;
  }

  /**
   * True if the call may succeed on another endpoint, because the error came from a learner. Learners reject most
   * calls.
   */
  hasOtherFor({ kind }: EtcdError): boolean {
    return kind === "NotSupportedForLearner" && this.#connections.length > 1;
  }

  /**
   * Replaces the endpoints. Connections to remaining endpoints are kept, and the rest close once their calls finish.
   */
  setEndpoints(endpoints: readonly Endpoint[]): void {
    const old = new Map(this.#connections.map((connection) => [connection.endpoint.text, connection]));
    this.#connections = endpoints.map((endpoint) => old.get(endpoint.text) ?? new Connection(endpoint));
    for (const connection of old.values()) {
      if (this.#connections.includes(connection)) continue;
      connection.giveUp();
      connection.channel?.drain();
      this.#retire(connection.channel);
    }
    // Waiting callers may depend on a dial to a removed endpoint, so dial the new ones.
    if (this.#waiting.size > 0) this.#dialAll();
  }

  /** Sets the metadata that all later calls send, on all connections. */
  setMetadata(metadata: Readonly<Record<string, string>>): void {
    this.#metadata = metadata;
    for (const { channel } of this.#connections) channel?.setMetadata(metadata);
  }

  /**
   * Returns the next connection that is up, in round-robin order, or undefined if none is. One that has recently
   * refused a call comes last, unless the call has already failed elsewhere too.
   */
  ready(hasFailedElsewhere = false): GrpcChannel | undefined {
    let avoided: GrpcChannel | undefined;
    const connections = this.#connections;
    const { length } = connections;
    for (let i = 0; i < length; i++) {
      const connection = connections[this.#next++ % length]!;
      // Redial this endpoint in the background while another one takes the call.
      if (!connection.isUp) this.#dial(connection);
      else if (hasFailedElsewhere || !connection.channel!.isAvoided) return connection.channel;
      else avoided ??= connection.channel;
    }
    return avoided;
  }

  /** Makes this channel the next in round-robin order, if it is still in the pool. */
  setNext(channel: GrpcChannel): void {
    const at = this.#connections.findIndex((connection) => connection.channel === channel);
    if (at >= 0) this.#next = at;
  }

  /**
   * Returns the first connection after `last` that is up, so that retries reach every endpoint. This ignores the
   * round-robin position, which other calls could leave at the same endpoint every time.
   */
  readyAfter(last: GrpcChannel | undefined): GrpcChannel | undefined {
    const connections = this.#connections;
    const at = last === undefined ? -1 : connections.findIndex(({ channel }) => channel === last);
    if (at < 0) return this.ready();
    for (let i = 1; i < connections.length; i++) {
      const connection = connections[(at + i) % connections.length]!;
      if (connection.isUp && connection.channel !== last) return connection.channel;
      this.#dial(connection);
    }
    return undefined;
  }

  /**
   * Calls back with a connection, or with an error if no endpoint is reachable. `failed` is chosen only if no other
   * connection is up. Returns a function that cancels the request.
   */
  whenReady(onChannel: OnChannel, failed?: GrpcChannel): () => void {
    if (this.#closed) {
      onChannel(undefined, closedError());
      return () => undefined;
    }
    const channel = this.readyAfter(failed) ?? this.ready();
    if (channel !== undefined) {
      onChannel(channel, undefined);
      return () => undefined;
    }
    if (this.#waiting.size === 0) for (const connection of this.#connections) connection.hasFailedInWait = false;
    this.#waiting.add(onChannel);
    this.#dialAll();
    return () => {
      this.#waiting.delete(onChannel);
      if (this.#waiting.size === 0) this.#disarm();
    };
  }

  /** Returns the connection to a specific endpoint, dialing it if necessary. Rejects with EtcdError. */
  async channelTo(text: string): Promise<GrpcChannel> {
    const connection = this.#connections.find(({ endpoint }) => endpoint.text === text);
    if (connection === undefined) throw new TypeError(`not an endpoint of this client: ${text}`);
    if (connection.isUp) return connection.channel!;
    connection.nextDialMs = 0;
    this.#dial(connection);
    return await (connection.dialing ?? Promise.reject(closedError()));
  }

  #dialAll(): void {
    let soonest = Number.POSITIVE_INFINITY;
    for (const connection of this.#connections) {
      this.#dial(connection);
      if (connection.dialing === undefined) soonest = Math.min(soonest, connection.nextDialMs);
    }
    if (soonest === Number.POSITIVE_INFINITY || this.#waiting.size === 0) return;
    // Redial when the first backoff expires, even while other dials are in progress: a dial to a powered-off machine
    // lasts the whole timeout.
    this.#disarm();
    const delayMs = Math.max(1, soonest - this.#options.clock.now());
    this.#retry = this.#options.clock.setTimer(delayMs, () => {
      this.#retry = undefined;
      this.#dialAll();
    });
  }

  #disarm(): void {
    this.#retry?.cancel();
    this.#retry = undefined;
  }

  #dial(connection: Connection): void {
    const { clock } = this.#options;
    if (this.#closed || connection.dialing !== undefined || connection.isUp) return;
    if (clock.now() < connection.nextDialMs) return;
    const dialing = this.#open(connection);
    connection.dialing = dialing;
    // #open() reports the failure to waiting callers.
    dialing.catch(() => undefined);
  }

  async #open(connection: Connection): Promise<GrpcChannel> {
    const { clock, tls, machine, dialTimeoutMs, keepalive, userAgent, messageBytesMax } = this.#options;
    const { endpoint } = connection;
    const { address } = endpoint;
    let channel: GrpcChannel;
    try {
      const dialling = GrpcChannel.startDialling({
        clock,
        address,
        proxy: proxyOf(address, machine?.proxyFor),
        tls: endpoint.tls ? withPlainPem(tls ?? machine?.schemeTls?.() ?? {}) : undefined,
        userAgent,
        hasOtherEndpoints: this.#options.repeatsCalls === true && this.#connections.length > 1,
        metadata: this.#metadata,
        dialTimeoutMs,
        keepalive: connection.channel?.nextKeepalive ?? keepalive,
        ...(messageBytesMax === undefined ? {} : { limits: { messageBytesMax } }),
      });
      connection.giveUp = dialling.giveUp;
      channel = await dialling.channel;
    } catch (cause) {
      connection.dialing = undefined;
      if (!this.#has(connection)) throw this.#goneError(endpoint);
      connection.backoffMs = Math.min(BACKOFF_MAX_MS, Math.max(BACKOFF_MIN_MS, connection.backoffMs * 1.6));
      connection.nextDialMs = clock.now() + connection.backoffMs;
      const message = `cannot connect to ${endpoint.text}: ${reasonOf(cause)}`;
      // Each caller gets its own error object, because the caller's stack trace is written into it.
      const failure = (): EtcdError =>
        new EtcdError("NotConnected", GrpcCode.Unavailable, message, { unprocessed: true, cause });
      if (connection.failure?.message !== message) this.#options.onDialFailure?.(endpoint, reasonOf(cause));
      connection.failure = failure();
      connection.hasFailedInWait = true;
      this.#dialFailed(failure);
      throw connection.failure;
    }
    connection.dialing = undefined;
    if (!this.#has(connection)) {
      channel.close();
      throw this.#goneError(endpoint);
    }
    channel.setMetadata(this.#metadata);
    this.#retire(connection.channel);
    connection.channel = channel;
    connection.failure = undefined;
    // Delay the next dial even after a success, in case the server accepts connections and drops them at once.
    connection.nextDialMs = clock.now() + BACKOFF_MIN_MS;
    connection.backoffMs = 0;
    this.#serve(channel);
    return channel;
  }

  /** False if the pool is closed or the connection's endpoint has been removed. */
  #has(connection: Connection): boolean {
    return !this.#closed && this.#connections.includes(connection);
  }

  #goneError({ text }: Endpoint): EtcdError {
    if (this.#closed) return closedError();
    const message = `not an endpoint of this client any more: ${text}`;
    return new EtcdError("NotConnected", GrpcCode.Unavailable, message, { unprocessed: true });
  }

  /** Keeps track of a replaced channel, so that its calls can finish and close() can still close it. */
  #retire(channel: GrpcChannel | undefined): void {
    const retired = channel === undefined ? this.#retired : [...this.#retired, channel];
    this.#retired = retired.filter(({ activeCalls }) => activeCalls > 0);
  }

  #serve(channel: GrpcChannel): void {
    this.#disarm();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const onChannel of waiting) onChannel(channel, undefined);
  }

  /**
   * Fails all waiting callers once every endpoint has failed a dial during their wait. Endpoints that were in backoff
   * must fail again too.
   */
  #dialFailed(failure: () => EtcdError): void {
    if (this.#connections.some(({ hasFailedInWait }) => !hasFailedInWait)) {
      if (this.#waiting.size > 0) this.#dialAll();
      return;
    }
    this.#disarm();
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const onChannel of waiting) onChannel(undefined, failure());
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#disarm();
    for (const { channel, giveUp } of this.#connections) {
      channel?.close("the client is closed");
      giveUp();
    }
    for (const channel of this.#retired) channel.close("the client is closed");
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const onChannel of waiting) onChannel(undefined, closedError());
  }
}
