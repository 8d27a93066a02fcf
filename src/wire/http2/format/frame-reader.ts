/**
 * Splits a byte stream into HTTP/2 frames. A payload that lies within one chunk is passed on as a range of that chunk.
 * Only a frame that spans chunks is copied, into a buffer that is reused for the next such frame. A sink must therefore
 * copy any part of a payload that it keeps.
 */
import { FRAME_HEADER_BYTES, FrameType, readU32 } from "./frame.ts";

export interface FrameSink {
  /**
   * Receives one complete frame, whose payload is `bytes[start, end)`. Returning false stops the reader permanently.
   */
  onFrame(type: number, flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean;
  /** Called when a frame header declares more than `maxPayloadBytes`. The reader has stopped. */
  onOversizedFrame(type: number, streamId: number, payloadBytes: number): void;
}

export class FrameReader {
  readonly #sink: FrameSink;
  readonly #maxPayloadBytes: number;
  #partial: Uint8Array = new Uint8Array(FRAME_HEADER_BYTES);
  /** How many bytes of the partial frame have arrived. It is 0 at a frame boundary. */
  #have = 0;
  /** The total length of the partial frame, including its header. It is 9 until the header is complete. */
  #need: number = FRAME_HEADER_BYTES;
  #stopped = false;

  constructor(sink: FrameSink, maxPayloadBytes: number) {
    this.#sink = sink;
    this.#maxPayloadBytes = maxPayloadBytes;
  }

  /** True while a frame is partly received. */
  get isWithinFrame(): boolean {
    return this.#have > 0;
  }

  /** The stream ID of a partly received HEADERS frame, or 0 if there is none. */
  get partialHeadersStreamId(): number {
    const isHeaders = this.#have >= FRAME_HEADER_BYTES && this.#partial[3] === FrameType.Headers;
    return isHeaders ? readU32(this.#partial, 5) & 0x7fffffff : 0;
  }

  /** Parses the first `end` bytes of a chunk. Returns false once the reader has stopped. */
  push(chunk: Uint8Array, end: number = chunk.length): boolean {
    let at = 0;
    while (this.#have > 0) {
      if (this.#stopped) return false;
      if (at === end) return true;
      at = this.#continuePartial(chunk, at, end);
    }
    if (this.#stopped) return false;
    while (end - at >= FRAME_HEADER_BYTES) {
      const payloadBytes = (chunk[at]! << 16) | (chunk[at + 1]! << 8) | chunk[at + 2]!;
      if (payloadBytes > this.#maxPayloadBytes) return this.#rejectOversized(chunk, at, payloadBytes);
      const payloadStart = at + FRAME_HEADER_BYTES;
      const payloadEnd = payloadStart + payloadBytes;
      if (payloadEnd > end) break;
      const streamId = readU32(chunk, at + 5) & 0x7fffffff;
      if (!this.#sink.onFrame(chunk[at + 3]!, chunk[at + 4]!, streamId, chunk, payloadStart, payloadEnd)) {
        this.#stopped = true;
        return false;
      }
      at = payloadEnd;
    }
    if (at < end) this.#startPartial(chunk, at, end);
    return true;
  }

  #startPartial(chunk: Uint8Array, at: number, end: number): void {
    const have = end - at;
    let need = FRAME_HEADER_BYTES;
    if (have >= FRAME_HEADER_BYTES) need += (chunk[at]! << 16) | (chunk[at + 1]! << 8) | chunk[at + 2]!;
    if (this.#partial.length < need) this.#partial = new Uint8Array(need);
    this.#partial.set(chunk.subarray(at, end), 0);
    this.#have = have;
    this.#need = need;
  }

  /**
   * Appends bytes to the partial frame, and delivers the frame if it is complete. Returns the offset of the first
   * unconsumed byte.
   */
  #continuePartial(chunk: Uint8Array, at: number, end: number): number {
    const take = Math.min(this.#need - this.#have, end - at);
    this.#partial.set(chunk.subarray(at, at + take), this.#have);
    this.#have += take;
    if (this.#have < this.#need) return at + take;
    const partial = this.#partial;
    const payloadBytes = (partial[0]! << 16) | (partial[1]! << 8) | partial[2]!;
    if (this.#need === FRAME_HEADER_BYTES && payloadBytes > 0) {
      if (payloadBytes > this.#maxPayloadBytes) {
        this.#rejectOversized(partial, 0, payloadBytes);
        return at + take;
      }
      this.#need += payloadBytes;
      if (partial.length < this.#need) {
        this.#partial = new Uint8Array(this.#need);
        this.#partial.set(partial.subarray(0, FRAME_HEADER_BYTES), 0);
      }
      return at + take;
    }
    const frameEnd = this.#need;
    this.#have = 0;
    this.#need = FRAME_HEADER_BYTES;
    const streamId = readU32(partial, 5) & 0x7fffffff;
    if (!this.#sink.onFrame(partial[3]!, partial[4]!, streamId, partial, FRAME_HEADER_BYTES, frameEnd)) {
      this.#stopped = true;
    }
    return at + take;
  }

  #rejectOversized(bytes: Uint8Array, at: number, payloadBytes: number): false {
    this.#stopped = true;
    this.#sink.onOversizedFrame(bytes[at + 3]!, readU32(bytes, at + 5) & 0x7fffffff, payloadBytes);
    return false;
  }
}
