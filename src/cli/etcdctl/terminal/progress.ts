/** A progress line on stderr for long operations. Nothing is printed if stderr is not a terminal. */
import { isatty } from "node:tty";
import type { Clock } from "../../../base/io/clock.ts";
import { writeError } from "../../print/output.ts";

const PERIOD_MS = 200;

export class Progress {
  readonly #clock: Clock;
  readonly #isShown: boolean;
  #nextMs = 0;
  #width = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#isShown = isatty(2);
  }

  /** Replaces the progress line, at most five times a second. */
  show(text: string): void {
    if (!this.#isShown || this.#clock.now() < this.#nextMs) return;
    this.#nextMs = this.#clock.now() + PERIOD_MS;
    writeError(`\r${text.padEnd(this.#width)}`);
    this.#width = text.length;
  }

  /** Erases the progress line. */
  end(): void {
    if (this.#width > 0) writeError(`\r${" ".repeat(this.#width)}\r`);
    this.#width = 0;
  }
}
