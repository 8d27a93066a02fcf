/**
 * Serves the activity page (`activity-pages.ts`), which reports what a member is doing, on the ports of a member that
 * is still starting. These ports are "reserved": bound, but not yet served by the member. All other connections wait or
 * fail, as described in `starting-ports.ts`.
 *
 * If the start has closed the client ports, they stay closed while a peer is running, so that clients, load balancers
 * and `etcdctl doctor` use that peer. If no peer is running, only this member can report what it is doing, so the
 * client ports reopen for the activity page only.
 */
import type { Socket } from "node:net";
import { idHex } from "../../base/bytes.ts";
import { isSecure } from "../../base/go/go-url.ts";
import type { Timer } from "../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { ACTIVITY_ALPN, ACTIVITY_PATH } from "../../base/member-activity.ts";
import { AccessControl } from "../../etcd/api/http/access-control.ts";
import type { ActivityBoard } from "../../etcd/member/activity-board.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { NONE } from "../../etcd/raft/types.ts";
import { httpError } from "../../wire/http/http-error.ts";
import type { HttpHandler } from "../../wire/http/http-exchange.ts";
import { Transport } from "../../wire/server/transport.ts";
import type { ServerTls } from "../../wire/tls/server-tls.ts";
import { ActivityPages, type Run } from "./activity-pages.ts";
import { closePorts, ListenError, type ReservedPorts, reservePorts } from "./listeners.ts";

const CHECK_MS = 250;
/**
 * After this long without a dial from a peer, no peer is assumed to run. Running members dial a missing peer every 100
 * ms.
 */
const QUIET_MS = 1500;
const CONNECTIONS_MAX = 256;
const TLS_HANDSHAKE = 0x16;

interface Parts {
  readonly board: ActivityBoard;
  readonly tls: ServerTls;
  /** Returns the ports that are currently reserved for the starting member. */
  readonly reserved: () => ReservedPorts | undefined;
}

export class ActivityPorts {
  readonly pages: ActivityPages;
  readonly #config: ServerConfig;
  readonly #platform: Platform;
  readonly #parts: Parts;
  /** The transport for each listener address, created on the first request. */
  readonly #transports = new Map<
    string,
    { readonly transport: Transport; readonly accept: (socket: Socket) => void }
  >();
  #timer: Timer | undefined;
  #opened: Promise<ReservedPorts | undefined> | undefined;
  #peerSeenMs = 0;

  constructor(config: ServerConfig, platform: Platform, parts: Parts) {
    this.pages = new ActivityPages(config, platform, parts);
    this.#config = config;
    this.#platform = platform;
    this.#parts = parts;
    this.#timer = this.#opened = undefined;
  }

