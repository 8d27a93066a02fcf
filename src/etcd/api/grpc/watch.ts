/**
 * The etcdserverpb.Watch service: each bidirectional stream carries many watches (etcd
 * server/etcdserver/api/v3rpc/watch.go).
 *
 * `WatchHub` (watch-hub.ts) queues events for each stream while entries are applied. {@link WatchService} sends them in
 * the next turn, as fast as each client reads. It also catches up unsynced watchers, in slices of about a millisecond.
 * Both kinds of work are bounded per turn. If only a few events are queued, they are sent in the turn that applied
 * them.
 *
 * A client that half-closes the stream keeps its watches until it cancels the stream.
 */

import { Fifo } from "../../../base/collections/fifo.ts";
import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { Slices } from "../../../base/io/slices.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { earlyResumption, type MovableClient } from "../../../wire/server/movable-calls.ts";
import type { CallGate } from "./call-gate.ts";
import { MessageRun } from "./message-run.ts";
import { type OpenStream, OpenStreams } from "./open-streams.ts";
import { WatchCall, type WatchCalls } from "./watch-call.ts";
import { WatchSendSeconds } from "./watch-send-seconds.ts";
import type { WatchServer } from "./watch-server.ts";

/** A `WatchHub` stream that is read in-process, by the lock and election services. */
export interface LocalStream extends OpenStream {
  /** Fails the stream if its caller may no longer read the range. */
  recheckPermissions(): void;
}

/**
 * The send budget: how many messages all calls together may send per turn, about a millisecond of work. A large message
 * counts as several (see WatchCall.pump).
 */
const MESSAGES_PER_TURN_MAX = 1000;
/**
 * The minimum share of the send budget that a call gets, however many other calls are ready. A call that has more to
 * send than its share counts as backlogged.
 */
const SHARE_MESSAGES_MIN = 100;
/** The most events that are sent right after applying. More would noticeably delay the responses to the writes. */
const FEW_EVENTS_MAX = 16;
/**
 * The time limit for catching up unsynced watchers in one turn, while writes add events faster than those watchers
 * catch up. In that case the writes themselves have taken at least this long.
 */
const CATCH_UP_MS_MAX = 6;
/** Watchers share their scans of the history. This much of that time is divided among their calls at once. */
const CATCH_UP_METERED_MS = 20;

export class WatchService implements WatchCalls {
  readonly sendSeconds: WatchSendSeconds = new WatchSendSeconds();
  /** The batch buffer that all calls share. It is filled and sent within one `WatchCall.pump()`. */
  readonly run: MessageRun = new MessageRun();
  readonly gate: CallGate;
  readonly server: WatchServer;
  readonly #calls = new OpenStreams<WatchCall>();
  readonly #local = new OpenStreams<LocalStream>();
  readonly #ready = new Fifo<WatchCall>();
  /**
   * Calls that had more to send than their budget allowed. Together they get half of each turn's budget, plus whatever
   * the other calls leave unused.
   */
  readonly #backlogged = new Fifo<WatchCall>();
  readonly #lagging = new Set<WatchCall>();
  #unmeteredMs = 0;
  #flushScheduled = false;
  #catchUpScheduled = false;
  readonly #catchUpSlices: Slices;
  #headerField: Uint8Array;
  #headerRevision = 0;
  #headerTerm: number;

  constructor(gate: CallGate, server: WatchServer) {
    this.gate = gate;
    this.server = server;
    this.#catchUpSlices = new Slices(server.clock);
    this.#headerField = server.header.response(0);
    this.#headerTerm = server.header.raftTerm;
  }

  methods(): Map<string, GrpcMethod> {
    return new Map<string, GrpcMethod>([
      ["/etcdserverpb.Watch/Watch", { kind: "stream", clientStreams: true, open: (call) => this.open(call) }],
    ]);
  }

  get calls(): Iterable<WatchCall> {
    return this.#calls;
  }

  open(call: ServerCall): void {
    const refusal = this.gate.admitStream(call);
    if (refusal === undefined) this.#calls.add(new WatchCall(this, call));
    else call.fail(refusal);
  }

