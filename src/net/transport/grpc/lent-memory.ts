/**
 * Memory for the parts of big replies, used again by any call once the kernel has the bytes. V8 lets some 60 MB of
 * fresh memory pile up before it collects them, and `malloc` seldom gives them back to the system.
 *
 *     lent      | part 4 | part 5 | part 6 |        spare | part 3 |
 *               in the socket   in the stream's queue
 *
 * A part has left the stream when what is queued there is no more than what was lent after it; the socket held it at
 * the latest when everything gathered then was handed over, and is done with it when it has written that far.
 */
import { unfilledBuffer } from "../../../base/platform.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import type { ReplyMemory } from "./reply-memory.ts";

/** Such parts are mostly tags and lengths, and not worth keeping track of. */
const FRESH_BYTES_MAX = 2048;

interface LentPart {
  readonly memory: Uint8Array;
  /** Bytes lent up to its end. */
  readonly lentEnd: number;
  /** Bytes handed to the socket when the part surely was among them; -1 while it may not be. */
  handedEnd: number;
}

export class LentMemory {
  readonly #stream: Http2Stream;
  /** Oldest first. */
  readonly #lent: LentPart[];
  readonly #spare: ReplyMemory;
  /** Bytes of parts that were passed to the stream. */
  #passedBytes: number;
  #lastBytes: number;

  constructor(stream: Http2Stream, spare: ReplyMemory) {
    this.#stream = stream;
    this.#lent = [];
    this.#spare = spare;
    this.#passedBytes = 0;
    this.#lastBytes = 0;
  }

  /** Memory of that many bytes, contents undefined. What was taken before it has been sent, whole, or never will be. */
  take(bytes: number): Uint8Array {
    this.#passedBytes += this.#lastBytes;
    this.#lastBytes = bytes;
    this.#reclaim();
    if (bytes <= FRESH_BYTES_MAX) return new Uint8Array(unfilledBuffer(bytes));
    const memory = this.#spare.take(bytes);
    this.#lent.push({ memory, lentEnd: this.#passedBytes + bytes, handedEnd: -1 });
    return memory.subarray(0, bytes);
  }

  /** All parts have left the stream's queue, and nobody writes into them any more. */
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
