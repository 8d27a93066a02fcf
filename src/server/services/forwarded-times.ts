/**
 * Questions for the time to live of leases, on their way from a follower to one leader. Each is a request, as in etcd,
 * but not all begin at once.
 */
import type { LeaseTime } from "../../core/lease/lease-time.ts";
import type { Clock } from "../../io/clock.ts";
import type { LeaseTimeToLiveRequest } from "../../proto/generated/rpc.ts";
import type { PeerRequests } from "../member/peer-transport.ts";
import { type Pace, type Question, RequestQueue } from "./request-queue.ts";

/**
 * With a leader 100 ms away, a thousand questions a second need a hundred requests at once, and before their deadlines.
 */
const PACE: Pace = { questionsMax: 1, requestsAtOnce: 16, growthMs: 5 };

export class ForwardedTimes {
  readonly #queue: RequestQueue<Question<LeaseTime> & LeaseTimeToLiveRequest>;

  constructor(peerUrls: readonly string[], requests: Pick<PeerRequests, "leaseTimeToLive">, clock: Clock) {
    this.#queue = new RequestQueue(clock, PACE, async ([only]) =>
      only!.settle(await requests.leaseTimeToLive(peerUrls, only!.id, only!.keys)),
    );
  }

  /**
   * As `PeerRequests.leaseTimeToLive`. Undefined: it was not sent, since it was no longer wanted when its turn came.
   */
  ask({ id, keys }: LeaseTimeToLiveRequest, isWanted: () => boolean): Promise<LeaseTime | undefined> {
    return new Promise((settle, reject) => this.#queue.add({ id, keys, isWanted, settle, reject }));
  }
}
