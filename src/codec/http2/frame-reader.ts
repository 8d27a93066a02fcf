/**
 * Cuts a byte stream into frames. Payloads that lie whole in one chunk are handed over as ranges of that chunk; only a
 * frame that straddles chunks is copied together, into memory that the next such frame takes too. So a sink copies what
 * it keeps of a payload.
 */
import { FRAME_HEADER_BYTES, FrameType, readU32 } from "./frame.ts";

export interface FrameSink {
  /** One whole frame; the payload is `bytes[start, end)`. Returning false stops the reader for good. */
  onFrame(type: number, flags: number, streamId: number, bytes: Uint8Array, start: number, end: number): boolean;
  /** A header announces more than `maxPayloadBytes`; nothing more is read. */
  onOversizedFrame(type: number, streamId: number, payloadBytes: number): void;
}

export class FrameReader {
  readonly #sink: FrameSink;
  readonly #maxPayloadBytes: number;
  #partial: Uint8Array;
  /** Bytes of the partial frame that are here; 0 when a frame boundary was reached. */
  #have: number;
  /** Whole length of the partial frame with its header; 9 until the header is known. */
  #need: number;
  #stopped: boolean;

  constructor(sink: FrameSink, maxPayloadBytes: number) {
    this.#sink = sink;
    this.#maxPayloadBytes = maxPayloadBytes;
    this.#partial = new Uint8Array(FRAME_HEADER_BYTES);
    this.#have = 0;
    this.#need = FRAME_HEADER_BYTES;
    this.#stopped = false;
  }

  /** A part of a frame is here and the rest is not. */
  get isWithinFrame(): boolean {
    return this.#have > 0;
  }

  /** The stream of a HEADERS frame of which a part is here; else 0. */
  get partialHeadersStreamId(): number {
    const isHeaders = this.#have >= FRAME_HEADER_BYTES && this.#partial[3] === FrameType.Headers;
    return isHeaders ? readU32(this.#partial, 5) & 0x7fffffff : 0;
  }

  /** Reads a chunk, of which only the first `end` bytes count. Returns false once the reader has stopped. */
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
      if (payloadBytes > this.#maxPayloadBytes) return this.#refuse(chunk, at, payloadBytes);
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
    if (at < end) this.#beginPartial(chunk, at, end);
    return true;
  }

  #beginPartial(chunk: Uint8Array, at: number, end: number): void {
    const have = end - at;
    let need = FRAME_HEADER_BYTES;
    if (have >= FRAME_HEADER_BYTES) need += (chunk[at]! << 16) | (chunk[at + 1]! << 8) | chunk[at + 2]!;
    if (this.#partial.length < need) this.#partial = new Uint8Array(need);
    this.#partial.set(chunk.subarray(at, end), 0);
    this.#have = have;
    this.#need = need;
  }

  /** Takes what the partial frame lacks; delivers it when complete. Returns the offset of the first byte not taken. */
  #continuePartial(chunk: Uint8Array, at: number, end: number): number {
    const take = Math.min(this.#need - this.#have, end - at);
    this.#partial.set(chunk.subarray(at, at + take), this.#have);
    this.#have += take;
    if (this.#have < this.#need) return at + take;
    const partial = this.#partial;
    const payloadBytes = (partial[0]! << 16) | (partial[1]! << 8) | partial[2]!;
    if (this.#need === FRAME_HEADER_BYTES && payloadBytes > 0) {
      if (payloadBytes > this.#maxPayloadBytes) {
        this.#refuse(partial, 0, payloadBytes);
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

  #refuse(bytes: Uint8Array, at: number, payloadBytes: number): false {
    this.#stopped = true;
    this.#sink.onOversizedFrame(bytes[at + 3]!, readU32(bytes, at + 5) & 0x7fffffff, payloadBytes);
    return false;
  }
}
