/**
 * Forwards lease renewals from a follower to one leader.
 * DIVERGES: etcd sends one request per renewal, each on its own connection. Here concurrent renewals are batched (ADR
 * 0051). A renewal is sent alone if the leader cannot perform it immediately, or does not support batches.
 */

import type { Clock } from "../../../base/io/clock.ts";
import { BATCH_LEASES_MAX, NOT_RENEWED } from "../../member/peer/format/lease-batch.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import { type Query, type QueueLimits, RequestQueue } from "./request-queue.ts";

const BATCHES: QueueLimits = { queriesMax: BATCH_LEASES_MAX, requestsAtOnce: 4, growthMs: 250 };
const SINGLES: QueueLimits = { queriesMax: 1, requestsAtOnce: 16, growthMs: 50 };
/** How long batching stays off for a leader that does not support it. The leader may be upgraded meanwhile. */
const WITHOUT_BATCHES_MS = 60_000;

type LeaseRequests = Pick<PeerRequests, "renewLease" | "renewLeases">;

interface Renewal extends Query<number> {
  readonly id: bigint;
}

export class ForwardedRenewals {
  readonly peerUrls: readonly string[];
  readonly #requests: LeaseRequests;
  readonly #clock: Clock;
  readonly #batches: RequestQueue<Renewal>;
  readonly #singles: RequestQueue<Renewal>;
  #withoutBatchesUntilMs = Number.NEGATIVE_INFINITY;

  constructor(peerUrls: readonly string[], requests: LeaseRequests, clock: Clock) {
    this.peerUrls = peerUrls;
    this.#requests = requests;
    this.#clock = clock;
    this.#batches = new RequestQueue(clock, BATCHES, (batch) => this.#sendBatch(batch));
    this.#singles = new RequestQueue(clock, SINGLES, async ([only]) =>
      only!.settle(await requests.renewLease(peerUrls, only!.id)),
    );
  }

  /**
   * Like `PeerRequests.renewLease`. Resolves to undefined, without sending, if `isWanted` returns false when the
   * renewal is dequeued.
   */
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
