/**
 * The sending end of a Raft stream. Messages are written to the response of a GET request that the peer keeps open.
 * Without such a request, `isWorking` is false and messages use another stream or single POST requests (pipeline.ts).
 *
 * - `queue` and `flush` never block. One write is in progress at a time, and messages queued meanwhile form the next
 *   write. So a busy stream batches automatically, and an idle one sends immediately.
 * - The queue is limited in messages and bytes. Excess messages are dropped, which Raft tolerates.
 * - A link heartbeat is sent every 5/3 s, so that the reader's timeout of at least 5 s can tell a dead connection from
 *   an idle one. A write that makes no progress within the write timeout (5 s) closes the connection.
 *
 * Source of behaviour: etcd rafthttp/stream.go (streamWriter).
 */
import { EMPTY_BYTES, idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Timer } from "../../../base/io/clock.ts";
import { ReusedBuffer } from "../../../base/memory/reused-buffer.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { type Message, MessageType } from "../../raft/types.ts";
import { LINK_HEARTBEAT } from "./format/peer-message.ts";
import type { StreamEncoder } from "./format/stream-codec.ts";
import type { PeerLink } from "./peer-link.ts";
import { CONNECTION_TIMEOUT_MS } from "./stall-watch.ts";
import type { StreamKind } from "./stream-kind.ts";

/** The limits of a stream's queue, in messages (etcd streamBufSize) and in bytes. */
export const STREAM_QUEUE_MAX = 4096;
export const STREAM_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024;
/** The approximate size limit of one batch of messages. */
const WRITE_BYTES_MAX = 1024 * 1024;
/** Yield to the event loop after this many bytes, because writes to a fast peer never wait. */
const BURST_BYTES_MAX = 4 * 1024 * 1024;
/**
 * A large write is split into parts of at least this size, each with its own write timeout (5 s). DIVERGES: etcd's
 * timeout covers the whole write, so on a link of one megabit per second it expires repeatedly, and a lagging member
 * never catches up.
 */
const PART_BYTES_MIN = 256 * 1024;
/** The approximate overhead of a queued message, and of each of its entries. */
const MESSAGE_BYTES = 64;
const ENTRY_BYTES = 24;
/** At shutdown, a write that has been pending for this long is considered stuck. */
const STUCK_WRITE_MS = 1000;

export interface StreamWriterLink extends PeerLink {
  readonly kind: StreamKind;
}

export class StreamWriter {
  readonly #link: StreamWriterLink;
  readonly #heartbeat: Timer;
  #exchange: HttpExchange | undefined;
  #encoder: StreamEncoder;
  /**
   * A reusable encoding buffer for batches of up to `PART_BYTES_MIN`. Each connection gets a new one, because a lost
   * connection may never release it.
   */
  #memory: ReusedBuffer = new ReusedBuffer(PART_BYTES_MIN);
  #queue: Message[] = [];
  #queuedBytes = 0;
  #writing = false;
  #writeStartMs = 0;
  /** The bytes of the current batch that have not been passed to the connection yet. */
  #rest: Uint8Array = EMPTY_BYTES;
  #burstBytes = 0;
  #stopped = false;

