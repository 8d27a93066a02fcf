/**
 * The sending half of an HTTP/2 connection. Frames are buffered during an event-loop callback and sent in one write at
 * its end. DATA is sent round-robin across streams, subject to the peer's flow-control windows and the socket's
 * back-pressure.
 */
import type { Socket } from "node:net";
import type { Clock } from "../../base/io/clock.ts";
import type { TurnBudget } from "../../base/io/turn-budget.ts";
import type { TransportLimits } from "../socket/limits.ts";
import type { InputBuffer } from "../socket/socket-input.ts";
import { copyInto, type OutputBufferPool, SocketOutput } from "../socket/socket-output.ts";
import type { TlsWriteBuffer } from "../socket/tls-write-buffer.ts";
import { FloodBudget } from "./flood-budget.ts";
import type { FlushQueue } from "./flush-queue.ts";
import {
  DEFAULT_WINDOW_BYTES,
  FRAME_HEADER_BYTES,
  FRAME_PAYLOAD_BYTES_MIN,
  FrameFlag,
  FrameType,
  type Http2ErrorCode,
  writeFrameHeader,
  writeU32,
} from "./format/frame.ts";
import { FIELD_OVERHEAD_BYTES } from "./format/hpack-decoder.ts";
import { HpackEncoder } from "./format/hpack-encoder.ts";
import { defaultSettings, type Http2Settings } from "./format/settings.ts";
import type { Http2Stream } from "./http2-stream.ts";
import { SendRound } from "./send-round.ts";

/** The maximum size of the HPACK dynamic table, for both encoding and decoding. */
export const HEADER_TABLE_BYTES = 4096;
/** The DATA bytes that one flush may write before it yields to the event loop. */
const FLUSH_BYTES_MAX = 1024 * 1024;
/** The most DATA bytes that are passed to the socket in one write. */
const WRITE_BYTES_MAX = 262144;
/** Reading from the peer pauses while more than this many bytes are unsent. */
const UNSENT_PAUSE_BYTES = 4 * 1024 * 1024;
const CONTROL_FRAME_BURST = 20_000;
const CONTROL_FRAMES_PER_SECOND = 2000;

export interface Http2ConnectionOptions {
  readonly socket: Socket;
  readonly clock: Clock;
  readonly limits: TransportLimits;
  readonly outputBuffers: OutputBufferPool;
  readonly input: InputBuffer;
  readonly flushes: FlushQueue;
  /** The time that all connections together may spend on received bytes in one turn. */
  readonly reads: TurnBudget;
}

export abstract class Http2Sender {
  readonly socket: Socket;
  readonly clock: Clock;
  readonly limits: TransportLimits;
  readonly output: SocketOutput;
  readonly encoder: HpackEncoder = new HpackEncoder(HEADER_TABLE_BYTES);
  readonly peer: Http2Settings = defaultSettings();
  /** Largest payload that we send in one DATA frame. */
  sendFrameBytes: number = FRAME_PAYLOAD_BYTES_MIN;
  sendWindow: number = DEFAULT_WINDOW_BYTES;
  /** True if HEADERS or DATA were written since this flag was last cleared. Used to enforce the keepalive policy. */
  wroteFrames = false;
  /** True once the connection is closing. No more frames are dispatched. */
  ended = false;
  /** True while received bytes are being processed. Output is flushed when that is done. */
  protected reading = false;
  protected readPaused = false;
  protected readonly round: SendRound = new SendRound();
  /**
   * A token bucket that limits the peer's control frames and empty frames (flood-budget.ts). Each message that we send
   * adds tokens, because it may provoke such frames.
   */
  protected readonly budget: FloodBudget;
  /** Counts the memory of Node's TLS write buffers (tls-write-buffer.ts). Set only on a server's TLS connections. */
  protected tlsBuffer: TlsWriteBuffer | undefined;
  /**
   * True while a size-limited chunk of DATA is being written to TLS. The next chunk must wait, or both would be merged
   * into one write.
   */
  #awaitsChunk = false;
  #flushQueued = false;
  readonly #flushes: FlushQueue;

