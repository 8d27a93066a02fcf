/**
 * Questions to the leader that wait for one of a limited number of requests. If a request fails, so do its questions.
 */
import { Fifo } from "../../base/collections/fifo.ts";
import type { Clock, Timer } from "../../io/clock.ts";

/**
 * How requests are made. Each that is under way takes a connection, and hundreds of TLS handshakes at once would take
 * longer than leases live.
 */
export interface Pace {
  /** In one request. */
  readonly questionsMax: number;
  readonly requestsAtOnce: number;
  /** While questions wait, one more request begins so often: the leader may be far away, or a connection dead. */
  readonly growthMs: number;
}

/** Of each queue. */
const REQUESTS_MAX = 256;

export interface Question<Answer> {
  readonly isWanted: () => boolean;
  /** Undefined: it was no longer wanted when its turn came. */
  readonly settle: (answer: Answer | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class RequestQueue<Q extends Question<never>> {
  readonly #clock: Clock;
  readonly #pace: Pace;
  readonly #send: (questions: readonly Q[]) => Promise<void>;
  readonly #waiting: Fifo<Q>;
  #requests: number;
  #growth: Timer | undefined;

  constructor(clock: Clock, pace: Pace, send: (questions: readonly Q[]) => Promise<void>) {
    this.#clock = clock;
    this.#pace = pace;
    this.#send = send;
    this.#waiting = new Fifo();
    this.#requests = 0;
    this.#growth = undefined;
  }

  add(question: Q): void {
    this.#waiting.push(question);
    if (this.#requests < this.#pace.requestsAtOnce) void this.#sendAll();
    else this.#growth ??= this.#clock.setRepeating(this.#pace.growthMs, () => void this.#sendAll());
  }

  /** One request after the other, until nothing waits. */
  async #sendAll(): Promise<void> {
    if (this.#requests >= REQUESTS_MAX) return;
    this.#requests++;
    // Those that were read with this one are about to be added.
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
    while (taken.length < this.#pace.questionsMax && this.#waiting.length > 0) {
      const question = this.#waiting.shift()!;
      if (question.isWanted()) taken.push(question);
      else question.settle(undefined);
    }
    if (this.#waiting.length === 0) {
      this.#growth?.cancel();
      this.#growth = undefined;
    }
    return taken;
  }
}
