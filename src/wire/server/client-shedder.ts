/**
 * Sends clients to other members while this one cannot keep up (ADR 0069). For each connection:
 *
 * ```
 * calls are refused before they begin --+-- they come back --> served as usual; tested again later
 * (refusal-probe.ts)                    +-- they are gone  --> GOAWAY, the redial is held (held-dials.ts), streams end
 * ```
 *
 * No request is refused twice, because grpc-go repeats a call only once.
 */
import type { Socket } from "node:net";
import { crc32 } from "node:zlib";
import { equalBytes } from "../../base/bytes.ts";
import { RETRY_WRITE_MESSAGE } from "../../base/errors/damage-refusal.ts";
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { type Clock, queueMicrotask, type Timer } from "../../base/io/clock.ts";
import { Http2ErrorCode } from "../http2/format/frame.ts";
import type { Http2Settings } from "../http2/format/settings.ts";
import type { Http2Stream, StreamCarrier } from "../http2/http2-stream.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import { HeldDials } from "./held-dials.ts";
import {
  isEtcdClient,
  isKeepAlive,
  isRefusable,
  isRepeatedRead,
  isWatch,
  type MovableClient,
  movableClient,
  recovers,
  resumesHere,
} from "./movable-calls.ts";
import { PING_PAUSE_MS, type Refusal, RefusalProbe } from "./refusal-probe.ts";
import type { RequestHead } from "./request-head.ts";

const PING: Uint8Array = Uint8Array.of(1, 4, 1, 4, 2, 1, 3, 5);
/** How long a client whose calls came back is served before it is tested again. It doubles with each test. */
const STAY_MS = 10_000;
/** How long a refused request is recognized, once its retry is no longer awaited. */
const REMEMBER_MS = 10_000;
const REMEMBERED_MAX = 20_000;
const SWEEP_MS = 1000;
/** How often streams are ended without a verdict. A round-robin client may come back once; a pinned one always does. */
const BLIND_MOVES_MAX = 2;

/** The status of a stream that is moved. Clients resume a stream after Unavailable. */
export function movedError(): EtcdError {
  return textError(GrpcCode.Unavailable, "etcdserver: this member cannot keep up; resume the stream at another member");
}

/** What the shedder needs of a connection. */
export interface SheddableConnection extends StreamCarrier {
  readonly info: ConnectionInfo;
  readonly socket: Socket;
  readonly peer: Http2Settings;
  readonly streams: { readonly size: number };
  readonly ended: boolean;
  grpcCalls(): SheddableCall[];
  sendPing(opaque: Uint8Array): void;
  /** Sends GOAWAY, and closes the connection when its calls have finished. */
  drain(): void;
}

/** What the shedder needs of a gRPC call. */
export interface SheddableCall extends Http2Stream {
  readonly server: SheddableConnection;
  readonly head: RequestHead;
  readonly method: string;
  readonly finished: boolean;
  readonly hasResponded: boolean;
  /** Invokes the handler of a unary call that was held back. */
  begin(request: Uint8Array): void;
  fail(error: EtcdError): void;
  /** Fails the call, and notifies its handler. */
  interrupt(code: GrpcCode, message: string): void;
}

interface Client {
  readonly kind: MovableClient;
  readonly connection: SheddableConnection;
  probe: RefusalProbe;
  /** "due" during the pause before a PING, and "sent" until its acknowledgement. */
  ping: "none" | "due" | "sent";
  pingSentMs: number;
  /** How often it was found to stay. */
  stays: number;
  servedUntilMs: number;
  blindMoves: number;
  /** The stream ID of the newest watch stream at the last blind move. */
  blindWatchId: number;
  hasLeft: boolean;
  /** Calls that came back while the member hurries. They have not begun, and wait for the verdict. */
  readonly parked: { readonly call: SheddableCall; readonly request: Uint8Array }[];
}

