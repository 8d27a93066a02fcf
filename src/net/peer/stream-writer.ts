/**
 * The sending end of a stream to a peer: messages go out on the response that the peer holds open by its GET. Without
 * one it does not work and the peer's other ways are used.
 *
 * - `queue` and `flush` never wait. One write is under way at a time; what is queued meanwhile leaves together with the
 *   next, so a busy stream batches by itself and an idle one sends at once.
 * - The queue is bounded in messages and bytes; beyond that messages are dropped, as raft expects of a network.
 * - A link heartbeat leaves every 5/3 s, so that the reader's deadline of 5 s or more tells a dead connection from an
 *   idle one. A write of which no part is taken within the write timeout (5 s) ends the connection.
 *
 * Source of behaviour: etcd rafthttp/stream.go (streamWriter).
 */
import { EMPTY_BYTES, idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ReusedBuffer } from "../../base/memory/reused-buffer.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import { LINK_HEARTBEAT } from "../../codec/raft-stream/peer-message.ts";
import type { StreamEncoder } from "../../codec/raft-stream/stream-codec.ts";
import { type Message, MessageType } from "../../core/raft/types.ts";
import type { Timer } from "../../io/clock.ts";
import type { HttpExchange } from "../transport/http/http-exchange.ts";
import type { PeerLink } from "./peer-link.ts";
import { CONNECTION_TIMEOUT_MS } from "./stall-watch.ts";
import type { StreamKind } from "./stream-kind.ts";

/** Most messages that wait for a stream (etcd streamBufSize), and most bytes. */
export const STREAM_QUEUE_MAX = 4096;
export const STREAM_QUEUE_BYTES_MAX: number = 64 * 1024 * 1024;
/** About how much one write carries at most. */
const WRITE_BYTES_MAX = 1024 * 1024;
/** After so many the event loop gets a turn: writes to a peer that keeps up never wait. */
const BURST_BYTES_MAX = 4 * 1024 * 1024;
/**
 * The least part of a write; each part has its 5 s. DIVERGES: etcd's writes take longer over a megabit a second, and
 * end there again and again: a member that is behind never catches up.
 */
const PART_BYTES_MIN = 256 * 1024;
/** What a message takes in the queue besides its data, about; and each of its entries. */
const MESSAGE_BYTES = 64;
const ENTRY_BYTES = 24;
/** A write that was not taken for so long may never be. */
const STANDSTILL_MS = 1000;

export interface StreamWriterLink extends PeerLink {
  readonly kind: StreamKind;
}

export class StreamWriter {
  readonly #link: StreamWriterLink;
  readonly #heartbeat: Timer;
  #exchange: HttpExchange | undefined;
  #encoder: StreamEncoder;
  /** For writes of one part. Each connection has its own, since a lost one may never release it. */
  #memory: ReusedBuffer = new ReusedBuffer(PART_BYTES_MIN);
  #queue: Message[];
  #queuedBytes: number;
  #writing: boolean;
  #writeStartMs: number;
  /** Of the write under way: what the connection has yet to be given. */
  #rest: Uint8Array;
  #burstBytes: number;
  #stopped: boolean;

  constructor(link: StreamWriterLink) {
    this.#link = link;
    this.#exchange = undefined;
    this.#encoder = link.kind.createEncoder();
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#writing = false;
    this.#writeStartMs = 0;
    this.#rest = EMPTY_BYTES;
    this.#burstBytes = 0;
    this.#stopped = false;
    this.#heartbeat = link.clock.setRepeating(CONNECTION_TIMEOUT_MS / 3, () => this.#onHeartbeat());
    link.logger.info("started stream writer with remote peer", this.#fields());
  }

  /** True while a peer holds the stream open. */
  get isWorking(): boolean {
    return this.#exchange !== undefined;
  }

  /** Sends on this exchange from now on; the response was started. Takes the place of an earlier one. */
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

  /** False when the queue is full and the message dropped. Precondition: isWorking. `flush` follows. */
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
   * Raft sends all entries from an index on again while it does not know whether they arrived: with each heartbeat, a
   * megabyte at a time. Over a slow way the answer comes late, and copies would fill the queue faster than they leave.
   * Those that still wait give way to the newest.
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
    // Each part costs a busy loop a turn: of a long message they are longer.
    const part = this.#rest.subarray(0, Math.max(PART_BYTES_MIN, this.#rest.length >>> 2));
    this.#rest = this.#rest.subarray(part.length);
    this.#writeStartMs = this.#link.clock.now();
    const release = (): void => this.#memory.release(whole);
    exchange.write(part, release).then(
      () => {
        this.#link.counters.sentBytes += part.length;
        this.#burstBytes += part.length;
        this.#goOn(exchange);
      },
      (error: unknown) => this.#lost(exchange, "write", reasonOf(error)),
    );
  }

  #goOn(exchange: HttpExchange): void {
    if (this.#exchange !== exchange) return;
    if (this.#rest.length > 0) this.#writePart(exchange);
    else if (this.#burstBytes >= BURST_BYTES_MAX) {
      this.#burstBytes = 0;
      this.#writeStartMs = this.#link.clock.now();
      this.#link.clock.nextTurn(() => this.#goOn(exchange));
    } else {
      this.#writing = false;
      this.flush();
    }
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#heartbeat.cancel();
    this.#sendRest();
    if (this.#detach()) this.#link.logger.warn("closed TCP streaming connection with remote peer", this.#fields());
    this.#link.logger.info("stopped TCP streaming connection with remote peer", this.#fields());
  }

  /**
   * What waits for the last write leaves before the end: it may tell a member that its removal is committed. Not behind
   * a write that stands still.
   */
  #sendRest(): void {
    const exchange = this.#exchange;
    if (exchange === undefined || !this.#writing) return;
    if (this.#link.clock.now() - this.#writeStartMs > STANDSTILL_MS) return;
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

  /** Lets go of the connection and of what waits for it. True when there was one. */
  #detach(): boolean {
    const exchange = this.#exchange;
    if (exchange === undefined) return false;
    this.#exchange = undefined;
    exchange.onCancel = undefined;
    // A write that is stuck would keep its bytes for as long as the system tries to deliver them.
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

/** What a message weighs in the queue: near enough to its bytes, without encoding it. */
function messageWeight(message: Message): number {
  let bytes = MESSAGE_BYTES + message.context.length;
  for (const entry of message.entries) bytes += ENTRY_BYTES + entry.data.length;
  return bytes;
}
