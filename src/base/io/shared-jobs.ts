/**
 * Concurrent callers with the same key share one job, like Go's singleflight. The job is cancelled once all its callers
 * have cancelled.
 */
import { type QueuedCaller, whenCancelled } from "../cancellation.ts";
import { etcdError } from "../errors/etcd-error.ts";

interface Job<T> extends QueuedCaller {
  cancelled: boolean;
  readonly outcomes: Set<PromiseWithResolvers<T>>;
}

export class SharedJobs<T> {
  readonly #jobs: Map<string, Job<T>> = new Map();

  /**
   * Joins the running job for `key`, or calls `start` if there is none. Rejects with Canceled as soon as this caller
   * cancels.
   */
  async run(key: string, start: (callers: QueuedCaller) => Promise<T>, caller?: QueuedCaller): Promise<T> {
    if (caller?.cancelled) throw etcdError("Canceled");
    const job = this.#jobs.get(key) ?? this.#start(key, start, caller);
    const outcome = Promise.withResolvers<T>();
    job.outcomes.add(outcome);
    const leave = (): void => {
      outcome.reject(etcdError("Canceled"));
      job.outcomes.delete(outcome);
      if (job.outcomes.size > 0) return;
      this.#forget(key, job);
      job.cancelled = true;
      job.onCancel?.();
    };
    const forget = caller && whenCancelled(caller, leave);
    try {
      return await outcome.promise;
    } finally {
      forget?.();
    }
  }

  #start(key: string, start: (callers: QueuedCaller) => Promise<T>, first: QueuedCaller | undefined): Job<T> {
    const job: Job<T> = { cancelled: false, onCancel: undefined, connection: first?.connection, outcomes: new Set() };
    const end = (settle: (outcome: PromiseWithResolvers<T>) => void): void => {
      this.#forget(key, job);
      for (const outcome of job.outcomes) settle(outcome);
    };
    start(job).then(
      (value) => end(({ resolve }) => resolve(value)),
      (error: unknown) => end(({ reject }) => reject(error)),
    );
    this.#jobs.set(key, job);
    return job;
  }

  /**
   * Unregisters a job. The check is needed because a cancelled job may finish after a new job with the same key has
   * started.
   */
  #forget(key: string, job: Job<T>): void {
    if (this.#jobs.get(key) === job) this.#jobs.delete(key);
  }
}
