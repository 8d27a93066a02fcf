/**
 * The gateway: every connection that comes in goes to one member, byte for byte (etcd server/proxy/tcpproxy). A member
 * that cannot be reached is left out, and asked again after each interval; the connection tries the others. With none
 * left it tries those as well: members that are restarted one by one are back before the interval has passed. Then it
 * is closed.
 *
 *   const gateway = new TcpGateway({ picker, retryDelayMs: 60_000, clock, logger });
 *   await gateway.listen("127.0.0.1", 23790);
 */

import { once } from "node:events";
import { connect, createServer, type Server, type Socket } from "node:net";
import { ipv4Localhost, splitHostPort } from "../../base/go/go-address.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import type { Clock, Timer } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import { dialStep } from "../../net/transport/client/connection-advice.ts";
import { bindHost, LISTENING } from "../../net/transport/socket/bind-host.ts";
import { withHostLookup } from "../../net/transport/socket/host-lookup.ts";
import { probeWhenSilent } from "../../net/transport/socket/tcp-keepalive.ts";
import { dialErrorText } from "../dial-error-text.ts";
import type { EndpointPicker, Remote } from "./endpoint-picker.ts";

export interface GatewayOptions {
  readonly picker: EndpointPicker;
  /** Between two attempts to reach members that did not answer; 0: five minutes, as in etcd. */
  readonly retryDelayMs: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_DELAY_DEFAULT_MS = 5 * 60 * 1000;
/** DIVERGES: etcd waits as long as the system does, two minutes where a machine is gone (ADR 0040). */
const DIAL_TIMEOUT_MS = 5000;
/** As Go's net package sets up connections. */
const SOCKET_OPTIONS = { noDelay: true, allowHalfOpen: true };

export class TcpGateway {
  readonly #picker: EndpointPicker;
  readonly #retryDelayMs: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #server: Server;
  readonly #sockets: Set<Socket>;
  #monitor: Timer | undefined;

  constructor(options: GatewayOptions) {
    this.#picker = options.picker;
    this.#retryDelayMs = options.retryDelayMs === 0 ? RETRY_DELAY_DEFAULT_MS : options.retryDelayMs;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#sockets = new Set();
    this.#monitor = undefined;
    this.#server = createServer({ ...SOCKET_OPTIONS, pauseOnConnect: true }, (socket) => {
      void this.#serve(socket);
    });
  }

  /** Resolves to the port once connections are taken. Rejects with the system's error. */
  async listen(host: string, port: number): Promise<number> {
    this.#server.listen({ host: bindHost(host), port, ...LISTENING });
    await once(this.#server, "listening");
    const bound = this.#server.address();
    return typeof bound === "object" && bound !== null ? bound.port : port;
  }

  /** Says that it is ready and begins to look after members that do not answer. */
  monitor(): void {
    this.#logger.info("ready to proxy client requests", {
      endpoints: this.#picker.remotes.map(({ address }) => address),
    });
    this.#monitor = this.#clock.setRepeating(this.#retryDelayMs, () => {
      for (const remote of this.#picker.remotes) if (!remote.active) void this.#reactivate(remote);
    });
  }

  /** Ends the listener and every connection. */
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

  /** Bytes both ways; each side's end is passed on, a failure of one ends both. */
  #join(client: Socket, member: Socket): void {
    this.#keep(member);
    if (client.destroyed) {
      member.destroy();
      return;
    }
    client.pipe(member);
    member.pipe(client);
    // Without a failure both directions have ended, and what the client sent last may still be on its way to the
    // member.
    client.on("close", (hasFailed) => (hasFailed ? member.destroy() : member.destroySoon()));
    member.on("close", () => {
      // What the member sent last may still be on its way to the client.
      if (!client.writableEnded) client.end();
      client.destroySoon();
    });
  }

  #keep(socket: Socket): void {
    probeWhenSilent(socket);
    this.#sockets.add(socket);
    socket.on("close", () => this.#sockets.delete(socket));
    // "close" follows and does the work.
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
      // Stays when it is connected: the next failure may come before anybody else listens.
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

/** As Go resolves them: localhost is IPv4, also as a full name. */
function dialHost(target: string): string {
  return ipv4Localhost(target === "localhost." ? "localhost" : target);
}

/** Host and port to listen on, of a text that {@link splitHostPort} takes; undefined when the port is no number. */
export function listenTarget(address: string): { readonly host: string; readonly port: number } | undefined {
  const parts = splitHostPort(address);
  if (!parts.ok || !/^\d*$/.test(parts.port) || Number(parts.port) > 65535) return undefined;
  return { host: ipv4Localhost(parts.host.replace(/\.$/, "")), port: Number(parts.port) };
}
