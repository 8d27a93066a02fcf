/**
 * Decodes text that a user saved or piped: UTF-8, or UTF-16 after its byte order mark, as PowerShell writes it. The
 * encoding is never guessed, and the mark is not part of the text.
 */
import { TextDecoder } from "node:util";

export interface DecodedText {
  /** Has U+FFFD in place of undecodable bytes. */
  readonly text: string;
  /** Set if the bytes are not text. `offset` is an index into `text`. */
  readonly fault?: { readonly offset: number; readonly reason: string };
}

/** The encoding that the byte order mark names, or UTF-8 without one. */
export function markedEncoding([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if (first === 0xff && second === 0xfe) return "utf-16le";
  return first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
}

export function decodeSavedText(bytes: Uint8Array): DecodedText {
  return new SavedTextDecoder().decode(bytes, { stream: false });
}

/** Decodes text in chunks, which may be split anywhere. */
export class SavedTextDecoder {
  /** The lenient decoder's replacement character shows where the strict one failed. */
  #decoders: Readonly<Record<"strict" | "lenient", TextDecoder>> | undefined;
  #start: Uint8Array = new Uint8Array(0);

  /** `stream` is false for the last chunk. */
  decode(chunk: Uint8Array, options: { readonly stream: boolean }): DecodedText {
    let bytes = chunk;
    if (this.#decoders === undefined) {
      bytes = this.#start = Buffer.concat([this.#start, chunk]);
      const mayBeginMark = bytes.length < 2 && bytes.every((byte) => byte >= 0xfe);
      if (mayBeginMark && options.stream) return { text: "" };
      const encoding = markedEncoding(bytes);
      this.#decoders = { strict: new TextDecoder(encoding, { fatal: true }), lenient: new TextDecoder(encoding) };
    }
    const { strict, lenient } = this.#decoders;
    const text = lenient.decode(bytes, options);
    const zero = text.indexOf("\0");
    if (zero >= 0) {
      const reason = "the text has a zero byte: it is damaged, or UTF-16 without a byte order mark";
      return { text, fault: { offset: zero, reason } };
    }
    try {
      return { text: strict.decode(bytes, options) };
    } catch {
      const reason = `the text is not ${strict.encoding.toUpperCase()}`;
      return { text, fault: { offset: text.indexOf("\ufffd"), reason } };
    }
  }
}
