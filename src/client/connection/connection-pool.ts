/**
 * One connection to each endpoint: calls go round those that are up; one that broke is dialled again when calls ask for
 * a connection, at most once per backoff time. While none is up a caller waits for the first dial to succeed, or for
 * all to have failed.
 */

import type { ConnectionOptions } from "node:tls";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../io/clock.ts";
import { type ChannelOptions, GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import { type ProxyChoice, proxyOf } from "../../net/transport/client/proxy-from-environment.ts";
import { closedError, EtcdError } from "../errors.ts";
import type { Endpoint } from "./endpoint.ts";
import { withPlainPem } from "./tls-options.ts";

/** What a program takes from the machine that it runs on, and a library does not. */
export interface MachineSettings {
  /** For endpoints whose scheme asks for TLS when none is configured. Absent: what Node trusts. */
  readonly schemeTls?: (() => ConnectionOptions) | undefined;
  /** Absent: no endpoint is behind an HTTP proxy. */
  readonly proxyFor?: ProxyChoice | undefined;
  /** A token that was issued elsewhere (`etcdctl --auth-jwt-token`). Absent or empty: none. */
  readonly token?: string | undefined;
  /** Tried in turn if the password, which came from a file or a pipe, is wrong. */
  readonly otherPasswords?: readonly string[] | undefined;
}

export interface PoolOptions {
  readonly clock: Clock;
  readonly tls: ConnectionOptions | undefined;
  readonly machine?: MachineSettings | undefined;
  readonly dialTimeoutMs: number;
  readonly keepalive: ChannelOptions["keepalive"];
  readonly userAgent: string;
  readonly messageBytesMax: number | undefined;
  /** Hears of a failed dial, unless the last dial of that endpoint failed for the same reason. */
  readonly onDialFailure?: (endpoint: Endpoint, reason: string) => void;
}

const BACKOFF_MIN_MS = 50;
const BACKOFF_MAX_MS = 3000;

/** Hears of one attempt to get a connection. */
export type OnChannel = (channel: GrpcChannel | undefined, error: EtcdError | undefined) => void;

class Connection {
  readonly endpoint: Endpoint;
  channel: GrpcChannel | undefined;
  dialing: Promise<GrpcChannel> | undefined;
  /** Ends the dial under way. */
  giveUp: () => void;
  /** Of the clock; no dial before it. */
  nextDialMs: number;
  backoffMs: number;
  failure: EtcdError | undefined;
  /** A dial has failed since callers began to wait: it is dialled again, but they do not wait for that to fail too. */
  hasFailedInWait: boolean;

  constructor(endpoint: Endpoint) {
    this.endpoint = endpoint;
    this.channel = undefined;
    this.dialing = undefined;
    this.giveUp = () => undefined;
    this.nextDialMs = 0;
    this.backoffMs = 0;
    this.failure = undefined;
    this.hasFailedInWait = false;
  }

  get isUp(): boolean {
    return this.channel?.usable === true;
  }
}

export class ConnectionPool {
  readonly #options: PoolOptions;
  #connections: Connection[];
  /** Channels that others have taken the place of, as long as they have calls. */
  #retired: GrpcChannel[];
  #next: number;
  #metadata: Readonly<Record<string, string>>;
  #waiting: Set<OnChannel>;
  #retry: Timer | undefined;
  #closed: boolean;

  constructor(options: PoolOptions, endpoints: readonly Endpoint[]) {
    this.#options = options;
    this.#connections = endpoints.map((endpoint) => new Connection(endpoint));
    this.#retired = [];
    this.#next = 0;
    this.#metadata = {};
    this.#waiting = new Set();
    this.#retry = undefined;
    this.#closed = false;
  }

  /** The user has set a limit on the size of a response. */
  get limitsMessages(): boolean {
    return this.#options.messageBytesMax !== undefined;
  }

  get endpoints(): Endpoint[] {
    return this.#connections.map(({ endpoint }) => endpoint);
  }

  get dialTimeoutMs(): number {
    return this.#options.dialTimeoutMs;
  }

  /** Why an endpoint was not reached when it was last tried; undefined when all were. */
  get failure(): EtcdError | undefined {
    return this.#connections.find(({ failure }) => failure !== undefined)?.failure;
  }

  /** Whether another endpoint may take what failed with this: learners refuse most calls. */
  hasOtherFor({ kind }: EtcdError): boolean {
    return kind === "NotSupportedForLearner" && this.#connections.length > 1;
  }

  /**
   * Replaces the endpoints; connections to those that stay are kept, the others are closed once their calls have ended.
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
    // A connection that is being made to an old one will not serve them.
    if (this.#waiting.size > 0) this.#dialAll();
  }

  /** Sent with every call from now on, on all connections. */
  setMetadata(metadata: Readonly<Record<string, string>>): void {
    this.#metadata = metadata;
    for (const { channel } of this.#connections) channel?.setMetadata(metadata);
  }

  /** The next connection in turn that is up; undefined when none is. */
  ready(): GrpcChannel | undefined {
    const connections = this.#connections;
    const { length } = connections;
    for (let i = 0; i < length; i++) {
      const connection = connections[this.#next++ % length]!;
      if (connection.isUp) return connection.channel;
      // Others carry the call; this one should come back.
      this.#dial(connection);
    }
    return undefined;
  }

  /** Makes it the next in turn, if it is still one of them. */
  turnTo(channel: GrpcChannel): void {
    const at = this.#connections.findIndex((connection) => connection.channel === channel);
    if (at >= 0) this.#next = at;
  }

  /**
   * The next one behind `last` that is up, so that repeated attempts come to all. Not by the turn: other calls may
   * leave that at the same one each time.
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
   * Gives a connection, `failed` only when no other is up, or the error when no endpoint could be reached. Returns what
   * takes the request back.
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

  /** The connection to one endpoint. Rejects with EtcdError. */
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
    // When the first backoff ends, also while others are dialled: a machine that is off keeps its dial for the whole
    // timeout.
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
    // Those who wait hear of it below.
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
      // One for each caller: its stack is theirs.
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
    // A server that accepts and breaks off at once is not dialled without a pause either.
    connection.nextDialMs = clock.now() + BACKOFF_MIN_MS;
    connection.backoffMs = 0;
    this.#serve(channel);
    return channel;
  }

  /** False once it is of no use: closed, or the endpoints are others. */
  #has(connection: Connection): boolean {
    return !this.#closed && this.#connections.includes(connection);
  }

  #goneError({ text }: Endpoint): EtcdError {
    if (this.#closed) return closedError();
    const message = `not an endpoint of this client any more: ${text}`;
    return new EtcdError("NotConnected", GrpcCode.Unavailable, message, { unprocessed: true });
  }

  /** Its calls go on, and end with the client at the latest. */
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

  /** When all have failed once, also those that were between two dials, all who wait hear of it. */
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
