/**
 * Those who ask for the same at the same time share one job (Go's singleflight). It is cancelled when the last of them
 * has gone away.
 */
import { type Asker, whenCancelled } from "../base/cancellation.ts";
import { etcdError } from "../base/errors/etcd-error.ts";
import { type Settlement, settlement } from "../base/settlement.ts";

interface Job<T> extends Asker {
  cancelled: boolean;
  readonly outcomes: Set<Settlement<T>>;
}

export class SharedJobs<T> {
  readonly #jobs: Map<string, Job<T>> = new Map();

  /** `start` is called unless a job of this key runs. Rejects with Canceled as soon as the asker goes away. */
  async run(key: string, start: (askers: Asker) => Promise<T>, asker?: Asker): Promise<T> {
    if (asker?.cancelled) throw etcdError("Canceled");
    const job = this.#jobs.get(key) ?? this.#start(key, start, asker);
    const outcome = settlement<T>();
    job.outcomes.add(outcome);
    const leave = (): void => {
      outcome.reject(etcdError("Canceled"));
      job.outcomes.delete(outcome);
      if (job.outcomes.size > 0) return;
      this.#forget(key, job);
      job.cancelled = true;
      job.onCancel?.();
    };
    const forget = asker && whenCancelled(asker, leave);
    try {
      return await outcome.promise;
    } finally {
      forget?.();
    }
  }

  #start(key: string, start: (askers: Asker) => Promise<T>, first: Asker | undefined): Job<T> {
    const job: Job<T> = { cancelled: false, onCancel: undefined, connection: first?.connection, outcomes: new Set() };
    const end = (settle: (outcome: Settlement<T>) => void): void => {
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

  /** A cancelled job may end after the next one of its key has begun. */
  #forget(key: string, job: Job<T>): void {
    if (this.#jobs.get(key) === job) this.#jobs.delete(key);
  }
}
