/**
 * Decodes the text of an import file. Accepts UTF-8 or UTF-16, with or without a byte order mark, and any line endings.
 */
import { TextDecoder } from "node:util";
import { ToolError } from "../../base/errors/tool-error.ts";
import { detectEncoding } from "../../base/text/byte-order-mark.ts";
import { lineFeeds } from "../../base/text/line-feeds.ts";

export type Chunks = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

const SLICE_BYTES = 1 << 16;

export function lineError(line: number, reason: string): ToolError {
  return new ToolError(`line ${line}: ${reason}`);
}

/**
 * Yields the text in short chunks. Line endings are normalized to LF, and the last line gets one too. Throws ToolError.
 */
export async function* fileText(chunks: Chunks): AsyncIterable<string> {
  let decoder: FileDecoder | undefined;
  let start = Buffer.alloc(0);
  for await (let chunk of chunks) {
    if (decoder === undefined) {
      chunk = start = Buffer.concat([start, chunk]);
      if (start.length < 2) continue;
      decoder = new FileDecoder(encodingOf(start));
    }
    for (let at = 0; at < chunk.length; at += SLICE_BYTES) yield decoder.decode(chunk.subarray(at, at + SLICE_BYTES));
  }
  yield decoder?.end() ?? `${start.toString()}\n`;
}

/** Detects the file's encoding. Every import format starts with an ASCII character, so a zero byte indicates UTF-16. */
function encodingOf(start: Uint8Array): string {
  const [first, second] = start;
  if (first === 0x1f && second === 0x8b)
    throw new ToolError("the file is compressed").withHint("unpack it, as in: gzip -dc FILE | etcdctl import -");
  if (first === 0 && second === 0)
    throw new ToolError("the file is not text").withHint(
      "export the keys of a snapshot with: etcdctl export PREFIX --from FILE",
    );
  return detectEncoding(start);
}

class FileDecoder {
  readonly #strict: TextDecoder;
  /** A decoder that does not throw. Its replacement character shows where the strict decoder failed. */
  readonly #lenient: TextDecoder;
  #line = 1;
  #last = "\n";

  constructor(encoding: string) {
    this.#strict = new TextDecoder(encoding, { fatal: true });
    this.#lenient = new TextDecoder(encoding);
  }

  /**
   * Decodes the next chunk. Called without bytes at the end of the file, it checks that the last character is complete.
   */
  decode(bytes?: Uint8Array): string {
    const options = { stream: bytes !== undefined };
    const decoded = this.#lenient.decode(bytes, options);
    const text = decoded.slice(this.#last === "\r" && decoded[0] === "\n" ? 1 : 0).replace(/\r\n?/g, "\n");
    try {
      this.#strict.decode(bytes, options);
    } catch {
      const line = this.#line + lineFeeds(text.slice(0, text.indexOf("\ufffd")));
      throw lineError(line, `the text is not ${this.#strict.encoding.toUpperCase()}`).withHint(
        "save the file as UTF-8.",
      );
    }
    this.#last = decoded.at(-1) ?? this.#last;
    this.#line += lineFeeds(text);
    return text;
  }

  end(): string {
    return this.decode() + ("\r\n".includes(this.#last) ? "" : "\n");
  }
}
