/**
 * Decompresses gzip request messages: small ones synchronously, and larger ones in the thread pool, a few at a time.
 * The output size is always limited.
 */

import { gunzip, gunzipSync } from "node:zlib";
import { TransientMap } from "../../base/collections/transient-map.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";

/** The largest compressed size that is decompressed synchronously. That blocks the event loop for about 100 us. */
const SYNC_BYTES_MAX = 8192;
/** A small message may still inflate a thousandfold. If its output exceeds this size, it goes to the thread pool. */
const SYNC_OUTPUT_BYTES_MAX = 65536;
/**
 * Synchronous output is also limited to this multiple of the input, or to `SYNC_OUTPUT_BYTES_MIN` if that is more.
 * Otherwise one socket read could block the event loop for long: it holds hundreds of messages, and decoding 64 KiB of
 * output may take milliseconds.
 */
const SYNC_GROWTH_MAX = 16;
const SYNC_OUTPUT_BYTES_MIN = 1024;
/**
 * The limit on concurrent decompressions, each of which may allocate a maximum-size message. zlib returns from the
 * thread pool after every 16 KiB, so it takes several to keep the pool busy.
 */
const RUNNING_MAX = 8;

export type InflateResult =
  | { readonly ok: true; readonly message: Uint8Array }
  | { readonly ok: false; readonly code: GrpcCode; readonly message: string };

type Done = (result: InflateResult) => void;

/** Shared by all calls of a transport. */
export class Inflater {
  readonly #messageBytesMax: number;
  /** The messages waiting for the thread pool, oldest first. */
  readonly #waiting = new TransientMap<Done, Uint8Array>();
  #running = 0;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /**
   * Calls `done` synchronously for a small message, and later otherwise. `done` identifies the message, so it must be a
   * distinct function each time.
   */
  inflate(bytes: Uint8Array, done: Done): void {
    const result = bytes.length <= SYNC_BYTES_MAX ? this.#inflateSmall(bytes) : undefined;
    if (result !== undefined) {
      done(result);
      return;
    }
    this.#waiting.set(done, bytes);
    this.#runNext();
  }

  /** Drops the queued message, unless its decompression has started. */
  cancel(done: Done): void {
    this.#waiting.take(done);
  }

  /** Returns undefined if the output is too large for synchronous decompression. */
  #inflateSmall(bytes: Uint8Array): InflateResult | undefined {
    const inProportion = Math.max(SYNC_GROWTH_MAX * bytes.length, SYNC_OUTPUT_BYTES_MIN);
    const maxOutputLength = Math.min(inProportion, SYNC_OUTPUT_BYTES_MAX, this.#messageBytesMax);
    try {
      return inflated(gunzipSync(bytes, { maxOutputLength }));
    } catch (error) {
      const mayFit = isTooLarge(error) && maxOutputLength < this.#messageBytesMax;
      return mayFit ? undefined : failure(error, this.#messageBytesMax);
    }
  }

  #runNext(): void {
    const next = this.#running < RUNNING_MAX ? this.#waiting.shift() : undefined;
    if (next === undefined) return;
    const [done, bytes] = next;
    this.#running++;
    gunzip(bytes, { maxOutputLength: this.#messageBytesMax }, (error, message) => {
      this.#running--;
      this.#runNext();
      done(!error ? inflated(message) : failure(error, this.#messageBytesMax));
    });
  }
}

/**
 * Copies a short output. The output is a view that keeps zlib's 16 KiB buffer alive, while the memory accounting would
 * count only the view's length.
 */
function inflated(message: Uint8Array): InflateResult {
  return { ok: true, message: message.length < message.buffer.byteLength ? new Uint8Array(message) : message };
}

/** Maps zlib's error messages to Go's, which etcd's clients expect. */
const GO_TEXTS: Readonly<Record<string, string>> = {
  "incorrect header check": "gzip: invalid header",
  "incorrect data check": "gzip: invalid checksum",
  "unexpected end of file": "unexpected EOF",
};

function isTooLarge(error: unknown): boolean {
  return error instanceof Error && "code" in error && error.code === "ERR_BUFFER_TOO_LARGE";
}

function failure(error: unknown, messageBytesMax: number): InflateResult {
  if (isTooLarge(error)) {
    const message = `grpc: received message after decompression larger than max ${messageBytesMax}`;
    return { ok: false, code: GrpcCode.ResourceExhausted, message };
  }
  const reason = error instanceof Error ? (GO_TEXTS[error.message] ?? error.message) : String(error);
  return { ok: false, code: GrpcCode.Internal, message: `grpc: failed to decompress the message: ${reason}` };
}
