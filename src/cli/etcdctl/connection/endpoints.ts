/**
 * The endpoints of an etcdctl connection. Dials all of them, redials those that fail, and hands out the connected ones
 * round-robin.
 */
import type { ConnectionOptions } from "node:tls";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { Pauses } from "../../../base/io/pauses.ts";
import { type EndpointAddress, endpointAddress } from "../../../wire/client/endpoint-address.ts";
import { GrpcChannel } from "../../../wire/client/grpc-channel.ts";
import type { GrpcError } from "../../../wire/client/grpc-error.ts";
import { type ProxyChoice, proxyOf } from "../../../wire/client/proxy-from-environment.ts";
import { clientIntervalMs } from "../../../wire/http2/keepalive.ts";
import { ClientError, deadlineExceeded } from "./client-error.ts";
import { type Deadline, hasPassed } from "./deadline.ts";

export interface EndpointsConfig {
  readonly endpoints: readonly string[];
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** The maximum response size. 0 means etcd's default. */
  readonly receiveBytesMax: number;
  readonly tls: ConnectionOptions | undefined;
  /** Chooses the HTTP proxy for an endpoint. If undefined, no proxy is used. */
  readonly proxyFor: ProxyChoice | undefined;
  /**
   * Called for each unresponsive endpoint when a call times out, because "context deadline exceeded" does not name one.
   */
  readonly onNoResponse: (endpoint: string, reason: string, usesTls: boolean) => void;
  /**
   * Called once when a call without a deadline has waited five seconds for the first connection. The unresponsive
   * endpoints are reported first.
   */
  readonly onLongWait?: () => void;
  /**
   * True if the command has no lease that depends on reconnecting quickly. The delay between dials may then grow to
   * seconds.
   */
  readonly redialsSlowly?: boolean;
}

interface Endpoint {
  readonly text: string;
  readonly address: EndpointAddress;
  channel: GrpcChannel | undefined;
  dialing: boolean;
  backoffMs: number;
  /** Why the endpoint is not connected. Meaningful only while `channel` is undefined. */
  failure: string;
  /** The HTTP error of the last failed call, if it came from something other than etcd, such as a proxy. */
  httpError?: string | undefined;
}

const BACKOFF_MIN_MS = 50;
/**
 * The longest delay between dials. It is short so that leases survive a member's restart: a lease with a 2 s TTL has
 * only a few tenths of a second left after a restart of 1.5 s.
 */
const BACKOFF_MAX_MS = 200;
const SLOW_BACKOFF_MAX_MS = 3000;
const LONG_WAIT_MS = 5000;

export class Endpoints {
  readonly #clock: Clock;
  readonly #config: EndpointsConfig;
  #schemeTls: ConnectionOptions | undefined;
  readonly #endpoints: readonly Endpoint[];
  #next = 0;
  #closed = false;
  #firstConnection: "pending" | "overdue" | "made" = "pending";
  /** The timed waits of calls that need an endpoint. They are woken when a dial succeeds or a backoff ends. */
  readonly #pauses: Pauses;

