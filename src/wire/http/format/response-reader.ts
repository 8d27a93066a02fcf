/**
 * Parses one HTTP/1.1 response incrementally (RFC 9112). It is meant for long-lived streaming responses: the body is
 * passed on as views of the received bytes, and is never buffered.
 *
 *   status line CRLF (field CRLF)* CRLF body
 *   chunked body:  (size in hex [;extension] CRLF size bytes CRLF)* 0 [;extension] CRLF (trailer CRLF)* CRLF
 *
 * The "head" is the status line and the header fields. 1xx responses are skipped. A body that is not chunked has the
 * length given by Content-Length, or else ends when the connection closes.
 */

import { concatBytes, EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import { hexValue } from "../../../base/text/hex-value.ts";

const HEAD_BYTES_MAX = 65536;
/** The maximum length of a chunk-size line or a trailer line. No well-behaved server exceeds it. */
const LINE_BYTES_MAX = 4096;
const CR = 13;
const LF = 10;

export interface ResponseHead {
  readonly status: number;
  /** The header fields by lowercase name. The values of a repeated field are joined with commas. */
  readonly fields: ReadonlyMap<string, string>;
}

export interface ResponseConsumer {
  head(head: ResponseHead): void;
  /** Receives the next part of the body, which is never empty. */
  bodyChunk(bytes: Uint8Array): void;
}

const State = { head: 0, size: 1, chunk: 2, chunkEnd: 3, trailer: 4, counted: 5, untilClose: 6, done: 7 } as const;
type State = (typeof State)[keyof typeof State];

export class ResponseReader {
  readonly #consumer: ResponseConsumer;
  #state: State = State.head;
  /** How many bytes remain of the body, or of the current chunk of a chunked body. */
  #left = 0;
  /** The buffered start of an incomplete response head or line. */
  #partial: Uint8Array = EMPTY_BYTES;

  constructor(consumer: ResponseConsumer) {
    this.#consumer = consumer;
  }

  /** True once the response is complete. Further input is ignored. */
  get isComplete(): boolean {
    return this.#state === State.done;
  }

  /** True if the body has no declared length, and ends when the connection closes. */
  get endsWithConnection(): boolean {
    return this.#state === State.untilClose;
  }

  /** Parses the next bytes. Returns an error message if the response is malformed; the reader is then unusable. */
  push(received: Uint8Array): string | undefined {
    let bytes = received;
    if (this.#partial.length > 0) {
      bytes = concatBytes([this.#partial, received]);
      this.#partial = EMPTY_BYTES;
    }
    let at = 0;
    while (at < bytes.length) {
      switch (this.#state) {
        case State.head: {
          const end = headEnd(bytes, at);
          if (end < 0) return this.#bufferPartial(bytes, at, HEAD_BYTES_MAX);
          const error = this.#takeHead(latin1(bytes.subarray(at, end)));
          if (error !== undefined) return error;
          at = end;
          break;
        }
        case State.size: {
          const end = bytes.indexOf(LF, at);
          if (end < 0) return this.#bufferPartial(bytes, at, LINE_BYTES_MAX);
          const size = chunkSize(bytes, at, end);
          if (size < 0) return "malformed chunk size";
          this.#left = size;
          this.#state = size === 0 ? State.trailer : State.chunk;
          at = end + 1;
          break;
        }
        case State.chunkEnd: {
          // Expect CRLF. Like Go, also accept a bare LF.
          if (bytes[at] === CR) {
            if (at + 1 === bytes.length) return this.#bufferPartial(bytes, at, LINE_BYTES_MAX);
            at++;
          }
          if (bytes[at++] !== LF) return "malformed chunk end";
          this.#state = State.size;
          break;
        }
        case State.trailer: {
          const end = bytes.indexOf(LF, at);
          if (end < 0) return this.#bufferPartial(bytes, at, LINE_BYTES_MAX);
          const isEmpty = end === at || (end === at + 1 && bytes[at] === CR);
          if (isEmpty) this.#state = State.done;
          at = end + 1;
          break;
        }
        case State.chunk:
        case State.counted: {
          const take = Math.min(this.#left, bytes.length - at);
          this.#left -= take;
          if (this.#left === 0) this.#state = this.#state === State.chunk ? State.chunkEnd : State.done;
          this.#consumer.bodyChunk(bytes.subarray(at, at + take));
          at += take;
          break;
        }
        case State.untilClose:
          this.#consumer.bodyChunk(bytes.subarray(at));
          return undefined;
        case State.done:
          return undefined;
      }
    }
    return undefined;
  }

  #bufferPartial(bytes: Uint8Array, at: number, bytesMax: number): string | undefined {
    this.#partial = bytes.slice(at);
    return this.#partial.length > bytesMax ? "a head or line of the response is too long" : undefined;
  }

  #takeHead(text: string): string | undefined {
    const [statusLine, ...lines] = text.split(/\r?\n/);
    const status = Number(/^HTTP\/1\.[01] ([1-9]\d\d)( |$)/.exec(statusLine!)?.[1] ?? Number.NaN);
    if (Number.isNaN(status)) return "malformed HTTP response";
    const fields = new Map<string, string>();
    for (const line of lines) {
      if (line === "") continue;
      const colon = line.indexOf(":");
      if (colon <= 0) return "malformed HTTP response header";
      const name = line.slice(0, colon).toLowerCase();
      const value = line.slice(colon + 1).trim();
      const before = fields.get(name);
      fields.set(name, before === undefined ? value : `${before}, ${value}`);
    }
    if (status < 200) return status === 101 ? "unexpected switch of protocols" : undefined;
    const error = this.#startBody(status, fields);
    if (error === undefined) this.#consumer.head({ status, fields });
    return error;
  }

  #startBody(status: number, fields: ReadonlyMap<string, string>): string | undefined {
    const coding = fields.get("transfer-encoding");
    const length = fields.get("content-length");
    if (status === 204 || status === 304) this.#state = State.done;
    else if (coding !== undefined) {
      if (coding.toLowerCase() !== "chunked") return `unsupported transfer encoding ${coding}`;
      this.#state = State.size;
    } else if (length !== undefined) {
      if (!/^\d{1,15}$/.test(length)) return "malformed content length";
      this.#left = Number(length);
      this.#state = this.#left === 0 ? State.done : State.counted;
    } else this.#state = State.untilClose;
    return undefined;
  }
}

/** Returns the offset after the empty line that ends a response head, or -1 if that line has not arrived. */
function headEnd(bytes: Uint8Array, from: number): number {
  for (let at = bytes.indexOf(LF, from); at >= 0; at = bytes.indexOf(LF, at + 1)) {
    if (bytes[at + 1] === LF) return at + 2;
    if (bytes[at + 1] === CR && bytes[at + 2] === LF) return at + 3;
  }
  return -1;
}

/** Parses the chunk-size line `[at, end)`. Returns -1 if it is malformed. */
function chunkSize(bytes: Uint8Array, at: number, end: number): number {
  let size = 0;
  let i = at;
  for (; i < end; i++) {
    const digit = hexValue(bytes[i]!);
    if (digit < 0) break;
    size = size * 16 + digit;
  }
  if (i === at || i - at > 13) return -1;
  const next = bytes[i]!;
  const isValidEnd = next === LF || next === CR || next === 0x3b || next === 0x20 || next === 0x09;
  return isValidEnd ? size : -1;
}
