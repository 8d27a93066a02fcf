/**
 * Buffers a header block that arrives as HEADERS and CONTINUATION frames, with limits on bytes and frames (CONTINUATION
 * flood: CVE-2024-27316 and similar).
 */
import { concatBytes } from "../../base/bytes.ts";

/**
 * A block may have `FRAMES_MAX` frames, plus one for every `FRAME_BYTES_MIN` bytes. Legitimate large blocks use frames
 * of 16 kB.
 */
const FRAMES_MAX = 64;
const FRAME_BYTES_MIN = 4096;

export class HeaderBlockBuffer {
  readonly streamId: number;
  readonly endStream: boolean;
  readonly #bytesMax: number;
  readonly #parts: Uint8Array[] = [];
  #bytes = 0;

  constructor(streamId: number, endStream: boolean, bytesMax: number) {
    this.streamId = streamId;
    this.endStream = endStream;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Appends a fragment. Returns false if a limit is exceeded. */
  add(bytes: Uint8Array, start: number, end: number): boolean {
    this.#parts.push(bytes.slice(start, end));
    this.#bytes += end - start;
    return this.#bytes <= this.#bytesMax && this.#parts.length <= FRAMES_MAX + this.#bytes / FRAME_BYTES_MIN;
  }

  /** Returns the concatenated header block. */
  all(): Uint8Array {
    return concatBytes(this.#parts);
  }
}
