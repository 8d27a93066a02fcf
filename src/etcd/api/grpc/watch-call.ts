/**
 * One client's Watch stream: handles its requests, and sends responses as fast as the client reads them.
 *
 * The service (watch.ts) lets its calls send in turn. The *send budget* is how many messages a call may send in one
 * turn. Memory that is *charged* to the call counts against the clients' memory budget (client-memory.ts).
 */
import { endOfRange, latin1 } from "../../../base/bytes.ts";
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { NO_MEMORY } from "../../../base/errors/memory-refusal.ts";
import type { Timer } from "../../../base/io/clock.ts";
import { FilterType, type WatchCreateRequest, WatchRequest } from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import { earlyResumption } from "../../../wire/server/movable-calls.ts";
import type { Charge } from "../../../wire/socket/charge.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import { needsFragments, responseMessages, responseSize } from "../../state/watch/response-bytes.ts";
import type { EarlyResumption } from "../../state/watch/resume-point.ts";
import type { WatchHub } from "../../state/watch/watch-hub.ts";
import type { WatchResponse } from "../../state/watch/watch-response.ts";
import type { Watcher, WatchSignals, WatchStream } from "../../state/watch/watcher.ts";
import { type CallGate, logInAgain } from "./call-gate.ts";
import { watchSpan } from "./call-spans.ts";
import { malformedMessage } from "./malformed-message.ts";
import { MessageBacklog } from "./message-backlog.ts";
import { type MessageRun, RUN_MESSAGE_BYTES_MAX } from "./message-run.ts";
import { decoded } from "./received-message.ts";
import { CHUNKS_PER_CALL, sendChunks } from "./send-chunks.ts";
import { refusalText, WatchCaller } from "./watch-caller.ts";
import { SentCounts, type WatchSendSeconds } from "./watch-send-seconds.ts";
import type { WatchServer } from "./watch-server.ts";

/** In the send budget, this many bytes cost as much as one more message. */
const COST_BYTES = 2048;
/** The maximum number of requests from `#backlog` that are handled per turn. */
const REQUESTS_PER_TURN = 256;
/** The delay before retrying to create a watch that did not fit in the client memory budget. */
const MEMORY_RETRY_MS = 250;
const KNOWN_FILTERS: readonly FilterType[] = [FilterType.NOPUT, FilterType.NODELETE];

/** The state that all Watch calls of a server share, and the scheduler that lets each of them send. */
export interface WatchCalls {
  readonly server: WatchServer;
  readonly gate: CallGate;
  readonly run: MessageRun;
  readonly sendSeconds: WatchSendSeconds;
  /** Returns the encoded header field (field 1) of a watch response. */
  headerField(revision: number): Uint8Array;
  /**
   * Schedules a call that has responses and can send them. `isBacklogged` is true if it just used up its send budget.
   */
  callReady(call: WatchCall, isBacklogged: boolean): void;
  callEnded(call: WatchCall): void;
  scheduleCatchUp(): void;
  /** Notes that a call has watchers that must read the history. */
  callLags(call: WatchCall): void;
}

export class WatchCall implements WatchSignals {
  readonly #service: WatchCalls;
  readonly #call: ServerCall;
  readonly #charge: Charge;
  readonly #hub: WatchHub;
  readonly #stream: WatchStream;
  readonly #caller: WatchCaller;
  /** The remaining messages of a large response. They are sent one by one, as the send budget allows. */
  #unsent: Uint8Array[][] = [];
  /** A response that was dequeued but not sent, because the call's send buffer was full. */
  #held: WatchResponse | undefined;
  /** A marker in the response queue at the point where the stream fails with `error`. Nothing after it is sent. */
  #interruption: { readonly marker: WatchResponse; readonly error: EtcdError } | undefined;
  /** Like `#interruption`, but the stream goes on if its client would notice that it has resumed. */
  #move: { readonly marker: WatchResponse; readonly error: EtcdError; readonly early: EarlyResumption } | undefined;
  /** True while this call is in the service's queue of ready calls. */
  #listed = false;
  #receivingPaused = false;
  #ended = false;
  #progressTimer: Timer | undefined;
  /**
   * Requests that arrived while an earlier request waits for token verification or for memory. Undefined if there are
   * none.
   */
  #backlog: MessageBacklog | undefined;
  #isVerifying = false;
  /** The retry timer of a create request that waits for memory. Later requests wait in the backlog. */
  #memoryWait: Timer | undefined;
  /** The size of the buffer that holds the latest request. The buffer is retained while the caller is verified. */
  #requestBytes = 0;
  /** The spans of active watches by watch ID, if the call is traced. */
  #spans: Map<number, Span> | undefined;

