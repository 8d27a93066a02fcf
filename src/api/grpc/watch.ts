/**
 * etcdserverpb.Watch: one bidirectional stream with many watches (etcd server/etcdserver/api/v3rpc/watch.go).
 *
 * The hub fills the queues of streams while entries are applied; {@link WatchService} empties them into the calls in
 * the next turn of the loop, as fast as each client reads, and drives catching up in slices of about a millisecond.
 * Both are bounded per turn. A few events leave in the turn that applied them.
 *
 * A client that half-closes keeps its watches: the stream ends when the client cancels it.
 */

import { Fifo } from "../../base/collections/fifo.ts";
import { type EtcdError, etcdError } from "../../base/errors/etcd-error.ts";
import { Slices } from "../../io/slices.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import type { CallGate } from "./call-gate.ts";
import { MessageRun } from "./message-run.ts";
import { type OpenStream, OpenStreams } from "./open-streams.ts";
import { WatchCall, type WatchCalls } from "./watch-call.ts";
import { WatchSendSeconds } from "./watch-send-seconds.ts";
import type { WatchServer } from "./watch-server.ts";

/** A stream of the hub that somebody inside of the member reads. */
export interface LocalStream extends OpenStream {
  /** Fails when its caller may no longer read the range. */
  recheckPermissions(): void;
}

/** Messages sent per turn of the loop; long ones count as several (see WatchCall.pump). About a millisecond. */
const MESSAGES_PER_TURN_MAX = 1000;
/** So many a call may send before it counts as backlogged, however many others are ready. */
const SHARE_MESSAGES_MIN = 100;
/** More would noticeably delay the replies of their turn. */
const FEW_EVENTS_MAX = 16;
/**
 * Of the slices of one turn, while watchers that are behind are outpaced. Their writers have had as long, or longer.
 */
const CATCH_UP_MS_MAX = 6;

export class WatchService implements WatchCalls {
  readonly sendSeconds: WatchSendSeconds = new WatchSendSeconds();
  /** Filled and emptied within one pump of a call. */
  readonly run: MessageRun = new MessageRun();
  readonly gate: CallGate;
  readonly server: WatchServer;
  readonly #calls: OpenStreams<WatchCall>;
  readonly #local: OpenStreams<LocalStream>;
  readonly #ready: Fifo<WatchCall>;
  /** Calls that had more to send than their share. Together they get half of a turn, and what the others leave. */
  readonly #backlogged: Fifo<WatchCall>;
  #flushScheduled: boolean;
  #catchUpScheduled: boolean;
  readonly #catchUpSlices: Slices;
  #headerField: Uint8Array;
  #headerRevision: number;
  #headerTerm: number;

  constructor(gate: CallGate, server: WatchServer) {
    this.gate = gate;
    this.server = server;
    this.#calls = new OpenStreams();
    this.#local = new OpenStreams();
    this.#ready = new Fifo();
    this.#backlogged = new Fifo();
    this.#flushScheduled = false;
    this.#catchUpScheduled = false;
    this.#catchUpSlices = new Slices(server.clock);
    this.#headerField = server.header.response(0);
    this.#headerRevision = 0;
    this.#headerTerm = server.header.raftTerm;
  }

  methods(): Map<string, GrpcMethod> {
    return new Map<string, GrpcMethod>([
      ["/etcdserverpb.Watch/Watch", { kind: "stream", clientStreams: true, open: (call) => this.open(call) }],
    ]);
  }

  open(call: ServerCall): void {
    const refusal = this.gate.admitStream(call);
    if (refusal === undefined) this.#calls.add(new WatchCall(this, call));
    else call.fail(refusal);
  }

  /** Ends every stream, and those that are opened later: the member stops. */
  close(error: EtcdError = etcdError("WatchCanceled")): void {
    this.#calls.close(error);
    this.#local.close(error);
  }

  /** A stream without a call is open, until {@link localEnded}. */
  localOpened(stream: LocalStream): void {
    this.#local.add(stream);
  }

  localEnded(stream: LocalStream): void {
    this.#local.delete(stream);
  }

  /**
   * For a server that takes rights away from running watches (etcd does not): asks {@link WatchServer.checkWatch} again
   * for each and cancels those that are refused. `authRevision` is that of now.
   */
  recheckPermissions(authRevision: number): void {
    for (const call of this.#calls) call.recheckPermissions(authRevision);
    for (const stream of this.#local) stream.recheckPermissions();
  }

  /** Sends what is queued. Runs by itself in the next turn; a server may call it right after a round of applying. */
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
   * After a round of applying: a few events leave in this turn, in the same write as the replies to their connection.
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
  }

  scheduleCatchUp(): void {
    if (this.#catchUpScheduled) return;
    this.#catchUpScheduled = true;
    this.#catchUpSlices.onNext(() => {
      this.#catchUpScheduled = false;
      const { hub, clock } = this.server;
      const endMs = clock.now() + CATCH_UP_MS_MAX;
      while (hub.catchUp() && hub.isOutpaced && clock.now() < endMs);
      if (hub.hasCatchUpWork) this.scheduleCatchUp();
    });
  }

  /** Field 1 of a response, made once per revision and term. */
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
