/**
 * Forwards LeaseTimeToLive requests from a follower to one leader. As in etcd, each is a separate HTTP request, but
 * their concurrency is limited.
 */

import type { Clock } from "../../../base/io/clock.ts";
import type { LeaseTimeToLiveRequest } from "../../../base/proto/generated/rpc.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import type { LeaseTime } from "../../state/lease/lease-time.ts";
import { type Query, type QueueLimits, RequestQueue } from "./request-queue.ts";

/**
 * Concurrency grows quickly: with 100 ms to the leader, 1,000 requests per second need 100 in flight, and must reach
 * that before their deadlines.
 */
const LIMITS: QueueLimits = { queriesMax: 1, requestsAtOnce: 16, growthMs: 5 };

export class ForwardedTimes {
  readonly #queue: RequestQueue<Query<LeaseTime> & LeaseTimeToLiveRequest>;

  constructor(peerUrls: readonly string[], requests: Pick<PeerRequests, "leaseTimeToLive">, clock: Clock) {
    this.#queue = new RequestQueue(clock, LIMITS, async ([only]) =>
      only!.settle(await requests.leaseTimeToLive(peerUrls, only!.id, only!.keys)),
    );
  }

  /**
   * Like `PeerRequests.leaseTimeToLive`. Resolves to undefined, without sending, if `isWanted` returns false when the
   * request is dequeued.
   */
  forward({ id, keys }: LeaseTimeToLiveRequest, isWanted: () => boolean): Promise<LeaseTime | undefined> {
    return new Promise((settle, reject) => this.#queue.add({ id, keys, isWanted, settle, reject }));
  }
}
