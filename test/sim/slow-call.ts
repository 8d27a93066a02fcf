/** A call whose client reads the response slowly, and sometimes disconnects in the middle. */
import type { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import { FakeCall } from "../support/fake-call.ts";
import type { ProcessClock } from "./process-clock.ts";
import type { SeededRandom } from "./random.ts";

interface CallError {
  readonly code: GrpcCode;
  readonly message: string;
}

export class SlowCall extends FakeCall {
  readonly #clock: ProcessClock;
  readonly #random: SeededRandom;
  readonly #settle: (error: CallError | undefined) => void;
  readonly #pauseMs: number;

  constructor(options: {
    clock: ProcessClock;
    random: SeededRandom;
    /** Called once, unless the client has disconnected. */
    settle: (error: CallError | undefined) => void;
  }) {
    super();
    this.#clock = options.clock;
    this.#random = options.random;
    this.#settle = options.settle;
    this.#pauseMs = [5, 50, 200][options.random.integer(3)]!;
  }

  get messages(): readonly Uint8Array[] {
    return this.sent;
  }

  override send(...parts: Uint8Array[]): boolean {
    super.send(...parts);
    return this.#takeLater();
  }

  override beginMessage(messageBytes: number): boolean {
    super.beginMessage(messageBytes);
    return this.#takeLater();
  }

  override continueMessage(...parts: Uint8Array[]): boolean {
    return super.continueMessage(...parts) && this.#takeLater();
  }

  #takeLater(): boolean {
    this.#clock.setTimer(this.#random.integer(2 * this.#pauseMs), () => {
      if (this.finished) return;
      if (this.#random.chance(0.005)) this.cancel();
      else this.onDrain?.();
    });
    return false;
  }

  override cancel(): void {
    if (!this.finished) super.cancel();
  }

  override end(): void {
    if (this.finished) return;
    super.end();
    this.#settle(undefined);
  }

  override fail(error: CallError): void {
    if (this.finished) return;
    super.fail(error);
    this.#settle(error);
  }
}