  /** Serves the activity page on the reserved ports, and monitors the starting member until {@link stop} is called. */
  attach(ports: ReservedPorts): ReservedPorts {
    if (this.#timer === undefined) {
      this.notePeer();
      this.#timer = this.#platform.clock.setRepeating(CHECK_MS, () => this.#check());
    }
    for (const { host } of this.#config.listenPeerUrls) ports.get(host)?.server.on("connection", () => this.notePeer());
    return this.#divert(ports);
  }

  /** Records that a peer is running, as when it has dialed this member. */
  notePeer(): void {
    this.#peerSeenMs = this.#platform.clock.now();
  }

  /** Stops serving the page. Resolves when the client ports are free for the member's own listeners. */
  async stop(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { transport } of this.#transports.values()) transport.destroy();
    this.#transports.clear();
    await this.#closeClientPorts();
  }

  #divert(ports: ReservedPorts): ReservedPorts {
    for (const [address, port] of ports) port.divert(isActivityRequest, (socket) => this.#acceptorOf(address)(socket));
    return ports;
  }

  #acceptorOf(address: string): (socket: Socket) => void {
    if (this.#timer === undefined) return (socket) => socket.destroy();
    const known = this.#transports.get(address);
    if (known !== undefined) return known.accept;
    const [config, { tls }] = [this.#config, this.#parts];
    const access = new AccessControl(config, SILENT_LOGGER);
    const [forClients, forPeers] = [access.guard(this.pages.forClients), access.guardPages(this.pages.forPeers)];
    const groups = [
      { urls: config.listenPeerUrls, secured: tls.peer, page: forPeers },
      { urls: [...config.listenClientUrls, ...config.listenClientHttpUrls], secured: tls.client, page: forClients },
      // The page quotes settings, and a metrics port may be open to strangers.
      { urls: config.listenMetricsUrls, secured: tls.metrics, page: undefined },
    ];
    const { urls, secured, page } = groups.find((group) => group.urls.some(({ host }) => host === address))!;
    const sharing = urls.filter(({ host }) => host === address);
    const http: HttpHandler = (exchange) =>
      page !== undefined && exchange.path === ACTIVITY_PATH
        ? page(exchange)
        : httpError(exchange, 503, "this member does not serve yet");
    const transport = new Transport({ clock: this.#platform.clock, logger: SILENT_LOGGER, http });
    const accept = transport.acceptor(sharing.some(isSecure) ? secured : undefined, !sharing.every(isSecure));
    this.#transports.set(address, { transport, accept });
    return accept;
  }

  #check(): void {
    const { board, reserved } = this.#parts;
    const { listenPeerUrls, listenClientUrls, listenClientHttpUrls } = this.#config;
    const { run } = this.pages;
    const held = reserved();
    if (run !== undefined) board.setLeaderless(leaderlessReason(run));
    const hasWaitingPeer = listenPeerUrls.some(({ host }) => held?.get(host)?.hasWaiting === true);
    // The state "joining" also proves that a peer is running: the member has found a running cluster. That cluster does
    // not dial the member until it lists it.
    if (hasWaitingPeer || board.kind === "joining" || (run !== undefined && run.member.leader !== NONE))
      this.notePeer();
    const holdsClients = [...listenClientUrls, ...listenClientHttpUrls].some(({ host }) => held?.has(host) === true);
    if (holdsClients || this.#platform.clock.now() - this.#peerSeenMs < QUIET_MS) void this.#closeClientPorts();
    else this.#opened ??= this.#openClientPorts();
  }

  /**
   * Reopens the client ports. Resolves to undefined if another process has taken one of them; the member reports that
   * error when it needs the port.
   */
  async #openClientPorts(): Promise<ReservedPorts | undefined> {
    const onlyClients = { ...this.#config, listenPeerUrls: [], listenMetricsUrls: [] };
    try {
      const ports = await reservePorts(onlyClients, CONNECTIONS_MAX, this.#platform.logger);
      for (const port of ports.values()) port.limitWait(this.#platform.clock, 0);
      return this.#divert(ports);
    } catch (error) {
      if (error instanceof ListenError) return undefined;
      throw error;
    }
  }

  async #closeClientPorts(): Promise<void> {
    const opened = this.#opened;
    const ports = await opened;
    if (this.#opened !== opened) return;
    this.#opened = undefined;
    if (ports !== undefined) closePorts(ports);
  }
}

function isActivityRequest(first: Buffer): boolean {
  return first[0] === TLS_HANDSHAKE ? first.includes(ACTIVITY_ALPN) : first.indexOf(`GET ${ACTIVITY_PATH} `) === 0;
}

function leaderlessReason({ member, network }: Run): string | undefined {
  if (member.leader !== NONE) return undefined;
  const missing = member.state.cluster
    .votingMembers()
    .filter(({ id }) => id !== member.memberId && network.activeSinceMs(id) === undefined);
  const names = missing.map(({ id, name }) => name || idHex(id)).sort();
  return names.length === 0 ? "it has no leader" : `it has no leader, and no connection to ${names.join(", ")}`;
}
