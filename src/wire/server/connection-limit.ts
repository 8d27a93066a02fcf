/**
 * Limits the total number of open connections over a transport's listeners. Node closes excess connections as they
 * arrive.
 */
import type { Server, Socket } from "node:net";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { withoutMapping } from "../socket/bind-host.ts";
import type { TransportMetrics } from "./transport-metrics.ts";

const REFUSAL_LOG_INTERVAL_MS = 60_000;

export class ConnectionLimit {
  readonly #connectionsMax: number;
  /** Holds the connection count, so transports that share their metrics also share the limit. */
  readonly #metrics: TransportMetrics;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #servers: Server[] = [];
  readonly #sockets: ReadonlySet<Socket>;
  #isFull = false;
  #refusalLogMutedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(
    connectionsMax: number,
    metrics: TransportMetrics,
    dependencies: { clock: Clock; logger: Logger; sockets: ReadonlySet<Socket> },
  ) {
    this.#connectionsMax = connectionsMax;
    this.#metrics = metrics;
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger;
    this.#sockets = dependencies.sockets;
  }

  /** Puts `server` under the limit. Call this before the server starts listening. */
  add(server: Server): void {
    this.#servers.push(server);
    this.#apply(server);
    server.on("drop", () => this.#logRefusal());
  }

  /** Re-evaluates the limit. Call this whenever a connection opens or closes. */
  check(): void {
    const isFull = this.#metrics.connections >= this.#connectionsMax;
    if (isFull === this.#isFull) return;
    this.#isFull = isFull;
    for (const server of this.#servers) this.#apply(server);
  }

  /**
   * Node's `maxConnections` is per listener. Setting it to 1 while the total is at the limit makes a listener that
   * already has a connection drop new ones.
   */
  #apply(server: Server): void {
    server.maxConnections = this.#isFull ? 1 : Number.POSITIVE_INFINITY;
  }

  #logRefusal(): void {
    // Another transport's connections may have closed. If so, the next connection will be accepted.
    this.check();
    const now = this.#clock.now();
    if (now < this.#refusalLogMutedUntilMs) return;
    this.#refusalLogMutedUntilMs = now + REFUSAL_LOG_INTERVAL_MS;
    this.#logger.warn("too many open connections; new ones are refused until others end", {
      "open-connections": this.#metrics.connections,
      limit: this.#connectionsMax,
      ...this.#busiestClient(),
      "next-step":
        "if that client leaks connections, restart or fix it. Otherwise raise this member's limit on open files (LimitNOFILE)",
    });
  }

  #busiestClient(): { "busiest-client": string; "its-connections": number } {
    const counts = new Map<string, number>();
    let [busiest, most] = ["", 0];
    for (const { remoteAddress = "a Unix socket" } of this.#sockets) {
      const count = (counts.get(remoteAddress) ?? 0) + 1;
      counts.set(remoteAddress, count);
      if (count > most) [busiest, most] = [remoteAddress, count];
    }
    return { "busiest-client": withoutMapping(busiest), "its-connections": most };
  }
}
