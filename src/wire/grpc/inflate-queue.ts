/**
 * Keeps one call's request messages in order while some of them are being decompressed (inline or in the thread pool)
 * or wait for the scheduler of expensive requests (request-turns.ts).
 */
import { Fifo } from "../../base/collections/fifo.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { InflateResult, Inflater } from "./inflater.ts";

/** The call that the messages belong to. */
export interface InflateOwner {
  readonly finished: boolean;
  /**
   * While true, nothing is decompressed until {@link InflateQueue.resume}. The reason is that the data that the
   * stream's window still admits could inflate to a gigabyte.
   */
  readonly receivingPaused: boolean;
  /** Schedules `handOver` for a message of this size. It runs immediately, or later unless the call finishes first. */
  inTurn(bytes: number, handOver: () => void): void;
  takeInflated(message: Uint8Array): void;
  refuse(code: GrpcCode, message: string): void;
  /** Adjusts the count of bytes buffered for the call. `bytes` may be negative. */
  gather(bytes: number): void;
  /**
   * Called when a message starts to be decompressed or to wait. The owner should withhold flow-control credit until
   * `onInflatedAll`.
   */
  onInflating(): void;
  /** Called when all queued messages have been delivered. */
  onInflatedAll(): void;
}

/** The memory overhead of a queued message. It matters because one flow-control window holds 200,000 empty messages. */
const WAITING_BYTES = 200;

interface WaitingMessage {
  readonly format: number;
  readonly message: Uint8Array;
}

export class InflateQueue {
  readonly #owner: InflateOwner;
  readonly #encoding: string;
  readonly #inflater: Inflater;
  readonly #waiting = new Fifo<WaitingMessage>();
  #working = false;
  #awaitsTurn = false;
  /** The completion callback of the message that is being decompressed, if any. */
  #inflating: ((result: InflateResult) => void) | undefined;

  constructor(owner: InflateOwner, encoding: string, inflater: Inflater) {
    this.#owner = owner;
    this.#encoding = encoding;
    this.#inflater = inflater;
  }

  /** True if no message is queued, being decompressed, or being delivered. */
  get idle(): boolean {
    return this.#waiting.length === 0 && !this.#working && !this.#isBlocked;
  }

  get #isBlocked(): boolean {
    return this.#inflating !== undefined || this.#awaitsTurn;
  }

  /** Queues a copy of the message, because it may be processed later or on another thread. */
  push(format: number, message: Uint8Array): void {
    this.#waiting.push({ format, message: message.slice() });
    this.#owner.gather(message.length + WAITING_BYTES);
    this.#work();
  }

  resume(): void {
    if (this.#waiting.length > 0) this.#work();
  }

  /** Cancels a pending decompression. Called when the call has finished. */
  close(): void {
    if (this.#inflating !== undefined) this.#inflater.cancel(this.#inflating);
  }

  #work(): void {
    if (this.#working) return;
    this.#working = true;
    while (this.#waiting.length > 0 && !this.#isBlocked && !this.#owner.finished && !this.#owner.receivingPaused) {
      const { format, message } = this.#waiting.shift()!;
      if (format === 0) {
        this.#forget(message);
        this.#handOver(message);
      } else this.#inflate(format, message);
    }
    this.#working = false;
    if (this.idle && !this.#owner.finished) this.#owner.onInflatedAll();
  }

  #forget(message: Uint8Array): void {
    this.#owner.gather(-message.length - WAITING_BYTES);
  }

  #inflate(format: number, message: Uint8Array): void {
    const owner = this.#owner;
    if (format !== 1) {
      owner.refuse(GrpcCode.Internal, `grpc: received unexpected payload format ${format}`);
    } else if (this.#encoding !== "gzip") {
      owner.refuse(GrpcCode.Internal, "grpc: compressed flag set with identity or empty encoding");
    } else {
      const done = (result: InflateResult): void => {
        this.#forget(message);
        this.#onInflated(result);
      };
      this.#inflating = done;
      owner.onInflating();
      this.#inflater.inflate(message, done);
    }
  }

  #onInflated(result: InflateResult): void {
    this.#inflating = undefined;
    if (this.#owner.finished) return;
    if (!result.ok) {
      this.#owner.refuse(result.code, result.message);
      return;
    }
    this.#handOver(result.message);
  }

  #handOver(message: Uint8Array): void {
    const owner = this.#owner;
    let heldBytes = 0;
    let isTaken = false;
    this.#awaitsTurn = true;
    owner.inTurn(message.length, () => {
      isTaken = true;
      owner.gather(-heldBytes);
      owner.takeInflated(message);
      this.#awaitsTurn = false;
      this.#work();
    });
    // The callback may already have run. Check `isTaken` rather than `#awaitsTurn`, which by now may refer to the next
    // message.
    if (isTaken) return;
    heldBytes = message.length;
    owner.onInflating();
    owner.gather(heldBytes);
  }
}
