/**
 * Limits the number of concurrent jobs. Other jobs wait in a queue, and leave it when their caller cancels. The queue
 * is served round-robin by client host, so a host that floods it mostly delays its own jobs. The jobs of one host start
 * in order.
 */
import { type QueuedCaller, whenCancelled } from "../cancellation.ts";
import { FairQueue } from "../collections/fair-queue.ts";
import { type EtcdError, etcdError } from "../errors/etcd-error.ts";

/** Wakes a queued job. The job starts, or is rejected if an error is given. */
type Waiter = (error?: EtcdError) => void;

/** Returns the caller's remote address without the port. */
function hostOf(caller: QueuedCaller | undefined): string {
  return caller?.connection?.remoteAddress.replace(/:\d+$/, "") ?? "";
}

export class Semaphore {
  readonly #activeMax: number;
  readonly #waitingMax: number;
  readonly #waiting = new FairQueue<Waiter>();
  #active = 0;

  constructor(limits: { readonly activeMax: number; readonly waitingMax?: number }) {
    this.#activeMax = limits.activeMax;
    this.#waitingMax = limits.waitingMax ?? Number.POSITIVE_INFINITY;
  }

  /**
   * Runs `job` once a slot is free. A job that has started always runs to completion. A queued job is rejected with
   * Canceled if its caller cancels, or with RequestTooManyRequests if the queue is full and its host has the most
   * queued jobs.
   */
  async run<T>(job: () => Promise<T>, caller?: QueuedCaller): Promise<T> {
    if (this.#active < this.#activeMax) this.#active++;
    else await this.#waitForSlot(caller);
    try {
      return await job();
    } finally {
      // Hand the finished job's slot directly to the next waiter.
      const next = this.#waiting.shift();
      if (next === undefined) this.#active--;
      else next();
    }
  }

  #waitForSlot(caller: QueuedCaller | undefined): Promise<void> {
    if (caller?.cancelled) throw etcdError("Canceled");
    const host = hostOf(caller);
    if (this.#waiting.size >= this.#waitingMax) {
      const displaced = this.#waiting.evictFor(host);
      if (displaced === undefined) throw etcdError("RequestTooManyRequests");
      displaced(etcdError("RequestTooManyRequests"));
    }
    return new Promise((resolve, reject) => {
      const waiter: Waiter = (error) => {
        this.#waiting.delete(host, waiter);
        forget?.();
        if (error === undefined) resolve();
        else reject(error);
      };
      const forget = caller && whenCancelled(caller, () => waiter(etcdError("Canceled")));
      this.#waiting.add(host, waiter);
    });
  }
}
