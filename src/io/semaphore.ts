/** Lets a limited number of jobs run at once. The others wait in order, and leave when their asker goes away. */
import { type Cancellable, whenCancelled } from "../base/cancellation.ts";
import { etcdError } from "../base/etcd-error.ts";

export class Semaphore {
  readonly #activeMax: number;
  readonly #waitingMax: number;
  readonly #waiting: Set<() => void>;
  #active: number;

  constructor(limits: { readonly activeMax: number; readonly waitingMax?: number }) {
    this.#activeMax = limits.activeMax;
    this.#waitingMax = limits.waitingMax ?? Number.POSITIVE_INFINITY;
    this.#waiting = new Set();
    this.#active = 0;
  }

  /** A job that has begun is done to its end. Rejects with Canceled or RequestTooManyRequests for one that has not. */
  async run<T>(job: () => Promise<T>, asker?: Cancellable): Promise<T> {
    if (this.#active < this.#activeMax) this.#active++;
    else await this.#place(asker);
    try {
      return await job();
    } finally {
      // Whoever ends hands its place over.
      const [next] = this.#waiting;
      if (next === undefined) this.#active--;
      else next();
    }
  }

  #place(asker: Cancellable | undefined): Promise<void> {
    if (asker?.cancelled) throw etcdError("Canceled");
    if (this.#waiting.size >= this.#waitingMax) throw etcdError("RequestTooManyRequests");
    return new Promise((resolve, reject) => {
      const leave = (): void => {
        this.#waiting.delete(begin);
        reject(etcdError("Canceled"));
      };
      const forget = asker && whenCancelled(asker, leave);
      const begin = (): void => {
        this.#waiting.delete(begin);
        forget?.();
        resolve();
      };
      this.#waiting.add(begin);
    });
  }
}