  constructor(config: EndpointsConfig, clock: Clock) {
    this.#clock = clock;
    this.#config = config;
    this.#schemeTls = config.tls;
    this.#endpoints = config.endpoints.map((text) => {
      const address = endpointAddress(text);
      const failure = address.target === undefined ? "not a host and a port" : "no connection in time";
      return { text, address, channel: undefined, dialing: false, backoffMs: BACKOFF_MIN_MS, failure };
    });
    this.#pauses = new Pauses(clock);
  }

  get count(): number {
    return this.#endpoints.length;
  }

  /** The TLS options for endpoints whose scheme requires TLS. */
  get schemeTls(): ConnectionOptions | undefined {
    return this.#schemeTls;
  }

  /** Starts dialing all endpoints, without waiting for any. */
  async start(): Promise<void> {
    if (this.#endpoints.some(({ address }) => address.tls === "always"))
      this.#schemeTls ??= (await import("./tls-files.ts")).tlsWithoutFlags();
    for (const endpoint of this.#endpoints) this.#dial(endpoint);
  }

  /** Closes the current connections. The next call redials. */
  disconnect(): void {
    for (const endpoint of this.#endpoints) endpoint.channel?.close();
  }

  close(): void {
    this.#closed = true;
    this.disconnect();
    this.#pauses.end();
  }

  /**
   * Returns the error for a call that timed out, and reports the unresponsive endpoints. `pendingChannel` is the
   * channel on which the call was waiting, if any.
   */
  timeoutError(pendingChannel?: GrpcChannel): ClientError {
    this.#reportSilent(pendingChannel);
    return deadlineExceeded();
  }

  /**
   * Records an HTTP error for the timeout report. Calls are retried after a proxy's 502 or 503, so the final timeout
   * would otherwise look like a slow member.
   */
  callFailed(channel: GrpcChannel | undefined, details: string): void {
    const endpoint = this.#endpoints.find((each) => channel !== undefined && each.channel === channel);
    if (endpoint !== undefined) endpoint.httpError = details.startsWith("unexpected HTTP status") ? details : undefined;
  }

  #reportSilent(pendingChannel?: GrpcChannel): void {
    for (const { channel, text, failure, address, httpError } of this.#endpoints) {
      const usesTls = this.#tlsFor(address) !== undefined;
      if (channel === undefined) this.#config.onNoResponse(text, failure, usesTls);
      else if (httpError !== undefined) this.#config.onNoResponse(text, httpError, usesTls);
      else if (channel === pendingChannel) this.#config.onNoResponse(text, "connected, but no answer in time", usesTls);
    }
  }

  #tlsFor({ tls }: EndpointAddress): ConnectionOptions | undefined {
    if (tls === "never") return undefined;
    return tls === "always" ? this.#schemeTls : this.#config.tls;
  }

  /** Waits for a connected endpoint, and picks among them round-robin. */
  async readyChannel(deadline: Deadline): Promise<GrpcChannel> {
    const overdue = deadline === undefined ? this.#clock.now() + LONG_WAIT_MS : undefined;
    for (;;) {
      for (let i = 0; i < this.#endpoints.length; i++) {
        const endpoint = this.#endpoints[(this.#next + i) % this.#endpoints.length]!;
        if (endpoint.channel?.usable === true) {
          this.#next = (this.#next + i + 1) % this.#endpoints.length;
          return endpoint.channel;
        }
        // Dial even if another endpoint is connected, because that one may be a learner or partitioned.
        this.#dial(endpoint);
      }
      if (this.#closed) throw new ClientError("context canceled", GrpcCode.Canceled, undefined);
      await this.#untilChange(deadline);
      if (hasPassed(deadline, this.#clock)) throw this.timeoutError();
      if (this.#firstConnection === "pending" && hasPassed(overdue, this.#clock)) {
        this.#firstConnection = "overdue";
        this.#reportSilent();
        this.#config.onLongWait?.();
      }
    }
  }

  #untilChange(deadline: Deadline): Promise<void> {
    // Always wait with a timer. With nothing pending, Node would exit with status 0.
    return this.#pauses.wait(deadline === undefined ? BACKOFF_MAX_MS : Math.max(0, deadline - this.#clock.now()));
  }

  /** Dials in the background, unless the endpoint is still in its exponential backoff. */
  #dial(endpoint: Endpoint): void {
    const { target, authority } = endpoint.address;
    if (endpoint.dialing || endpoint.channel?.usable === true || this.#closed || target === undefined) return;
    endpoint.dialing = true;
    const { keepaliveTimeMs, keepaliveTimeoutMs, receiveBytesMax } = this.#config;
    GrpcChannel.dial({
      clock: this.#clock,
      address: target,
      proxy: proxyOf(target, this.#config.proxyFor),
      authority,
      tls: this.#tlsFor(endpoint.address),
      userAgent: "etcdctl",
      hasOtherEndpoints: this.count > 1,
      keepalive: { intervalMs: clientIntervalMs(keepaliveTimeMs), timeoutMs: keepaliveTimeoutMs },
      ...(receiveBytesMax > 0 ? { limits: { messageBytesMax: receiveBytesMax } } : {}),
      onClosed: () => {
        // A connection that received GOAWAY can close after its replacement is established.
        if (endpoint.channel?.usable === true) return;
        endpoint.channel = undefined;
        endpoint.failure = "connection closed";
      },
    }).then(
      (channel) => {
        endpoint.dialing = false;
        endpoint.backoffMs = BACKOFF_MIN_MS;
        this.#firstConnection = "made";
        if (this.#closed) channel.close();
        else endpoint.channel = channel;
        this.#pauses.end();
      },
      (error: GrpcError) => {
        // The failure is reported only if a call times out. Until then, the next dial may succeed.
        endpoint.failure = error.details;
        this.#clock.setTimer(endpoint.backoffMs, () => {
          endpoint.dialing = false;
          this.#pauses.end();
        });
        const isSlow = this.#config.redialsSlowly === true || this.#firstConnection === "overdue";
        endpoint.backoffMs = Math.min(isSlow ? SLOW_BACKOFF_MAX_MS : BACKOFF_MAX_MS, endpoint.backoffMs * 2);
      },
    );
  }
}
