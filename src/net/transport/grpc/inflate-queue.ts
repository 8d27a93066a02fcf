/**
 * Request messages of one call that are compressed or wait for a turn, and those behind them: they come out in order,
 * whether inflated at once or off the main thread.
 */
import { Fifo } from "../../../base/collections/fifo.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { InflateResult, Inflater } from "./inflater.ts";

/** The call that the messages belong to. */
export interface InflateOwner {
  readonly finished: boolean;
  /** Until {@link InflateQueue.resume}. What its window still lets in could inflate to a gigabyte. */
  readonly receivingPaused: boolean;
  /** Calls `handOver` for a message of so many bytes: at once, or later unless the call ends before. */
  inTurn(bytes: number, handOver: () => void): void;
  takeInflated(message: Uint8Array): void;
  refuse(code: GrpcCode, message: string): void;
  /** So many bytes more are held for the call, or fewer. */
  gather(bytes: number): void;
  /** An inflation or a wait begins: nothing more should come until everything has been handed over. */
  onInflating(): void;
  /** Everything has been handed over. */
  onInflatedAll(): void;
}

/** What a message that waits takes besides its bytes: a window holds 200,000 empty ones. */
const WAITING_BYTES = 200;

interface WaitingMessage {
  readonly format: number;
  readonly message: Uint8Array;
}

export class InflateQueue {
  readonly #owner: InflateOwner;
  readonly #encoding: string;
  readonly #inflater: Inflater;
  readonly #waiting: Fifo<WaitingMessage>;
  #working: boolean;
  #awaitsTurn: boolean;
  /** Gets the message that is with the inflater. */
  #inflating: ((result: InflateResult) => void) | undefined;

  constructor(owner: InflateOwner, encoding: string, inflater: Inflater) {
    this.#owner = owner;
    this.#encoding = encoding;
    this.#inflater = inflater;
    this.#waiting = new Fifo();
    this.#working = false;
    this.#awaitsTurn = false;
    this.#inflating = undefined;
  }

  /** False while messages are on their way out. */
  get idle(): boolean {
    return this.#waiting.length === 0 && !this.#working && !this.#isHeldUp;
  }

  get #isHeldUp(): boolean {
    return this.#inflating !== undefined || this.#awaitsTurn;
  }

  /** The message may wait or be inflated on another thread: it is copied. */
  push(format: number, message: Uint8Array): void {
    this.#waiting.push({ format, message: message.slice() });
    this.#owner.gather(message.length + WAITING_BYTES);
    this.#work();
  }

  resume(): void {
    if (this.#waiting.length > 0) this.#work();
  }

  /** The call has ended. */
  close(): void {
    if (this.#inflating !== undefined) this.#inflater.cancel(this.#inflating);
  }

  #work(): void {
    if (this.#working) return;
    this.#working = true;
    while (this.#waiting.length > 0 && !this.#isHeldUp && !this.#owner.finished && !this.#owner.receivingPaused) {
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
    // By now it may be the next message that awaits its turn.
    if (isTaken) return;
    heldBytes = message.length;
    owner.onInflating();
    owner.gather(heldBytes);
  }
}
