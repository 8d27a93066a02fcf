/**
 * Reads a gateway request body as a stream of JSON values, and converts each into an encoded protobuf message. Errors
 * have the texts of Go's encoding/json (invalid JSON) and protojson (valid JSON that does not match the message).
 */
import type { QueuedCaller } from "../../../base/cancellation.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { type Clock, yieldTurn } from "../../../base/io/clock.ts";
import type { LongJobs } from "../../../base/io/long-jobs.ts";
import type { Semaphore } from "../../../base/io/semaphore.ts";
import { GrowingBytes } from "../../../base/memory/growing-bytes.ts";
import { readJsonMessage } from "../../../base/proto/json-reader.ts";
import type { MessageCodec } from "../../../base/proto/message-codec.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { ClientGoneError } from "../../../wire/http/http-exchange.ts";
import type { Charge } from "../../../wire/socket/charge.ts";
import { JsonScanner, type ScanResult } from "./json-scanner.ts";

/** The number of bytes that are scanned per turn. */
const SLICE_BYTES = 65_536;
/** The fixed cost of each chunk and each JSON value, which counts towards `SLICE_BYTES` in addition to its bytes. */
const OVERHEAD_BYTES = 512;
/**
 * Values larger than this are scanned and converted in steps, through the shared scheduler for long work
 * (long-jobs.ts).
 */
const SHORT_BYTES = 16_384;

export interface JsonSource {
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The body's declared total length, or 0 if it is unknown. */
  readonly announcedBytes: number;
  /**
   * Counts the value being received against the clients' memory budget (charge.ts). Between values it counts the
   * previous value, because the consumer may still retain that message.
   */
  readonly charge: Charge;
  /** The requesting client. If it disconnects, a large value that is queued for conversion is dropped. */
  readonly caller: QueuedCaller;
}

export interface JsonInputOptions {
  /** The maximum size of one JSON value. */
  readonly bytesMax: number;
  readonly clock: Clock;
  /**
   * The scheduler for long work. All inputs share it, so hundreds of large requests block the event loop no longer than
   * one does.
   */
  readonly jobs: LongJobs;
  /**
   * Limits concurrent conversions of large values across all inputs. A conversion can need twenty times the value's
   * size in memory.
   */
  readonly conversions: Semaphore;
}

export type InputResult =
  | { readonly kind: "message"; readonly bytes: Uint8Array }
  /** The body has ended, and only white space remained. */
  | { readonly kind: "end" }
  | { readonly kind: "error"; readonly reason: string }
  /** The JSON value is larger than `bytesMax`. */
  | { readonly kind: "oversized" };

/**
 * Reads messages of one type from a body. `next` must be awaited before it is called again. It rejects with the
 * source's error, or with ClientGoneError.
 */
export class JsonInput {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #codec: MessageCodec<object>;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #jobs: LongJobs;
  readonly #conversions: Semaphore;
  readonly #caller: QueuedCaller;
  readonly #announcedBytes: number;
  readonly #charge: Charge;
  readonly #scanner = new JsonScanner();
  readonly #buffer = new GrowingBytes();
  /** The number of bytes in the buffer that have been scanned. */
  #scanned = 0;
  /** The number of bytes processed since this input last yielded to the event loop. */
  #sliceBytes = 0;
  #final = false;

  constructor(source: JsonSource, codec: MessageCodec<object>, options: JsonInputOptions) {
    this.#source = source.chunks[Symbol.asyncIterator]();
    this.#announcedBytes = Math.min(source.announcedBytes, options.bytesMax);
    this.#codec = codec;
    this.#bytesMax = options.bytesMax;
    this.#clock = options.clock;
    this.#jobs = options.jobs;
    this.#conversions = options.conversions;
    this.#caller = source.caller;
    this.#charge = source.charge;
  }

  async next(): Promise<InputResult> {
    for (;;) {
      if (this.#sliceBytes >= SLICE_BYTES) await this.#nextSlice();
      const { bytes } = this.#buffer;
      // Judge by the length of the current value. The buffer's length could be due to thousands of short values.
      const isLong = this.#scanned >= SHORT_BYTES;
      const end = Math.min(bytes.length, isLong ? this.#scanned + SLICE_BYTES : SHORT_BYTES);
      const isAll = end === bytes.length;
      const scan = (): ScanResult => this.#scanner.scan(bytes.subarray(0, end), this.#scanned, this.#final && isAll);
      const found = isLong ? await this.#jobs.run(scan) : scan();
      if (found.kind === "error") return found;
      this.#sliceBytes += OVERHEAD_BYTES + (found.kind === "value" ? found.end : end) - this.#scanned;
      if (found.kind === "value") {
        this.#drop(found.end);
        return this.#messageOf(bytes.subarray(found.start, found.end));
      }
      if (found.blank) this.#drop(end);
      else {
        this.#scanned = end;
        this.#count();
      }
      if (!isAll) continue;
      if (this.#final) return { kind: "end" };
      const chunk = await this.#source.next();
      if (chunk.done === true) this.#final = true;
      else if (this.#buffer.bytes.length + chunk.value.length > this.#bytesMax) return { kind: "oversized" };
      else this.#append(chunk.value);
    }
  }

  /** Reads and discards the rest of the body. The server only notices a disconnect while it is reading. */
  async discard(): Promise<void> {
    this.#buffer.drop();
    while (!this.#final) {
      this.#final = (await this.#source.next()).done === true;
      this.#sliceBytes += OVERHEAD_BYTES;
      if (this.#sliceBytes >= SLICE_BYTES) await this.#nextSlice();
    }
  }

  #append(chunk: Uint8Array): void {
    this.#buffer.append(chunk, this.#announcedBytes);
    this.#count();
  }

  #count(): void {
    this.#charge.set("body", this.#buffer.heldBytes + this.#scanner.heldBytes);
  }

  #drop(bytes: number): void {
    this.#buffer.drop(bytes);
    this.#scanned = 0;
  }

  #nextSlice(): Promise<void> {
    this.#sliceBytes = 0;
    return yieldTurn(this.#clock);
  }

  async #messageOf(value: Uint8Array): Promise<InputResult> {
    const isLong = value.length > SHORT_BYTES;
    const convert = async (): Promise<InputResult> => {
      const steps = encodeJson(this.#codec, value);
      for (;;) {
        const step = isLong ? await this.#jobs.run(() => steps.next()) : steps.next();
        if (step.done) return { kind: "message", bytes: step.value };
      }
    };
    try {
      return await (isLong ? this.#conversions.run(convert, this.#caller) : convert());
    } catch (error) {
      if (error instanceof ProtoError) return { kind: "error", reason: error.message };
      // The only EtcdError possible here is Canceled, from the semaphore's queue.
      throw error instanceof EtcdError ? new ClientGoneError("the client went away") : error;
    }
  }
}

function* encodeJson(codec: MessageCodec<object>, json: Uint8Array): Generator<void, Uint8Array, void> {
  return codec.encode(yield* readJsonMessage(codec, json));
}
