/**
 * Renewals of leases on their way from a follower to one leader. DIVERGES: etcd makes a request for each, on as many connections. Here those that come
 * together go together (ADR 0051). One goes alone if the leader cannot renew it at once, or knows no batches.
 */

import { Fifo } from "../../base/fifo.ts";
import { BATCH_LEASES_MAX, NOT_RENEWED } from "../../codec/lease-batch.ts";
import type { Clock, Timer } from "../../io/clock.ts";
import type { PeerRequests } from "../peer-transport.ts";

/** How requests are made. Each that is under way takes a connection, and hundreds of TLS handshakes at once would take longer than leases live. */
interface Pace {
  /** In one request. */
  readonly renewalsMax: number;
  readonly requestsAtOnce: number;
  /** While renewals wait, one more request begins so often: the leader may be far away, or a connection dead. */
  readonly growthMs: number;
}

const BATCHES: Pace = { renewalsMax: BATCH_LEASES_MAX, requestsAtOnce: 4, growthMs: 250 };
const SINGLES: Pace = { renewalsMax: 1, requestsAtOnce: 16, growthMs: 50 };
/** Of each kind. */
const REQUESTS_MAX = 256;
/** A leader that knew no batches is asked again after so long: its program may have been replaced. */
const WITHOUT_BATCHES_MS = 60_000;

type LeaseRequests = Pick<PeerRequests, "renewLease" | "renewLeases">;

interface Renewal {
  readonly id: bigint;
  readonly isWanted: () => boolean;
  readonly settle: (ttlSeconds: number | undefined) => void;
  readonly reject: (error: unknown) => void;
}

export class ForwardedRenewals {
  readonly peerUrls: readonly string[];
  readonly #requests: LeaseRequests;
  readonly #clock: Clock;
  readonly #batches: RequestQueue;
  readonly #singles: RequestQueue;
  #withoutBatchesUntilMs: number;

  constructor(peerUrls: readonly string[], requests: LeaseRequests, clock: Clock) {
    this.peerUrls = peerUrls;
    this.#requests = requests;
    this.#clock = clock;
    this.#batches = new RequestQueue(clock, BATCHES, (batch) => this.#sendBatch(batch));
    this.#singles = new RequestQueue(clock, SINGLES, async ([only]) =>
      only!.settle(await requests.renewLease(peerUrls, only!.id)),
    );
    this.#withoutBatchesUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** As `PeerRequests.renewLease`. Undefined: it was not sent, since it was no longer wanted when its turn came. */
  renew(id: bigint, isWanted: () => boolean): Promise<number | undefined> {
    const queue = this.#clock.now() < this.#withoutBatchesUntilMs ? this.#singles : this.#batches;
    return new Promise((settle, reject) => queue.add({ id, isWanted, settle, reject }));
  }

  async #sendBatch(batch: readonly Renewal[]): Promise<void> {
    const ids = batch.map(({ id }) => id);
    const ttls = await this.#requests.renewLeases(this.peerUrls, ids);
    if (ttls === undefined) this.#withoutBatchesUntilMs = this.#clock.now() + WITHOUT_BATCHES_MS;
    for (const [at, renewal] of batch.entries()) {
      const ttlSeconds = ttls?.[at] ?? NOT_RENEWED;
      if (ttlSeconds === NOT_RENEWED) this.#singles.add(renewal);
      else renewal.settle(ttlSeconds);
    }
  }
}

/** Renewals that wait for one of a limited number of requests. If a request fails, so do its renewals. */
class RequestQueue {
  readonly #clock: Clock;
  readonly #pace: Pace;
  readonly #send: (renewals: readonly Renewal[]) => Promise<void>;
  readonly #waiting: Fifo<Renewal>;
  #requests: number;
  #growth: Timer | undefined;

  constructor(clock: Clock, pace: Pace, send: (renewals: readonly Renewal[]) => Promise<void>) {
    this.#clock = clock;
    this.#pace = pace;
    this.#send = send;
    this.#waiting = new Fifo();
    this.#requests = 0;
    this.#growth = undefined;
  }

  add(renewal: Renewal): void {
    this.#waiting.push(renewal);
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

  #take(): Renewal[] {
    const taken: Renewal[] = [];
    while (taken.length < this.#pace.renewalsMax && this.#waiting.length > 0) {
      const renewal = this.#waiting.shift()!;
      if (renewal.isWanted()) taken.push(renewal);
      else renewal.settle(undefined);
    }
    if (this.#waiting.length === 0) {
      this.#growth?.cancel();
      this.#growth = undefined;
    }
    return taken;
  }
}
