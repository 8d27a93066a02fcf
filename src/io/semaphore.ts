/**
 * Lets a limited number of jobs run at once. The others wait, and leave when their asker goes away. The hosts of the
 * askers take turns, so one that floods the queue delays little but its own jobs, which begin in order.
 */
import { type Asker, whenCancelled } from "../base/cancellation.ts";
import { FairQueue } from "../base/collections/fair-queue.ts";
import { type EtcdError, etcdError } from "../base/errors/etcd-error.ts";

/** Ends a wait: the job begins, unless it is refused. */
type Waiter = (refusal?: EtcdError) => void;

/** Its address without the port. */
function hostOf(asker: Asker | undefined): string {
  return asker?.connection?.remoteAddress.replace(/:\d+$/, "") ?? "";
}

export class Semaphore {
  readonly #activeMax: number;
  readonly #waitingMax: number;
  readonly #waiting: FairQueue<Waiter>;
  #active: number;

  constructor(limits: { readonly activeMax: number; readonly waitingMax?: number }) {
    this.#activeMax = limits.activeMax;
    this.#waitingMax = limits.waitingMax ?? Number.POSITIVE_INFINITY;
    this.#waiting = new FairQueue();
    this.#active = 0;
  }

  /**
   * A job that has begun is done to its end. One that has not is rejected with Canceled, or with RequestTooManyRequests
   * when the queue is full and its host has most of the places.
   */
  async run<T>(job: () => Promise<T>, asker?: Asker): Promise<T> {
    if (this.#active < this.#activeMax) this.#active++;
    else await this.#place(asker);
    try {
      return await job();
    } finally {
      // Whoever ends hands its place over.
      const next = this.#waiting.shift();
      if (next === undefined) this.#active--;
      else next();
    }
  }

  #place(asker: Asker | undefined): Promise<void> {
    if (asker?.cancelled) throw etcdError("Canceled");
    const host = hostOf(asker);
    if (this.#waiting.size >= this.#waitingMax) {
      const displaced = this.#waiting.displaceFor(host);
      if (displaced === undefined) throw etcdError("RequestTooManyRequests");
      displaced(etcdError("RequestTooManyRequests"));
    }
    return new Promise((resolve, reject) => {
      const waiter: Waiter = (refusal) => {
        this.#waiting.delete(host, waiter);
        forget?.();
        if (refusal === undefined) resolve();
        else reject(refusal);
      };
      const forget = asker && whenCancelled(asker, () => waiter(etcdError("Canceled")));
      this.#waiting.add(host, waiter);
    });
  }
}