interface ShedderParts {
  /** Must end with {@link movedError} those watch streams of these connections that would resume unnoticed. */
  readonly moveWatches: (connections: ReadonlyMap<ConnectionInfo, MovableClient>) => void;
  /** Returns the shortest TTL of any lease, or Infinity. */
  readonly shortestTtlSeconds: () => number;
}

export class ClientShedder {
  /** True while clients are sent away. It is all that a call checks on a healthy member. */
  isOn = false;
  /** True while the member sets its other work aside for the tests, so that a second round trip is quick. */
  isHurried = false;
  /** The calls that were refused before they began. */
  refusedCalls = 0;
  /** The connections of the transport that serves gRPC. */
  connections: Iterable<SheddableConnection> = [];
  readonly #clock: Clock;
  readonly #moveWatches: ShedderParts["moveWatches"];
  readonly #dials: HeldDials;
  readonly #clients = new Map<SheddableConnection, Client>();
  /** Each connection's `stays`, which outlasts a period of shedding. */
  readonly #stays = new WeakMap<SheddableConnection, number>();
  /** By method and checksum, for all connections: a client may have two endpoints that lead to this member. */
  readonly #refused = new Map<string, { readonly refusal: Refusal; readonly client: Client; untilMs: number }>();
  /** The connections whose watches are moved at the end of this turn. */
  #moving = new Map<ConnectionInfo, MovableClient>();
  #sweeper: Timer | undefined;
  #isClosed = false;

  constructor(clock: Clock, { moveWatches, shortestTtlSeconds }: ShedderParts) {
    this.#clock = clock;
    this.#moveWatches = moveWatches;
    this.#dials = new HeldDials(clock, shortestTtlSeconds);
  }

