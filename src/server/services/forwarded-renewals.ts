/**
 * Renewals of leases on their way from a follower to one leader. DIVERGES: etcd makes a request for each, on as many connections. Here those that come
 * together go together (ADR 0051). One goes alone if the leader cannot renew it at once, or knows no batches.
 */

import { Fifo } from "../../base/fifo.ts";
import { BATCH_LEASES_MAX, NOT_RENEWED } from "../../codec/lease-batch.ts";
import type { Clock } from "../../io/clock.ts";
import type { PeerRequests } from "../peer-transport.ts";

/** Requests under way, each on a connection. Several batches, so that a lost packet or a long way does not hold up all renewals. */
const BATCHES_MAX = 4;
const SINGLES_MAX = 256;
/** A request that takes longer no longer counts: its connection may be dead, or its lease wait for a revocation. */
const COUNTED_MS = 1000;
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
    this.#batches = new RequestQueue(clock, BATCHES_MAX, BATCH_LEASES_MAX, (batch) => this.#sendBatch(batch));
    this.#singles = new RequestQueue(clock, SINGLES_MAX, 1, async ([only]) =>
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
  readonly #renewalsMax: number;
  readonly #send: (renewals: readonly Renewal[]) => Promise<void>;
  readonly #waiting: Fifo<Renewal>;
  #freeRequests: number;

  constructor(
    clock: Clock,
    requestsMax: number,
    renewalsMax: number,
    send: (renewals: readonly Renewal[]) => Promise<void>,
  ) {
    this.#clock = clock;
    this.#renewalsMax = renewalsMax;
    this.#send = send;
    this.#waiting = new Fifo();
    this.#freeRequests = requestsMax;
  }

  add(renewal: Renewal): void {
    this.#waiting.push(renewal);
    if (this.#freeRequests > 0) void this.#sendAll();
  }

  async #sendAll(): Promise<void> {
    this.#freeRequests--;
    // Those that were read with this one are about to be added.
    await Promise.resolve();
    for (let taken = this.#take(); taken.length > 0; taken = this.#take()) await this.#request(taken);
    this.#freeRequests++;
  }

  /** Resolves when it no longer counts. */
  #request(renewals: readonly Renewal[]): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimer(COUNTED_MS, resolve);
      const end = (): void => {
        timer.cancel();
        resolve();
      };
      this.#send(renewals).then(end, (error: unknown) => {
        for (const { reject } of renewals) reject(error);
        end();
      });
    });
  }

  #take(): Renewal[] {
    const taken: Renewal[] = [];
    while (taken.length < this.#renewalsMax && this.#waiting.length > 0) {
      const renewal = this.#waiting.shift()!;
      if (renewal.isWanted()) taken.push(renewal);
      else renewal.settle(undefined);
    }
    return taken;
  }
}
