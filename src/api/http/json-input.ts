/**
 * Messages from the bodies of gateway requests: the values of a stream of JSON one after the other, each turned into
 * the bytes of its protobuf message. Refusals have the words of Go's encoding/json (not JSON) and protojson (not this
 * message).
 */
import type { Asker } from "../../base/cancellation.ts";
import { EtcdError } from "../../base/errors/etcd-error.ts";
import { GrowingBytes } from "../../base/memory/growing-bytes.ts";
import { type Clock, yieldTurn } from "../../io/clock.ts";
import type { LongJobs } from "../../io/long-jobs.ts";
import type { Semaphore } from "../../io/semaphore.ts";
import { ClientGoneError } from "../../net/transport/http/http-exchange.ts";
import type { Charge } from "../../net/transport/socket/charge.ts";
import { readJsonMessage } from "../../proto/json-reader.ts";
import type { MessageCodec } from "../../proto/message-codec.ts";
import { ProtoError } from "../../proto/proto-error.ts";
import { JsonScanner, type ScanResult } from "./json-scanner.ts";

/** What is looked at in one turn of the loop. */
const SLICE_BYTES = 65_536;
/** What each piece and each value counts for, beside its bytes. */
const OVERHEAD_BYTES = 512;
/** Work on more than this is a long job. */
const SHORT_BYTES = 16_384;

export interface JsonSource {
  readonly pieces: AsyncIterable<Uint8Array>;
  /** Of all of them; 0 when that is not known. */
  readonly announcedBytes: number;
  /** Has the value that is arriving, or else the last one: whoever got its message may keep that. */
  readonly charge: Charge;
  /** A large value that waits for its conversion is dropped when this one goes away. */
  readonly asker: Asker;
}

export interface JsonInputOptions {
  /** Of one value. */
  readonly bytesMax: number;
  readonly clock: Clock;
  /** Shared by all inputs: hundreds of large requests hold the event loop no longer than one. */
  readonly jobs: LongJobs;
  /** For large values, shared too: one that is being converted may take twenty times its size. */
  readonly conversions: Semaphore;
}

export type InputResult =
  | { readonly kind: "message"; readonly bytes: Uint8Array }
  /** Nothing but white space was left. */
  | { readonly kind: "end" }
  | { readonly kind: "error"; readonly reason: string }
  /** The value is larger than allowed. */
  | { readonly kind: "oversized" };

/**
 * Reads messages of one type. `next` must be awaited before it is called again. Rejects with what the source rejects
 * with, or with ClientGoneError.
 */
export class JsonInput {
  readonly #source: AsyncIterator<Uint8Array>;
  readonly #codec: MessageCodec<object>;
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #jobs: LongJobs;
  readonly #conversions: Semaphore;
  readonly #asker: Asker;
  readonly #announcedBytes: number;
  readonly #charge: Charge;
  readonly #scanner: JsonScanner;
  readonly #buffer: GrowingBytes;
  /** Bytes of the buffer that the scanner has seen. */
  #scanned: number;
  /** Looked at since others last had a turn. */
  #sliceBytes: number;
  #final: boolean;

  constructor(source: JsonSource, codec: MessageCodec<object>, options: JsonInputOptions) {
    this.#source = source.pieces[Symbol.asyncIterator]();
    this.#announcedBytes = Math.min(source.announcedBytes, options.bytesMax);
    this.#codec = codec;
    this.#bytesMax = options.bytesMax;
    this.#clock = options.clock;
    this.#jobs = options.jobs;
    this.#conversions = options.conversions;
    this.#asker = source.asker;
    this.#charge = source.charge;
    this.#scanner = new JsonScanner();
    this.#buffer = new GrowingBytes();
    this.#scanned = 0;
    this.#sliceBytes = 0;
    this.#final = false;
  }

  async next(): Promise<InputResult> {
    for (;;) {
      if (this.#sliceBytes >= SLICE_BYTES) await this.#nextSlice();
      const { bytes } = this.#buffer;
      // Not by what has arrived: that may be thousands of short values.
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
      const piece = await this.#source.next();
      if (piece.done === true) this.#final = true;
      else if (this.#buffer.bytes.length + piece.value.length > this.#bytesMax) return { kind: "oversized" };
      else this.#append(piece.value);
    }
  }

  /**
   * Reads on and on until the source ends, without keeping anything: a client whose body is not read is not heard going
   * away.
   */
  async discard(): Promise<void> {
    this.#buffer.drop();
    while (!this.#final) {
      this.#final = (await this.#source.next()).done === true;
      this.#sliceBytes += OVERHEAD_BYTES;
      if (this.#sliceBytes >= SLICE_BYTES) await this.#nextSlice();
    }
  }

  #append(piece: Uint8Array): void {
    this.#buffer.append(piece, this.#announcedBytes);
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
      return await (isLong ? this.#conversions.run(convert, this.#asker) : convert());
    } catch (error) {
      if (error instanceof ProtoError) return { kind: "error", reason: error.message };
      // The only such error here is the queue's Canceled.
      throw error instanceof EtcdError ? new ClientGoneError("the client went away") : error;
    }
  }
}

function* encodeJson(codec: MessageCodec<object>, json: Uint8Array): Generator<void, Uint8Array, void> {
  return codec.encode(yield* readJsonMessage(codec, json));
}
