/** Retries writes that fail because the disk is full, once a second, until they succeed or the writer is closed. */
import type { Clock } from "../../../base/io/clock.ts";
import { type FileError, isOutOfSpace } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { Pauses } from "../../../base/io/pauses.ts";

const RETRY_MS = 1000;

export class DiskFullRetry {
  readonly #pauses: Pauses;
  readonly #log: Logger;
  /** A description of the data being written, for log messages. */
  readonly #what: string;
  #isEnded = false;
  #waiting = 0;

  constructor(clock: Clock, log: Logger, what: string) {
    this.#pauses = new Pauses(clock);
    this.#log = log;
    this.#what = what;
  }

  /** True while a write that ran out of space is being retried. */
  get isWaiting(): boolean {
    return this.#waiting > 0;
  }

  /** True once {@link end} has been called. */
  get isEnded(): boolean {
    return this.#isEnded;
  }

  /**
   * Calls `attempt` until it succeeds. Rejects on any error other than a full disk, on an error for which `isFinal` is
   * true, and, after {@link end}, on a full disk too.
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

  /** Stops retrying: pending and future writes fail if the disk is full. */
  end(): void {
    this.#isEnded = true;
    this.#pauses.end();
  }
}
