/** Sends each line of a gateway response as one WebSocket text message. Empty lines are skipped. */
import { contiguous } from "../../../base/bytes.ts";

const LINE_FEED = 10;
/**
 * Once more than this many bytes of a line are buffered, they are sent as a fragment.
 * DIVERGES: etcd sends every message as one frame. Here a long message is fragmented (RFC 6455 section 5.4), so that it
 * is neither buffered whole nor copied in one turn.
 */
const WAITING_BYTES_MAX = 1024 * 1024;

export class LineFramer {
  readonly #send: (fragment: Uint8Array, isFinal: boolean) => void;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;

  constructor(send: (fragment: Uint8Array, isFinal: boolean) => void) {
    this.#send = send;
  }

  /** Appends a chunk of text, which may end in the middle of a line. The caller must not modify it afterwards. */
  push(chunk: Uint8Array): void {
    let start = 0;
    for (let at = chunk.indexOf(LINE_FEED); at >= 0; at = chunk.indexOf(LINE_FEED, start)) {
      this.#add(chunk.subarray(start, at));
      this.endLine();
      start = at + 1;
    }
    this.#add(chunk.subarray(start));
  }

  /** Finishes the current line, as a line feed would. */
  endLine(): void {
    if (this.#waitingBytes > 0) this.#flush(true);
  }

  #add(text: Uint8Array): void {
    if (text.length === 0) return;
    if (this.#waitingBytes > WAITING_BYTES_MAX) this.#flush(false);
    this.#waiting.push(text);
    this.#waitingBytes += text.length;
  }

  #flush(isFinal: boolean): void {
    this.#send(contiguous(this.#waiting.splice(0)), isFinal);
    this.#waitingBytes = 0;
  }
}