  constructor(options: Http2ConnectionOptions) {
    this.socket = options.socket;
    this.clock = options.clock;
    this.limits = options.limits;
    this.output = new SocketOutput(options.socket, options.outputBuffers);
    this.budget = new FloodBudget(options.clock, CONTROL_FRAME_BURST, CONTROL_FRAMES_PER_SECOND);
    this.#flushes = options.flushes;
  }

  /** True if streams have DATA for the next flush, ignoring the connection-level window. */
  get hasQueuedData(): boolean {
    return !this.round.empty;
  }

  /** Schedules a flush of the buffered output for the end of the current event-loop callback. */
  queueFlush(): void {
    if (this.reading || this.#flushQueued) return;
    this.#flushQueued = true;
    // Flushing in the next turn instead costs 1-2 us more per call with one caller (bench/transport.ts). It saves
    // little with many callers, since related responses are written in one callback anyway.
    this.#flushes.add(this);
  }

  /** Sends the buffered frames, and as much queued DATA as flow control and the socket allow. */
  flush(): void {
    this.#flushQueued = false;
    if (this.socket.destroyed) {
      this.output.discard();
      return;
    }
    let produced = 0;
    for (;;) {
      const bytes = this.round.empty ? 0 : this.#pumpRound();
      this.output.flush();
      this.tlsBuffer?.wrote(this.output.unsentBytes);
      if (bytes === 0) break;
      produced += bytes;
      if (produced >= FLUSH_BYTES_MAX) {
        this.clock.nextTurn(() => this.flush());
        this.#flushQueued = true;
        break;
      }
    }
    if (!this.readPaused && this.output.unsentBytes > UNSENT_PAUSE_BYTES && !this.ended) {
      // Back-pressure: stop reading requests from a peer that does not read its responses.
      this.readPaused = true;
      this.socket.pause();
    }
  }

  /**
   * Writes DATA frames round-robin, up to about `WRITE_BYTES_MAX`. Returns the payload bytes written, or 0 if nothing
   * can be sent now.
   */
  #pumpRound(): number {
    if (this.#awaitsChunk) return 0;
    const round = this.round;
    const chunkBytesMax = this.tlsBuffer?.chunkBytesMax ?? Number.POSITIVE_INFINITY;
    const isChunked = chunkBytesMax < WRITE_BYTES_MAX;
    const bytesMax = Math.min(chunkBytesMax, WRITE_BYTES_MAX);
    this.output.isLowOnMemory = isChunked;
    let produced = 0;
    // While the connection's window is exhausted, the streams keep their positions in the queue.
    while (!round.empty && this.sendWindow > 0 && produced < bytesMax && !this.output.blocked) {
      const stream = round.take();
      // A stream whose own window is exhausted is scheduled again when its WINDOW_UPDATE arrives.
      if (stream.closed || stream.sendWindow <= 0) continue;
      const frameBytes = isChunked ? Math.min(this.sendFrameBytes, bytesMax - produced) : this.sendFrameBytes;
      const bytes = stream.pump(Math.min(frameBytes, this.sendWindow, stream.sendWindow));
      this.sendWindow -= bytes;
      produced += bytes;
      if (stream.queuedBytes > 0 && !stream.closed) round.add(stream);
    }
    if (isChunked && produced > 0) this.#awaitChunk();
    return produced;
  }

  #awaitChunk(): void {
    this.#awaitsChunk = true;
    this.output.whenWritten(() => {
      this.#awaitsChunk = false;
      this.queueFlush();
    });
  }

  /** Adds a stream with queued data to the round-robin queue, and schedules a flush. */
  schedule(stream: Http2Stream): void {
    // Ending a stream that has no queued bytes needs no flow-control window.
    if (stream.queuedBytes === 0) stream.pump(0);
    else this.round.add(stream);
    this.queueFlush();
  }

