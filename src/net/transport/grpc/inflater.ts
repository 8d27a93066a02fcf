/**
 * gzip-compressed request messages: small ones at once, larger ones off the main thread, a few at a time. The output of
 * each is bounded.
 */

import { gunzip, gunzipSync } from "node:zlib";
import { TransientMap } from "../../../base/collections/transient-map.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";

/** Compressed size up to which the loop is held: about 100 us. */
const SYNC_BYTES_MAX = 8192;
/** A small message may still inflate a thousandfold: beyond this it is done off the main thread. */
const SYNC_OUTPUT_BYTES_MAX = 65536;
/**
 * Nor beyond this many times its size, or the least: one read holds hundreds of messages, and to decode 64 KiB may take
 * milliseconds.
 */
const SYNC_GROWTH_MAX = 16;
const SYNC_OUTPUT_BYTES_MIN = 1024;
/**
 * Each may take a whole message of memory. An inflation goes to the thread pool and back for every 16 KiB, so several
 * keep the pool busy.
 */
const RUNNING_MAX = 8;

export type InflateResult =
  | { readonly ok: true; readonly message: Uint8Array }
  | { readonly ok: false; readonly code: GrpcCode; readonly message: string };

type Done = (result: InflateResult) => void;

/** For all calls of a transport. */
export class Inflater {
  readonly #messageBytesMax: number;
  /** In order. */
  readonly #waiting: TransientMap<Done, Uint8Array>;
  #running: number;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
    this.#waiting = new TransientMap();
    this.#running = 0;
  }

  /** `done`, a function of this message alone, is called before this returns for small ones, and later for others. */
  inflate(bytes: Uint8Array, done: Done): void {
    const result = bytes.length <= SYNC_BYTES_MAX ? this.#inflateSmall(bytes) : undefined;
    if (result !== undefined) {
      done(result);
      return;
    }
    this.#waiting.set(done, bytes);
    this.#runNext();
  }

  /** Forgets the message, unless its inflation has begun. */
  cancel(done: Done): void {
    this.#waiting.take(done);
  }

  /** Undefined when it inflates to too much for the loop. */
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

/** A short one is copied: it is a view of zlib's 16 KiB, and counts as its own bytes while it waits. */
function inflated(message: Uint8Array): InflateResult {
  return { ok: true, message: message.length < message.buffer.byteLength ? new Uint8Array(message) : message };
}

/** zlib's words and those of Go, which clients of etcd know. */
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
