/** Gathers lines so that a long list leaves in few writes. */
import { rawBytes } from "../../base/text/raw-text.ts";
import type { Write } from "./output.ts";

const FLUSH_BYTES = 1 << 16;
const NEWLINE = Uint8Array.of(10);

export class Lines {
  readonly #write: Write;
  #parts: Uint8Array[];
  #bytes: number;

  constructor(write: Write) {
    this.#write = write;
    this.#parts = [];
    this.#bytes = 0;
  }

  text(line: string): void {
    this.bytes(rawBytes(line));
  }

  bytes(line: Uint8Array): void {
    this.#parts.push(line);
    this.#bytes += line.length;
    this.part(NEWLINE);
  }

  /** Of a line that goes on. */
  part(bytes: Uint8Array): void {
    this.#parts.push(bytes);
    this.#bytes += bytes.length;
    if (this.#bytes >= FLUSH_BYTES) this.flush();
  }

  flush(): void {
    if (this.#bytes > 0) this.#write(Buffer.concat(this.#parts));
    this.#parts = [];
    this.#bytes = 0;
  }
}