  /** True if a DATA frame of this size can be written immediately, without queueing. */
  canSend(stream: Http2Stream, bytes: number): boolean {
    return (
      bytes <= this.sendFrameBytes && bytes <= stream.sendWindow && bytes <= this.sendWindow && !this.output.blocked
    );
  }

  /**
   * Writes the header of a DATA frame that carries `messages` messages. The caller appends the payload and deducts it
   * from the flow-control windows.
   */
  beginData(streamId: number, payloadBytes: number, flags: number, messages = 1): void {
    const output = this.output;
    output.reserve(FRAME_HEADER_BYTES);
    output.at = writeFrameHeader(output.buffer, output.at, payloadBytes, FrameType.Data, flags, streamId);
    this.wroteFrames = true;
    this.budget.earn(4 * messages);
  }

  /** Writes an empty DATA frame with END_STREAM. */
  writeDataEnd(streamId: number): void {
    const output = this.output;
    output.reserve(FRAME_HEADER_BYTES);
    output.at = writeFrameHeader(output.buffer, output.at, 0, FrameType.Data, FrameFlag.EndStream, streamId);
    this.queueFlush();
  }

  /** False if the header list exceeds the peer's SETTINGS_MAX_HEADER_LIST_SIZE. */
  fitsPeer(fields: readonly string[]): boolean {
    let bytes = 0;
    for (const text of fields) bytes += text.length + FIELD_OVERHEAD_BYTES / 2;
    return bytes <= this.peer.maxHeaderListBytes;
  }

  /** Writes a header block as a HEADERS frame, followed by CONTINUATION frames if it exceeds the frame size. */
  writeHeaderBlock(streamId: number, block: Uint8Array, endStream: boolean): void {
    this.wroteFrames = true;
    const output = this.output;
    const endFlag = endStream ? FrameFlag.EndStream : 0;
    const length = block.length;
    if (length <= FRAME_PAYLOAD_BYTES_MIN) {
      output.reserve(FRAME_HEADER_BYTES + length);
      const flags = FrameFlag.EndHeaders | endFlag;
      const at = writeFrameHeader(output.buffer, output.at, length, FrameType.Headers, flags, streamId);
      copyInto(output.buffer, at, block);
      output.at = at + length;
    } else {
      for (let from = 0; from < length; from += FRAME_PAYLOAD_BYTES_MIN) {
        const to = Math.min(length, from + FRAME_PAYLOAD_BYTES_MIN);
        const type = from === 0 ? FrameType.Headers : FrameType.Continuation;
        const flags = (from === 0 ? endFlag : 0) | (to === length ? FrameFlag.EndHeaders : 0);
        output.reserve(FRAME_HEADER_BYTES + to - from);
        const at = writeFrameHeader(output.buffer, output.at, to - from, type, flags, streamId);
        output.buffer.set(block.subarray(from, to), at);
        output.at = at + to - from;
      }
    }
    this.queueFlush();
  }

  writeFrame(frame: Uint8Array): void {
    this.output.append(frame);
    this.queueFlush();
  }

  writeWindowUpdate(streamId: number, increment: number): void {
    const output = this.output;
    output.reserve(FRAME_HEADER_BYTES + 4);
    const at = writeFrameHeader(output.buffer, output.at, 4, FrameType.WindowUpdate, 0, streamId);
    output.at = writeU32(output.buffer, at, increment);
    this.queueFlush();
  }

  writeRstStream(streamId: number, code: Http2ErrorCode): void {
    const output = this.output;
    output.reserve(FRAME_HEADER_BYTES + 4);
    const at = writeFrameHeader(output.buffer, output.at, 4, FrameType.RstStream, 0, streamId);
    output.at = writeU32(output.buffer, at, code);
    this.queueFlush();
  }
}
