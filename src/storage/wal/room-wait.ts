/** Retries writes that meet a full disk: every second, until there is room or the writer is closed. */
import type { Clock } from "../../io/clock.ts";
import { type FileError, isOutOfSpace } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";
import { Pauses } from "../../io/pauses.ts";

const RETRY_MS = 1000;

export class RoomWait {
  readonly #pauses: Pauses;
  readonly #log: Logger;
  /** What is written, for log lines. */
  readonly #what: string;
  #isEnded: boolean;
  #waiting: number;

  constructor(clock: Clock, log: Logger, what: string) {
    this.#pauses = new Pauses(clock);
    this.#log = log;
    this.#what = what;
    this.#isEnded = false;
    this.#waiting = 0;
  }

  /** A write has found no room, and has not ended since. */
  get isWaiting(): boolean {
    return this.#waiting > 0;
  }

  /** {@link end} was called. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /**
   * Resolves when an attempt has succeeded. Rejects at any other error, at one that `isFinal`, and after {@link end}
   * also when the disk is full.
   */
  async write(attempt: () => Promise<void>, isFinal?: (error: FileError) => boolean): Promise<void> {
    const mayWait = (error: unknown): error is FileError =>
      isOutOfSpace(error) && !this.#isEnded && isFinal?.(error) !== true;
    try {
      return await attempt();
    } catch (error) {
      if (!mayWait(error)) throw error;
      this.#log.error(`no room for ${this.#what}; waiting for space`, { error: error.message });
    }
    this.#waiting++;
    await this.#retry(attempt, mayWait).finally(() => this.#waiting--);
    this.#log.info(`there is room for ${this.#what} again`);
  }

  async #retry(attempt: () => Promise<void>, mayWait: (error: unknown) => boolean): Promise<void> {
    for (;;) {
      await this.#pauses.wait(RETRY_MS);
      try {
        return await attempt();
      } catch (error) {
        if (!mayWait(error)) throw error;
      }
    }
  }

  /** Nobody waits any longer. */
  end(): void {
    this.#isEnded = true;
    this.#pauses.end();
  }
}
