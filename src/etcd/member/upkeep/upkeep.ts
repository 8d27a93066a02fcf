/** The list of a member's background jobs. They start and stop with the member. */
import { assert } from "../../../base/assert.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { Job } from "./job.ts";

export class Upkeep {
  readonly #logger: Logger;
  readonly #jobs: Job[] = [];
  #isStarted = false;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Jobs start in the order in which they were added. `undefined` stands for a job that is switched off. */
  add(...jobs: readonly (Job | undefined)[]): void {
    assert(!this.#isStarted, "jobs are added before the member starts");
    this.#jobs.push(...jobs.filter((job) => job !== undefined));
  }

  start(): void {
    this.#isStarted = true;
    for (const job of this.#jobs) job.start();
  }

  /** Stops all jobs concurrently, and resolves when all have stopped. A job that fails to stop is logged. */
  async stop(): Promise<void> {
    for (const result of await Promise.allSettled(this.#jobs.map(async (job) => job.stop()))) {
      if (result.status === "rejected")
        this.#logger.warn("failed to stop a background job", { error: reasonOf(result.reason) });
    }
  }
}