  constructor(service: WatchCalls, call: ServerCall) {
    this.#service = service;
    this.#call = call;
    this.#charge = call.charge;
    this.#hub = service.server.hub;
    this.#stream = this.#hub.openStream(this);
    this.#caller = new WatchCaller(service, call, this.#stream);
    setCallbacks(call, {
      onMessage: (message) => this.#receive(message),
      onCancel: () => this.#end(),
      onDrain: () => {
        this.#stream.blocked = false;
        this.#list();
      },
    });
  }

  streamReady(): void {
    this.#list();
  }

  catchUpReady(): void {
    this.#service.scheduleCatchUp();
  }

  /**
   * True if sending must wait for the send buffer to drain. Sending never pauses between the messages of one response,
   * because the unsent rest would escape all memory limits. The response has left the stream's bounded queue, can be as
   * large as a whole revision, and is charged only once it is in the send buffer (ADR 0053).
   */
  get #awaitsDrain(): boolean {
    return this.#stream.blocked && this.#unsent.length === 0;
  }

  #list(isBacklogged = false): void {
    if (this.#listed || this.#awaitsDrain || this.#ended) return;
    this.#listed = true;
    this.#service.callReady(this, isBacklogged);
  }

  /**
   * Sends responses until the queue is empty, the send buffer is full or the budget is used up. Returns the cost: the
   * number of messages, plus one for every {@link COST_BYTES} bytes.
   */
  pump(budget: number): number {
    this.#listed = false;
    if (this.#ended) return 0;
    const { clock } = this.#service.server;
    const { run } = this.#service;
    const startMs = clock.now();
    const sent = new SentCounts();
    run.begin(this.#call);
    while (!this.#awaitsDrain && !this.#ended) {
      if (sent.cost >= budget) {
        this.#list(true);
        break;
      }
      if (this.#unsent.length > 0) {
        this.#sendParts(this.#unsent.shift()!, sent);
        continue;
      }
      const response = this.#held ?? this.#hub.take(this.#stream);
      if (response === undefined) break;
      this.#held = undefined;
      if (response === this.#move?.marker) {
        const { early, error } = this.#move;
        this.#move = undefined;
        if (!this.#hub.resumesUnnoticed(this.#stream, early)) continue;
        this.#interruption = { marker: response, error };
      }
      if (response === this.#interruption?.marker) {
        this.#sendRun(run);
        this.fail(this.#interruption.error);
        break;
      }
      const headerField = this.#service.headerField(response.headerRevision);
      const bytes = responseSize(response, headerField);
      const { fragmentBytesMax } = this.#service.server;
      if (bytes > RUN_MESSAGE_BYTES_MAX || needsFragments(response, bytes, fragmentBytesMax)) {
        this.#sendRun(run);
        this.#unsent = responseMessages(response, headerField, fragmentBytesMax);
        sent.count(response);
        continue;
      }
      if (!run.fits(bytes)) {
        this.#sendRun(run);
        if (this.#stream.blocked || this.#ended) {
          this.#held = response;
          break;
        }
      }
      run.append(response, headerField, bytes);
      sent.count(response);
      sent.cost += 1 + bytes / COST_BYTES;
    }
    this.#sendRun(run);
    // Sending may have revealed that the client has disconnected.
    if (this.#ended) {
      this.#forget();
      return sent.cost;
    }
    if (sent.responses > 0) {
      const tookMs = clock.now() - startMs;
      sent.observe(this.#service.sendSeconds, tookMs / 1000);
      this.#call.meter?.worked(tookMs);
    }
    if (this.#stream.waiting.size > 0) this.#service.callLags(this);
    this.#regulateReceiving();
    return sent.cost;
  }

  #sendRun(run: MessageRun): void {
    if (!run.send(this.#call)) this.#stream.blocked = true;
  }

  #sendParts(parts: readonly Uint8Array[], sent: SentCounts): void {
    sent.cost++;
    for (const part of parts) sent.cost += part.length / COST_BYTES;
    const canSendMore = parts.length > CHUNKS_PER_CALL ? sendChunks(this.#call, parts) : this.#call.send(...parts);
    if (!canSendMore) this.#stream.blocked = true;
  }

  /**
   * Updates the call's memory charges, and pauses or resumes receiving. Responses to requests are queued too, so the
   * server stops reading from a client that sends requests but reads no responses.
   */
  #regulateReceiving(): void {
    this.#charge.set("watches", this.#stream.watcherBytes);
    this.#charge.set("replies", this.#stream.replyBytes);
    this.#charge.set("request", (this.#backlog?.heldBytes ?? 0) + (this.#isVerifying ? this.#requestBytes : 0));
    const pause = this.#stream.full || this.#backlog !== undefined;
    if (this.#ended || pause === this.#receivingPaused) return;
    if (pause) {
      this.#receivingPaused = true;
      this.#call.pauseReceiving();
    } else if (this.#stream.hasSpace) {
      this.#receivingPaused = false;
      this.#call.resumeReceiving();
    }
  }

  #receive(message: Uint8Array): void {
    if (this.#ended) return;
    if (this.#memoryWait !== undefined && this.#skipsBacklog(message)) this.#handle(message.slice());
    else if (this.#isVerifying || this.#backlog !== undefined) (this.#backlog ??= new MessageBacklog()).push(message);
    // Copy the message, because the request may have to wait until its caller is identified.
    else this.#handle(message.slice());
    this.#regulateReceiving();
  }

  /**
   * Returns true if a request may skip the backlog while a create request waits for memory. Progress requests may, and
   * so may cancellations of active watches, which free memory.
   */
  #skipsBacklog(message: Uint8Array): boolean {
    const request = decoded(this, WatchRequest.decode, message, malformedMessage);
    if (request === undefined || request.createRequest !== undefined) return false;
    return request.cancelRequest === undefined || this.#stream.watchers.has(request.cancelRequest.watchId);
  }

  #handleBacklog(): void {
    for (let left = REQUESTS_PER_TURN; this.#backlog !== undefined && !this.#isVerifying; left--) {
      if (left === 0) {
        this.#service.server.clock.nextTurn(() => this.#handleBacklog());
        return;
      }
      const message = this.#backlog.shift();
      if (this.#backlog.isEmpty) this.#backlog = undefined;
      this.#handle(message);
      this.#charge.set("watches", this.#stream.watcherBytes);
    }
    this.#regulateReceiving();
  }

  #handle(message: Uint8Array): void {
    const request = decoded(this, WatchRequest.decode, message, malformedMessage);
    if (request === undefined) return;
    if (!this.#isVerifying) this.#requestBytes = message.buffer.byteLength;
    // A request of an unknown type is ignored, as in etcd: newer clients may have more types.
    if (request.createRequest !== undefined) this.#create(request.createRequest);
    else if (request.cancelRequest !== undefined) {
      const { watchId } = request.cancelRequest;
      this.#hub.cancel(this.#stream, watchId);
      this.#spans?.get(watchId)?.end();
      this.#spans?.delete(watchId);
    } else if (request.progressRequest !== undefined) this.#hub.requestProgress(this.#stream);
  }

  #create(request: WatchCreateRequest): void {
    if (request.startRevision < 0) {
      this.#start(request);
      return;
    }
    // Drop duplicate and unknown filters. A request can contain millions.
    request.filters = KNOWN_FILTERS.filter((filter) => request.filters.includes(filter));
    this.#isVerifying = true;
    if (this.#charge.admits()) this.#verify(request);
    else if (this.#stream.watchers.size === 0) this.fail(textError(NO_MEMORY.code, NO_MEMORY.message));
    else this.#awaitMemory(request);
  }

  /**
   * Retries the create request later. Clients treat a rejected watch as final, and failing the stream would interrupt
   * its other watches (ADR 0053).
   */
  #awaitMemory(request: WatchCreateRequest): void {
    this.#memoryWait = this.#service.server.clock.setTimer(MEMORY_RETRY_MS, () => {
      this.#memoryWait = undefined;
      this.#create(request);
      this.#handleBacklog();
    });
  }

  #verify(request: WatchCreateRequest): void {
    let isLater = false;
    this.#service.gate.identify(this.#call, (identity, error) => {
      if (this.#ended) return;
      // An empty key means the smallest key, "\0".
      if (request.key.length === 0) request.key = new Uint8Array(1);
      const refusal = error ?? this.#service.server.checkWatch(identity, request.key, request.rangeEnd);
      this.#call.observation?.watchRequested(request, refusal);
      if (refusal === undefined) {
        this.#caller.remember(identity);
        this.#start(request);
      } else this.#hub.refuse(this.#stream, refusalText(refusal));
      this.#isVerifying = false;
      if (isLater) this.#handleBacklog();
    });
    isLater = true;
  }

  #start(request: WatchCreateRequest): void {
    const { rangeEnd } = request;
    const span = watchSpan(this.#call.span, request);
    const watcher = this.#hub.create(this.#stream, {
      key: latin1(request.key),
      end: endOfRange(rangeEnd),
      startRevision: request.startRevision,
      watchId: request.watchId,
      progressNotify: request.progressNotify,
      noPut: request.filters.includes(FilterType.NOPUT),
      noDelete: request.filters.includes(FilterType.NODELETE),
      prevKv: request.prevKv,
      fragment: request.fragment,
    });
    if (this.#stream.waiting.size > 0) this.#service.callLags(this);
    if (span !== undefined && watcher !== undefined) {
      this.#spans ??= new Map();
      this.#spans.set(watcher.id, span);
    }
    if (watcher?.progressNotify !== true || this.#progressTimer !== undefined) return;
    const { clock, random, progressIntervalMs } = this.#service.server;
    const jitterMs = random.integer(Math.max(1, Math.floor(progressIntervalMs / 10)));
    this.#progressTimer = clock.setRepeating(progressIntervalMs + jitterMs, () => this.#hub.progressTick(this.#stream));
  }

  recheckPermissions(authRevision: number): void {
    if (this.#interruption === undefined && !this.#caller.recheck(authRevision)) this.interrupt(logInAgain());
  }

  get connection(): ServerCall["connection"] {
    return this.#call.connection;
  }

  get meter(): ServerCall["meter"] {
    return this.#call.meter;
  }

  get watchers(): ReadonlyMap<number, Watcher> {
    return this.#stream.watchers;
  }

  get isCurrent(): boolean {
    return this.#stream.notCurrent.size === 0;
  }

  metadata(name: string): string | undefined {
    return this.#call.metadata(name);
  }

  /** Like {@link interrupt}, but only if no watch of this client would then repeat an event or be cancelled. */
  move(error: EtcdError, early: EarlyResumption): void {
    this.#move ??= { marker: this.#hub.interrupt(this.#stream), error, early };
  }

  /** Fails the stream after the queued responses. Watches that asked for progress, or need it, are told it first. */
  interrupt(error: EtcdError): void {
    const early = earlyResumption("go", this.metadata("client-api-version"));
    this.#hub.protectResumption(this.#stream, early ?? new Set());
    this.#interruption ??= { marker: this.#hub.interrupt(this.#stream), error };
  }

  fail(error: EtcdError): void {
    if (this.#ended) return;
    this.#end();
    this.#call.fail(error);
  }

  #forget(): void {
    this.#unsent = [];
    this.#held = undefined;
  }

  #end(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#progressTimer?.cancel();
    this.#memoryWait?.cancel();
    this.#caller.release();
    this.#forget();
    this.#backlog = undefined;
    if (this.#spans !== undefined) for (const span of this.#spans.values()) span.end();
    this.#hub.closeStream(this.#stream);
    this.#service.callEnded(this);
  }
}
