/**
 * The length-prefixed message of gRPC over HTTP/2 (grpc/grpc doc/PROTOCOL-HTTP2.md).
 *
 * ```
 * | compressed (8): 0 or 1 | length (32) | message ... |
 * ```
 */

import { allocateWithHeadroom } from "../../../base/memory/headroom.ts";
import { FRAME_HEADER_BYTES } from "../../http2/format/frame.ts";

export const ENVELOPE_BYTES = 5;

/** Writes the prefix of an uncompressed message; returns the offset after it. */
export function writeEnvelope(into: Uint8Array, at: number, messageBytes: number): number {
  into[at] = 0;
  into[at + 1] = messageBytes >>> 24;
  into[at + 2] = messageBytes >>> 16;
  into[at + 3] = messageBytes >>> 8;
  into[at + 4] = messageBytes;
  return at + ENVELOPE_BYTES;
}

/**
 * Calls `visit` with a view of each message in `run`, which is a sequence of length-prefixed, uncompressed messages.
 */
export function forEachMessage(run: Uint8Array, visit: (message: Uint8Array) => void): void {
  for (let at = 0; at < run.length;) {
    const bytes = (run[at + 1]! << 24) + (run[at + 2]! << 16) + (run[at + 3]! << 8) + run[at + 4]!;
    const start = at + ENVELOPE_BYTES;
    at = start + bytes;
    visit(run.subarray(start, at));
  }
}

export interface MessageSink {
  /**
   * Receives one complete message. `message` is either newly allocated, or a view of the input chunk and valid only as
   * long as that chunk. Returning false stops the reader, which drops the rest of the chunk.
   */
  takeMessage(format: number, message: Uint8Array): boolean;
  /** Called when a length prefix exceeds the size limit. The reader has stopped. */
  refuseOversizedMessage(messageBytes: number): void;
}

/**
 * Whether a message from a {@link MessageReader} was assembled from several frames, and so owns its memory. Any other
 * message is a view of an input chunk, where at least an HTTP/2 frame header precedes it.
 */
export function isReassembled(message: Uint8Array): boolean {
  return message.byteOffset < FRAME_HEADER_BYTES;
}

const INITIAL_BUFFER_BYTES = 16384;
/**
 * The buffer of a partial message grows to this multiple of the bytes received. A 1 MB request is then reallocated only
 * once.
 */
const GROWTH = 8;

/**
 * Splits the DATA bytes of one stream into messages. A message that spans frames is assembled in a buffer that grows
 * with the bytes received, not with the declared length.
 */
export class MessageReader {
  readonly #messageBytesMax: number;
  readonly #growth: number;
  /**
   * How many bytes of the 5-byte prefix have arrived. `#format` and `#messageBytes` hold the values parsed from them.
   */
  #prefixHave = 0;
  #format = 0;
  #messageBytes = 0;
  #buffer: Uint8Array | undefined;
  #have = 0;
  #stopped = false;

  /**
   * `growth`: the buffer of a partial message may be this multiple of the bytes received, up to the declared length.
   */
  constructor(messageBytesMax: number, { growth = GROWTH }: { readonly growth?: number } = {}) {
    this.#messageBytesMax = messageBytesMax;
    this.#growth = growth;
  }

  /** True while a message is partly received. */
  get incomplete(): boolean {
    return this.#prefixHave > 0;
  }

  /** True while a message's length prefix is partly received. */
  get inPrefix(): boolean {
    return this.#prefixHave > 0 && this.#prefixHave < ENVELOPE_BYTES;
  }

  /** The size of the buffer for the partial message, including its unused capacity. */
  get heldBytes(): number {
    return this.#buffer?.length ?? 0;
  }

  /** Drops the partial message and ignores all further input. */
  stop(): void {
    this.#stopped = true;
    this.#buffer = undefined;
    this.#have = 0;
  }

  push(bytes: Uint8Array, start: number, end: number, sink: MessageSink): void {
    let at = start;
    while (at < end && !this.#stopped) {
      if (this.#prefixHave < ENVELOPE_BYTES) {
        const byte = bytes[at++]!;
        if (this.#prefixHave === 0) {
          this.#format = byte;
          this.#messageBytes = 0;
        } else {
          this.#messageBytes = this.#messageBytes * 256 + byte;
        }
        this.#prefixHave++;
        if (this.#prefixHave < ENVELOPE_BYTES) continue;
        if (this.#messageBytes > this.#messageBytesMax) {
          this.stop();
          sink.refuseOversizedMessage(this.#messageBytes);
          return;
        }
        if (this.#messageBytes === 0) {
          this.#prefixHave = 0;
          if (!sink.takeMessage(this.#format, bytes.subarray(at, at))) this.stop();
        }
        continue;
      }
      const missing = this.#messageBytes - this.#have;
      if (this.#have === 0 && end - at >= missing) {
        this.#prefixHave = 0;
        const message = bytes.subarray(at, at + missing);
        at += missing;
        if (!sink.takeMessage(this.#format, message)) this.stop();
        continue;
      }
      const take = Math.min(missing, end - at);
      this.#gather(bytes, at, take);
      at += take;
      if (this.#have === this.#messageBytes) {
        const message = this.#buffer!.subarray(0, this.#have);
        this.#buffer = undefined;
        this.#have = 0;
        this.#prefixHave = 0;
        if (!sink.takeMessage(this.#format, message)) this.stop();
      }
    }
  }

  #gather(bytes: Uint8Array, at: number, count: number): void {
    let buffer = this.#buffer;
    if (buffer === undefined || buffer.length < this.#have + count) {
      const wanted = Math.max(INITIAL_BUFFER_BYTES, this.#growth * (this.#have + count));
      const larger = allocateWithHeadroom(Math.min(this.#messageBytes, wanted));
      if (buffer !== undefined) larger.set(buffer.subarray(0, this.#have), 0);
      this.#buffer = buffer = larger;
    }
    buffer.set(bytes.subarray(at, at + count), this.#have);
    this.#have += count;
  }
}