  /** Fails all current and future streams. Called when the member stops. */
  close(error: EtcdError = etcdError("WatchCanceled")): void {
    this.#calls.close(error);
    this.#local.close(error);
  }

  /** Ends those streams of these connections that their clients resume without the application noticing. */
  move(connections: ReadonlyMap<ServerCall["connection"], MovableClient>, error: EtcdError): void {
    for (const call of this.#calls) {
      const client = connections.get(call.connection);
      const early = client && earlyResumption(client, call.metadata("client-api-version"));
      if (early !== undefined) call.move(error, early);
    }
  }

  /** Registers an in-process stream, until {@link localEnded} is called. */
  localOpened(stream: LocalStream): void {
    this.#local.add(stream);
  }

  localEnded(stream: LocalStream): void {
    this.#local.delete(stream);
  }

  /**
   * Runs {@link WatchServer.checkWatch} again for every active watch, and cancels those that are no longer permitted.
   * etcd does not do this. `authRevision` is the current auth revision.
   */
  recheckPermissions(authRevision: number): void {
    for (const call of this.#calls) call.recheckPermissions(authRevision);
    for (const stream of this.#local) stream.recheckPermissions();
  }

  /**
   * Sends queued responses. It is scheduled automatically for the next turn, but a server may also call it right after
   * applying entries.
   */
  flush(): void {
    let budget = MESSAGES_PER_TURN_MAX;
    const reserved = this.#backlogged.length > 0 ? budget / 2 : 0;
    for (let left = this.#ready.length; left > 0 && budget > reserved; left--)
      budget -= this.#ready.shift()!.pump(Math.max(SHARE_MESSAGES_MIN, (budget - reserved) / left));
    budget = Math.max(budget, reserved);
    for (let left = this.#backlogged.length; left > 0 && budget > 0; left--)
      budget -= this.#backlogged.shift()!.pump(budget);
    if (this.#ready.length + this.#backlogged.length > 0) this.#scheduleFlush();
  }

  /**
   * Called after applying entries. If only a few events are queued, sends them immediately, so that they share a socket
   * write with the other responses on their connection.
   */
  flushFew(): void {
    const { pendingEvents } = this.server.hub;
    if (pendingEvents > 0 && pendingEvents <= FEW_EVENTS_MAX) this.flush();
  }

  callReady(call: WatchCall, isBacklogged: boolean): void {
    (isBacklogged ? this.#backlogged : this.#ready).push(call);
    this.#scheduleFlush();
  }

  callEnded(call: WatchCall): void {
    this.#calls.delete(call);
    this.#lagging.delete(call);
  }

  callLags(call: WatchCall): void {
    this.#lagging.add(call);
  }

  scheduleCatchUp(): void {
    if (this.#catchUpScheduled) return;
    this.#catchUpScheduled = true;
    this.#catchUpSlices.onNext(() => {
      this.#catchUpScheduled = false;
      const { hub, clock } = this.server;
      const startMs = clock.now();
      const endMs = startMs + CATCH_UP_MS_MAX;
      while (hub.catchUp() && hub.isOutpaced && clock.now() < endMs);
      this.#unmeteredMs += clock.now() - startMs;
      if (!hub.hasCatchUpWork || this.#unmeteredMs >= CATCH_UP_METERED_MS) this.#meterCatchUp();
      if (hub.hasCatchUpWork) this.scheduleCatchUp();
    });
  }

  #meterCatchUp(): void {
    const shareMs = this.#unmeteredMs / this.#lagging.size;
    this.#unmeteredMs = 0;
    for (const call of this.#lagging) {
      call.meter?.worked(shareMs);
      if (call.isCurrent || !this.server.hub.hasCatchUpWork) this.#lagging.delete(call);
    }
  }

  /** Returns the encoded header field (field 1) of a watch response, cached per revision and term. */
  headerField(revision: number): Uint8Array {
    const { header } = this.server;
    if (revision !== this.#headerRevision || header.raftTerm !== this.#headerTerm) {
      this.#headerField = header.response(revision);
      this.#headerRevision = revision;
      this.#headerTerm = header.raftTerm;
    }
    return this.#headerField;
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    this.server.clock.nextTurn(() => {
      this.#flushScheduled = false;
      this.flush();
    });
  }
}
