/** Makes a text message of each line of an answer. Empty lines make none. */
import { contiguous } from "../../base/bytes.ts";
import { frame, Opcode } from "./websocket-frames.ts";

const LINE_FEED = 10;
/**
 * Beyond this, a line does not wait for its end. DIVERGES: etcd sends every message as one frame. Here a long list goes
 * in fragments (RFC 6455 section 5.4), so that it is neither held whole nor copied in one turn.
 */
const WAITING_BYTES_MAX = 1024 * 1024;

export class LineFramer {
  readonly #send: (frame: Uint8Array) => void;
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  /** A fragment of the present line is out. */
  #isBegun = false;

  constructor(send: (frame: Uint8Array) => void) {
    this.#send = send;
  }

  /** Text that may be cut anywhere. It must not change afterwards. */
  push(piece: Uint8Array): void {
    let start = 0;
    for (let at = piece.indexOf(LINE_FEED); at >= 0; at = piece.indexOf(LINE_FEED, start)) {
      this.#add(piece.subarray(start, at));
      this.endLine();
      start = at + 1;
    }
    this.#add(piece.subarray(start));
  }

  /** As a line feed does. */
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
    const payload = contiguous(this.#waiting.splice(0));
    this.#send(frame(this.#isBegun ? Opcode.Continuation : Opcode.Text, payload, isFinal));
    this.#waitingBytes = 0;
    this.#isBegun = !isFinal;
  }
}