  start(): void {
    if (this.#isClosed) return;
    this.isOn = true;
    this.#sweeper ??= this.#clock.setRepeating(SWEEP_MS, () => this.#sweep());
  }

  stop(): void {
    this.isOn = false;
    this.hurry(false);
    this.#sweeper?.cancel();
    this.#sweeper = undefined;
    this.#refused.clear();
    this.readmit();
  }

  /** Hurrying delays the clients that stay, so it is not done while one of those is connected. */
  hurry(isWanted: boolean): void {
    const isHurried = isWanted && ![...this.connections].some((connection) => this.#stays.has(connection));
    if (this.isHurried && !isHurried) for (const client of this.#clients.values()) serveParked(client);
    this.isHurried = isHurried;
  }

  /** Stops for good, so that the transport does not wait for held connections when it closes. */
  close(): void {
    this.#isClosed = true;
    this.stop();
  }

  /** Forgets all verdicts and serves the held connections. Called when a member that they moved to has failed. */
  readmit(): void {
    for (const client of this.#clients.values()) serveParked(client);
    this.#clients.clear();
    this.#dials.releaseAll();
  }

  /** True while it is open whether some Go client has another endpoint. */
  get awaitsRetries(): boolean {
    for (const { kind, hasLeft, probe, connection } of this.#clients.values())
      if (kind === "go" && !hasLeft && !connection.ended && probe.needsPing) return true;
    return false;
  }

  /** Takes a socket that has sent the HTTP/2 preface. Calls `serve` with all its bytes, at once or after a hold. */
  admit(socket: Socket, first: Uint8Array, serve: (bytes: Uint8Array) => void): void {
    this.#dials.admit(socket, socket.remoteAddress ?? "", first, serve);
  }

  /** Called with a complete unary request, before its handler. Returns true if the call must not begin now. */
  refuses(call: SheddableCall, request: Uint8Array): boolean {
    const client = this.#clientOf(call);
    if (client === undefined) return false;
    // A checksum that collides makes a call look like a retry, which errs on the side of serving it.
    const key = `${call.method} ${request.length} ${crc32(request)}`;
    const earlier = this.#refused.get(key);
    if (earlier !== undefined) {
      earlier.refusal.hasReturned = true;
      if (earlier.client.probe.verdict === "stays") this.#keep(earlier.client);
      return this.#parks(client, { call, request });
    }
    const nowMs = this.#clock.now();
    if (nowMs < client.servedUntilMs || this.#refused.size >= REMEMBERED_MAX) return false;
    const refusal = isRefusable(call.head, request) ? client.probe.refuse(call.id, this.isHurried) : undefined;
    if (refusal === undefined) return false;
    this.#refused.set(key, { refusal, client, untilMs: nowMs + REMEMBER_MS });
    this.refusedCalls++;
    call.server.resetStream(call, Http2ErrorCode.RefusedStream);
    if (client.ping !== "none") return true;
    // Wait until the whole read is processed, so that the first PING counts for all its calls.
    client.ping = "due";
    queueMicrotask(() => this.#ping(client));
    return true;
  }

  /** A starved member may never finish a write that it begins. While it hurries it applies nothing anyway. */
  #parks(client: Client, { call, request }: Client["parked"][number]): boolean {
    if (!this.isHurried || client.kind !== "go" || !isEtcdClient(call.head)) return false;
    if (client.hasLeft) call.fail(retryElsewhere());
    else if (client.probe.needsPing) client.parked.push({ call, request: request.slice() });
    else return false;
    return true;
  }

  #clientOf({ server: connection, head }: SheddableCall): Client | undefined {
    let client = this.#clients.get(connection);
    if (client !== undefined) return client;
    const kind = movableClient(connection.peer, head);
    if (kind === undefined) return undefined;
    const probe = new RefusalProbe();
    client = {
      kind,
      connection,
      probe,
      ping: "none",
      pingSentMs: 0,
      stays: this.#stays.get(connection) ?? 0,
      servedUntilMs: 0,
      blindMoves: 0,
      blindWatchId: 0,
      hasLeft: false,
      parked: [],
    };
    this.#clients.set(connection, client);
    return client;
  }

  #keep(client: Client): void {
    serveParked(client);
    client.probe = new RefusalProbe();
    client.servedUntilMs = this.#clock.now() + STAY_MS * 2 ** client.stays++;
    this.#stays.set(client.connection, client.stays);
  }

  /** A call was rejected before its request was seen. It may have been a retry, which must not count as gone. */
  onUnseenCall(connection: SheddableConnection): void {
    const client = this.#clients.get(connection);
    if (client?.probe.needsPing === true) this.#keep(client);
  }

  #ping(client: Client): void {
    const isWanted = this.#clients.get(client.connection) === client && !client.connection.ended && !client.hasLeft;
    client.ping = isWanted && client.probe.needsPing ? "sent" : "none";
    if (client.ping === "none") return;
    client.probe.onPingSent();
    client.pingSentMs = this.#clock.now();
    client.connection.sendPing(PING);
  }

  /** The client has reset a stream that was already closed here. */
  onLateReset(connection: SheddableConnection, streamId: number): void {
    this.#clients.get(connection)?.probe.onCancelled(streamId);
  }

  onPingAck(connection: SheddableConnection, opaque: Uint8Array): void {
    const client = this.#clients.get(connection);
    if (client?.ping !== "sent" || !equalBytes(opaque, PING)) return;
    client.probe.onPingAck(!mayHideRetry(connection));
    const { verdict } = client.probe;
    if (verdict === "stays") this.#keep(client);
    else if (verdict === "leaves") this.#sendAway(client);
    client.ping = "due";
    // A starved member reads the acknowledgement long after it arrived, and a timer would cost it another turn.
    const hasPaused = this.isHurried && this.#clock.now() - client.pingSentMs >= 2 * PING_PAUSE_MS;
    if (hasPaused) queueMicrotask(() => this.#ping(client));
    else this.#clock.setTimer(PING_PAUSE_MS, () => this.#ping(client));
  }

  #sendAway(client: Client): void {
    const { connection, kind } = client;
    // Our clients avoid a connection that refused a call, and keep it for calls to this very member, such as Status.
    if (kind === "own") {
      client.probe = new RefusalProbe();
      this.#moveBlindly(client);
      return;
    }
    client.hasLeft = true;
    this.#dials.expect(connection.socket.remoteAddress ?? "");
    connection.drain();
    for (const { call } of client.parked.splice(0)) call.fail(retryElsewhere());
    this.#moveCalls(client);
  }

  /** Ends the calls that a client with other endpoints repeats there. Writes that have begun stay. */
  #moveCalls(client: Client): void {
    const { connection, kind } = client;
    for (const call of connection.grpcCalls()) {
      if (isWatch(call.head)) this.#moveWatchesOf(client);
      else if (isKeepAlive(call.head) && recovers(kind, call.head))
        call.interrupt(GrpcCode.Unavailable, movedError().message);
      else if (isRepeatedRead(kind, call.head) && !call.hasResponded)
        connection.resetStream(call, Http2ErrorCode.RefusedStream);
    }
  }

  /** Moves the streams of a client that may reopen them here. */
  #moveBlindly(client: Client): void {
    if (client.probe.hasAnyReturned) return;
    const calls = client.connection.grpcCalls();
    const watchId = calls.reduce((newest, { id, head }) => (isWatch(head) ? Math.max(newest, id) : newest), 0);
    // Streams that could not move unnoticed have not come back, so another attempt does not count.
    if (watchId > 0 && watchId <= client.blindWatchId) this.#moveWatchesOf(client);
    if (client.blindMoves >= BLIND_MOVES_MAX) return;
    const heads = calls.map(({ head }) => head);
    const watches = heads.filter(isWatch);
    // A Go client waits half a second before it renews its leases again, so its keep-alives move only with a verdict.
    if (client.kind === "own" && heads.length > 0) this.#moveCalls(client);
    else if (watches.length > 0 && watches.every(resumesHere)) this.#moveWatchesOf(client);
    else return;
    if (watchId === 0 || watchId > client.blindWatchId) client.blindMoves++;
    client.blindWatchId = Math.max(client.blindWatchId, watchId);
  }

  #moveWatchesOf({ connection, kind }: Client): void {
    if (this.#moving.size === 0) {
      this.#clock.nextTurn(() => {
        const moving = this.#moving;
        this.#moving = new Map();
        this.#moveWatches(moving);
      });
    }
    this.#moving.set(connection.info, kind);
  }

  /** Moves the streams of clients that make no calls to judge them by, and forgets what is over. */
  #sweep(): void {
    const nowMs = this.#clock.now();
    for (const [key, entry] of this.#refused) {
      const { refusal, client } = entry;
      const isAwaited = !refusal.hasReturned && client.ping !== "none" && !client.connection.ended;
      if (nowMs >= entry.untilMs && !isAwaited) this.#refused.delete(key);
    }
    for (const connection of this.#clients.keys()) if (connection.ended) this.#clients.delete(connection);
    for (const connection of this.connections) {
      const [call] = connection.grpcCalls();
      const client = call === undefined ? undefined : this.#clientOf(call);
      if (client?.hasLeft === true) this.#moveCalls(client);
      else if (client !== undefined && (client.kind === "own" ? nowMs >= client.servedUntilMs : client.stays === 0))
        this.#moveBlindly(client);
    }
  }
}

/** grpc-go has used up its one retry, but after this error etcd's client makes its own, even of a write. */
function retryElsewhere(): EtcdError {
  return textError(GrpcCode.Unavailable, RETRY_WRITE_MESSAGE);
}

function serveParked({ parked }: Client): void {
  for (const { call, request } of parked.splice(0)) if (!call.finished) call.begin(request);
}

/** True if a retry may wait in the client for a free stream, or may have arrived only in part. */
function mayHideRetry(connection: SheddableConnection): boolean {
  if (2 * connection.streams.size >= connection.limits.concurrentStreamsMax) return true;
  return connection.grpcCalls().some((call) => call.head.route?.kind === "unary" && !call.remoteEnded);
}