  constructor(link: StreamWriterLink) {
    this.#link = link;
    this.#encoder = link.kind.createEncoder();
    this.#heartbeat = link.clock.setRepeating(CONNECTION_TIMEOUT_MS / 3, () => this.#onHeartbeat());
    link.logger.info("started stream writer with remote peer", this.#fields());
  }

  /** True while the peer holds the stream open. */
  get isWorking(): boolean {
    return this.#exchange !== undefined;
  }

  /** Sends on this exchange from now on, replacing any earlier one. Its response headers must have been sent. */
  attach(exchange: HttpExchange): void {
    if (this.#stopped) {
      exchange.end();
      return;
    }
    const { status, logger, kind, local, peerId } = this.#link;
    if (this.#detach()) logger.warn("closed TCP streaming connection with remote peer", this.#fields());
    this.#exchange = exchange;
    this.#encoder = kind.createEncoder();
    this.#memory = new ReusedBuffer(PART_BYTES_MIN);
    this.#writing = false;
    setCallbacks(exchange, { onCancel: () => this.#lost(exchange, "write", "the connection was closed") });
    if (exchange.cancelled) {
      this.#lost(exchange, "write", "the connection was closed");
      return;
    }
    logger.info("set message encoder", { from: idHex(local.memberId), to: idHex(peerId), "stream-type": kind.name });
    status.activate();
    logger.info("established TCP streaming connection with remote peer", this.#fields());
  }

  /**
   * Queues a message. Returns false if the queue is full and the message was dropped. Requires `isWorking`, and the
   * caller must call `flush` afterwards.
   */
  queue(message: Message): boolean {
    if (message.type === MessageType.MsgApp) this.#dropRepeated(message.index);
    const bytes = messageWeight(message);
    const full =
      this.#queue.length >= STREAM_QUEUE_MAX ||
      (this.#queue.length > 0 && this.#queuedBytes + bytes > STREAM_QUEUE_BYTES_MAX);
    if (full) return false;
    this.#queue.push(message);
    this.#queuedBytes += bytes;
    return true;
  }

  /**
   * Drops queued MsgApps that a new one at `index` supersedes. While Raft is unsure whether entries arrived, it resends
   * them with each heartbeat, a megabyte at a time. On a slow link the response comes late, and the duplicates would
   * fill the queue faster than it drains.
   */
  #dropRepeated(index: number): void {
    const queue = this.#queue;
    for (let last = queue.at(-1); last?.type === MessageType.MsgApp && last.index >= index; last = queue.at(-1)) {
      this.#queuedBytes -= messageWeight(last);
      queue.pop();
    }
  }

  flush(): void {
    const exchange = this.#exchange;
    if (exchange === undefined || this.#writing || this.#queue.length === 0) return;
    this.#writing = true;
    this.#rest = this.#encoder.encode(this.#takeBatch(), this.#memory);
    this.#writePart(exchange);
  }

  #writePart(exchange: HttpExchange): void {
    const whole = this.#rest;
    // Use larger parts for a long message, because on a busy member each part costs one turn.
    const part = this.#rest.subarray(0, Math.max(PART_BYTES_MIN, this.#rest.length >>> 2));
    this.#rest = this.#rest.subarray(part.length);
    this.#writeStartMs = this.#link.clock.now();
    const release = (): void => this.#memory.release(whole);
    exchange.write(part, release).then(
      () => {
        this.#link.counters.sentBytes += part.length;
        this.#burstBytes += part.length;
        this.#continueWriting(exchange);
      },
      (error: unknown) => this.#lost(exchange, "write", reasonOf(error)),
    );
  }

  #continueWriting(exchange: HttpExchange): void {
    if (this.#exchange !== exchange) return;
    if (this.#rest.length > 0) this.#writePart(exchange);
    else if (this.#burstBytes >= BURST_BYTES_MAX) {
      this.#burstBytes = 0;
      this.#writeStartMs = this.#link.clock.now();
      this.#link.clock.nextTurn(() => this.#continueWriting(exchange));
    } else {
      this.#writing = false;
      this.flush();
    }
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#heartbeat.cancel();
    this.#flushBeforeStop();
    if (this.#detach()) this.#link.logger.warn("closed TCP streaming connection with remote peer", this.#fields());
    this.#link.logger.info("stopped TCP streaming connection with remote peer", this.#fields());
  }

  /**
   * At shutdown, sends the messages that are waiting for the current write, because they may tell a member that its
   * removal is committed. Does nothing if that write is stuck.
   */
  #flushBeforeStop(): void {
    const exchange = this.#exchange;
    if (exchange === undefined || !this.#writing) return;
    if (this.#link.clock.now() - this.#writeStartMs > STUCK_WRITE_MS) return;
    if (this.#rest.length > 0) exchange.write(this.#rest).catch(() => undefined);
    if (this.#queue.length > 0) exchange.write(this.#encoder.encode(this.#takeBatch())).catch(() => undefined);
    this.#writing = false;
  }

  #takeBatch(): Message[] {
    const queue = this.#queue;
    if (this.#queuedBytes <= WRITE_BYTES_MAX) {
      this.#queue = [];
      this.#queuedBytes = 0;
      return queue;
    }
    let bytes = 0;
    let count = 0;
    while (count < queue.length && (count === 0 || bytes < WRITE_BYTES_MAX)) bytes += messageWeight(queue[count++]!);
    this.#queuedBytes -= bytes;
    return queue.splice(0, count);
  }

  #onHeartbeat(): void {
    const exchange = this.#exchange;
    if (exchange === undefined) return;
    if (this.#writing) {
      if (this.#link.clock.now() - this.#writeStartMs < this.#link.timeouts.writeMs) return;
      this.#lost(exchange, "heartbeat", "write deadline exceeded");
      exchange.abort();
      return;
    }
    this.#queue.push(LINK_HEARTBEAT);
    this.flush();
  }

  #lost(exchange: HttpExchange, action: string, reason: string): void {
    if (this.#exchange !== exchange) return;
    const { status, logger, counters, onUnreachable, kind } = this.#link;
    status.deactivate(kind.name, action, reason);
    counters.sentFailures++;
    this.#writing = false;
    this.#detach();
    logger.warn("lost TCP streaming connection with remote peer", this.#fields());
    onUnreachable();
  }

  /** Closes the current stream and drops its queued messages. Returns true if there was a stream. */
  #detach(): boolean {
    const exchange = this.#exchange;
    if (exchange === undefined) return false;
    this.#exchange = undefined;
    exchange.onCancel = undefined;
    // Abort a pending write, which would otherwise retain its bytes for as long as the kernel keeps retransmitting.
    if (this.#writing) exchange.abort();
    else exchange.end();
    this.#writing = false;
    this.#rest = EMPTY_BYTES;
    const waiting = this.#queue.length;
    this.#queue = [];
    this.#queuedBytes = 0;
    if (waiting > 0) this.#link.onUnreachable();
    return true;
  }

  #fields(): Record<string, string> {
    const { kind, local, peerId } = this.#link;
    return {
      "stream-writer-type": kind.name,
      "local-member-id": idHex(local.memberId),
      "remote-peer-id": idHex(peerId),
    };
  }
}

/** Estimates a message's size without encoding it. */
function messageWeight(message: Message): number {
  let bytes = MESSAGE_BYTES + message.context.length;
  for (const entry of message.entries) bytes += ENTRY_BYTES + entry.data.length;
  return bytes;
}
