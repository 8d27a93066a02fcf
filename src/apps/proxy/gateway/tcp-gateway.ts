/**
 * The TCP gateway: forwards each incoming connection to one member, byte for byte (etcd server/proxy/tcpproxy). An
 * unreachable member is marked inactive and redialed after each retry interval, and the connection tries the next
 * member. If no active member is left, it also tries the inactive ones, because in a rolling restart members return
 * before the interval has passed. If those fail too, the connection is closed.
 *
 *   const gateway = new TcpGateway({ picker, retryDelayMs: 60_000, clock, logger });
 *   await gateway.listen("127.0.0.1", 23790);
 */

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { ipv4Localhost, splitHostPort } from "../../../base/go/go-address.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { dialStep } from "../../../wire/client/connection-advice.ts";
import { bindHost, LISTENING } from "../../../wire/socket/bind-host.ts";
import { withHostLookup } from "../../../wire/socket/host-lookup.ts";
import { enableTcpKeepalive } from "../../../wire/socket/tcp-keepalive.ts";
import { dialErrorText } from "../dial-error-text.ts";
import type { EndpointPicker, Remote } from "./endpoint-picker.ts";

export interface GatewayOptions {
  readonly picker: EndpointPicker;
  /** The interval between attempts to reach inactive members. 0 means five minutes, as in etcd. */
  readonly retryDelayMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_DELAY_DEFAULT_MS = 5 * 60 * 1000;
/** DIVERGES: etcd uses the system's connect timeout, which is two minutes for a machine that is down (ADR 0040). */
const DIAL_TIMEOUT_MS = 5000;
/** The same socket behavior as Go's net package. */
const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };

export class TcpGateway {
  readonly #picker: EndpointPicker;
  readonly #retryDelayMs: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #monitor: Timer | undefined;

  constructor(options: GatewayOptions) {
    this.#picker = options.picker;
    this.#retryDelayMs = options.retryDelayMs === 0 ? RETRY_DELAY_DEFAULT_MS : options.retryDelayMs;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) => {
      void this.#serve(socket);
    });
  }

  /** Starts listening and resolves to the port. Rejects with the system's error. */
  async listen(host: string, port: number): Promise<number> {
    this.#server.listen({ host: bindHost(host), port, ...LISTENING });
    await once(this.#server, "listening");
    const bound = this.#server.address();
    return typeof bound === "object" && bound !== null ? bound.port : port;
  }

  /** Logs that the gateway is ready, and starts redialing inactive members periodically. */
  monitor(): void {
    this.#logger.info("ready to proxy client requests", {
      endpoints: this.#picker.remotes.map(({ address }) => address),
    });
    this.#monitor = this.#clock.setRepeating(this.#retryDelayMs, () => {
      for (const remote of this.#picker.remotes) if (!remote.active) void this.#reactivate(remote);
    });
  }

  /** Closes the listener and all connections. */
  async close(): Promise<void> {
    this.#monitor?.cancel();
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
    await once(this.#server, "close");
  }

  async #serve(client: Socket): Promise<void> {
    this.#keep(client);
    const tried = new Set<Remote>();
    for (;;) {
      const remote = this.#picker.pick() ?? this.#picker.remotes.find((each) => !tried.has(each));
      if (remote === undefined) {
        client.destroy();
        return;
      }
      tried.add(remote);
      const dialled = await this.#dial(remote);
      if (dialled.socket !== undefined) {
        this.#activate(remote);
        this.#join(client, dialled.socket);
        return;
      }
      if (!remote.active) continue;
      remote.active = false;
      this.#logger.warn("deactivated endpoint", {
        address: remote.address,
        interval: goDurationTextMs(this.#retryDelayMs),
        error: dialled.error,
        "next-step": dialStep({ endpoint: remote.address, reason: dialled.error, usesTls: false }),
      });
    }
  }

  /** Pipes bytes in both directions. A half-close is forwarded, and an error on either socket closes both. */
  #join(client: Socket, member: Socket): void {
    this.#keep(member);
    if (client.destroyed) {
      member.destroy();
      return;
    }
    client.pipe(member);
    member.pipe(client);
    // After a clean close, the client's last bytes may still be buffered for the member, so flush them first.
    client.on("close", (hasFailed) => (hasFailed ? member.destroy() : member.destroySoon()));
    member.on("close", () => {
      // The member's last bytes may still be buffered for the client, so flush them first.
      if (!client.writableEnded) client.end();
      client.destroySoon();
    });
  }

  #keep(socket: Socket): void {
    enableTcpKeepalive(socket);
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket));
    // The "close" event follows, and its handlers clean up.
    socket.on("error", () => undefined);
  }

  async #reactivate(remote: Remote): Promise<void> {
    const dialled = await this.#dial(remote);
    const { address } = remote;
    if (dialled.socket === undefined) {
      this.#logger.warn("failed to activate endpoint (stay inactive for another interval)", {
        address,
        interval: goDurationTextMs(this.#retryDelayMs),
        error: dialled.error,
      });
      return;
    }
    dialled.socket.destroy();
    this.#activate(remote);
  }

  #activate(remote: Remote): void {
    if (remote.active) return;
    remote.active = true;
    this.#logger.info("activated", { address: remote.address });
  }

  #dial(
    remote: Remote,
  ): Promise<
    { readonly socket: Socket; readonly error?: never } | { readonly socket?: never; readonly error: string }
  > {
    return new Promise((resolve) => {
      const { target, port } = remote.record;
      const socket = withHostLookup((byName) =>
        connect({ host: dialHost(target), port, ...byName, ...SOCKET_OPTIONS }),
      );
      const timer = this.#clock.setTimer(DIAL_TIMEOUT_MS, () => socket.destroy(new Error("i/o timeout")));
      // This listener stays after connecting, because an error may occur before another listener is attached.
      socket.on("error", (error) => {
        timer.cancel();
        resolve({ error: dialErrorText(remote.address, error) });
      });
      socket.once("connect", () => {
        timer.cancel();
        resolve({ socket });
      });
    });
  }
}

/** Resolves localhost to IPv4 as Go does, with or without a trailing dot. */
function dialHost(target: string): string {
  return ipv4Localhost(target === "localhost." ? "localhost" : target);
}

/**
 * Parses a listen address in the format of {@link splitHostPort}. Returns undefined if the address or its port is
 * invalid.
 */
export function listenTarget(address: string): { readonly host: string; readonly port: number } | undefined {
  const parts = splitHostPort(address);
  if (!parts.ok || !/^\d*$/.test(parts.port) || Number(parts.port) > 65535) return undefined;
  return { host: ipv4Localhost(parts.host.replace(/\.$/, "")), port: Number(parts.port) };
}
