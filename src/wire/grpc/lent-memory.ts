/**
 * Lends pooled buffers to one stream for the parts of a large response, and returns each to the pool once the kernel
 * has its bytes. Without pooling, V8 lets about 60 MB of buffers pile up before it collects them, and `malloc` seldom
 * returns that memory to the system.
 *
 *     lent      | part 4 | part 5 | part 6 |        spare | part 3 |
 *               in the socket   in the stream's queue
 *
 * A part can be reused after three steps:
 * 1. It has left the stream's queue: the queue holds no more bytes than were lent after the part.
 * 2. The connection's output buffer is empty, so the socket has the part. The socket's byte total is recorded.
 * 3. The socket has written everything up to that total.
 */
import { uninitializedBuffer } from "../../base/platform.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import type { ReplyMemory } from "./reply-memory.ts";

/**
 * Parts up to this size are allocated instead of pooled. They are mostly protobuf tags and lengths, and not worth
 * tracking.
 */
const FRESH_BYTES_MAX = 2048;

interface LentPart {
  readonly memory: Uint8Array;
  /** The total of bytes lent up to and including this part. */
  readonly lentEnd: number;
  /** The total of bytes passed to the socket at a time when this part was known to be among them. -1 until then. */
  handedEnd: number;
}

export class LentMemory {
  readonly #stream: Http2Stream;
  /** The parts not yet returned to the pool, oldest first. */
  readonly #lent: LentPart[] = [];
  readonly #spare: ReplyMemory;
  /** The total size of the parts that were passed to the stream. */
  #passedBytes = 0;
  #lastBytes = 0;

  constructor(stream: Http2Stream, spare: ReplyMemory) {
    this.#stream = stream;
    this.#spare = spare;
  }

  /**
   * Returns an uninitialized buffer of this size. The previous buffer must have been passed to the stream in full, or
   * never be sent.
   */
  take(bytes: number): Uint8Array {
    this.#passedBytes += this.#lastBytes;
    this.#lastBytes = bytes;
    this.#reclaim();
    if (bytes <= FRESH_BYTES_MAX) return new Uint8Array(uninitializedBuffer(bytes));
    const memory = this.#spare.take(bytes);
    this.#lent.push({ memory, lentEnd: this.#passedBytes + bytes, handedEnd: -1 });
    return memory.subarray(0, bytes);
  }

  /**
   * Returns all parts to the pool once the socket has written them. They must have left the stream's queue, and must no
   * longer be modified.
   */
  finish(): void {
    this.#stream.http2.output.whenWritten(() => {
      for (const { memory } of this.#lent.splice(0)) this.#spare.giveBack(memory);
    });
  }

  #reclaim(): void {
    const { output } = this.#stream.http2;
    const { queuedBytes } = this.#stream;
    const writtenBytes = output.sentBytes - output.unsentBytes;
    while (this.#lent.length > 0) {
      const part = this.#lent[0]!;
      if (part.handedEnd < 0) {
        if (queuedBytes > this.#passedBytes - part.lentEnd || !output.empty) return;
        part.handedEnd = output.sentBytes;
      }
      if (writtenBytes < part.handedEnd) return;
      this.#spare.giveBack(part.memory);
      this.#lent.shift();
    }
  }
}
