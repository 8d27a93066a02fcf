/**
 * A queue of queries that a follower forwards to the leader, in a limited number of concurrent requests. One request
 * can carry several queries. If it fails, all of its queries fail.
 */
import { Fifo } from "../../../base/collections/fifo.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";

/**
 * The limits on batching and concurrency. Each request in flight needs a connection, and hundreds of simultaneous TLS
 * handshakes would take longer than a lease's TTL.
 */
export interface QueueLimits {
  /** The maximum number of queries in one request. */
  readonly queriesMax: number;
  readonly requestsAtOnce: number;
  /**
   * While queries are queued, one more concurrent request starts at this interval. The leader may be far away, or a
   * connection may be dead.
   */
  readonly growthMs: number;
}

/** The hard limit on concurrent requests per queue. */
const REQUESTS_MAX = 256;

export interface Query<Result> {
  readonly isWanted: () => boolean;
  /** Receives the response, or undefined if `isWanted` returned false when the query was dequeued. */
  readonly settle: (result: Result | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class RequestQueue<Q extends Query<never>> {
  readonly #clock: Clock;
  readonly #limits: QueueLimits;
  readonly #send: (queries: readonly Q[]) => Promise<void>;
  readonly #waiting = new Fifo<Q>();
  #requests = 0;
  #growth: Timer | undefined;

  constructor(clock: Clock, limits: QueueLimits, send: (queries: readonly Q[]) => Promise<void>) {
    this.#clock = clock;
    this.#limits = limits;
    this.#send = send;
  }

  add(query: Q): void {
    this.#waiting.push(query);
    if (this.#requests < this.#limits.requestsAtOnce) void this.#sendAll();
    else this.#growth ??= this.#clock.setRepeating(this.#limits.growthMs, () => void this.#sendAll());
  }

  /** Sends requests one after another until the queue is empty. */
  async #sendAll(): Promise<void> {
    if (this.#requests >= REQUESTS_MAX) return;
    this.#requests++;
    // Wait for one microtask, so that the other queries from the same socket read can join the batch.
    await Promise.resolve();
    for (let taken = this.#take(); taken.length > 0; taken = this.#take()) {
      try {
        await this.#send(taken);
      } catch (error) {
        for (const { reject } of taken) reject(error);
      }
    }
    this.#requests--;
  }

  #take(): Q[] {
    const taken: Q[] = [];
    while (taken.length < this.#limits.queriesMax && this.#waiting.length > 0) {
      const query = this.#waiting.shift()!;
      if (query.isWanted()) taken.push(query);
      else query.settle(undefined);
    }
    if (this.#waiting.length === 0) {
      this.#growth?.cancel();
      this.#growth = undefined;
    }
    return taken;
  }
}
