/**
 * Groups the watches of all clients by key range and token (etcd server/proxy/grpcproxy/watch_ranges.go,
 * watch_broadcasts.go). Client watches in one group share cluster watches (see watch-broadcast.ts), and cluster watches
 * that have caught up with each other are merged. A cluster watch with many client watches is not merged, because
 * moving them gains little.
 */
import { latin1 } from "../../../base/bytes.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { ProxyCounters } from "../proxy-counters.ts";
import type { ClientWatch } from "./client-watch.ts";
import { type BroadcastEvents, type StartWatch, WatchBroadcast } from "./watch-broadcast.ts";

const MERGED_RECEIVERS_MAX = 5;
/**
 * The status for a client whose established watch had its token rejected, as after a member restart. It makes the
 * client open a new stream with a new token, and resume its watches. Without the proxy, the restart itself would have
 * closed the client's stream.
 */
const LOG_IN_AGAIN = { code: GrpcCode.Unavailable, message: ETCD_ERRORS.InvalidAuthToken.message };

export class WatchRanges {
  readonly #start: StartWatch;
  readonly #counters: ProxyCounters;
  readonly #groups = new Map<string, Set<WatchBroadcast>>();
  readonly #broadcastOf = new Map<ClientWatch, WatchBroadcast>();

  constructor(start: StartWatch, counters: ProxyCounters) {
    this.#start = start;
    this.#counters = counters;
    counters.watchersCoalesced = () => this.#broadcastOf.size - this.broadcastCount;
  }

  /** The number of watches on the cluster. */
  get broadcastCount(): number {
    let count = 0;
    for (const group of this.#groups.values()) count += group.size;
    return count;
  }

  add(watch: ClientWatch): void {
    const id = rangeId(watch);
    let group = this.#groups.get(id);
    if (group === undefined) {
      group = new Set();
      this.#groups.set(id, group);
    }
    for (const broadcast of group) {
      if (!broadcast.join(watch)) continue;
      this.#broadcastOf.set(watch, broadcast);
      // Send the create response last, because sending may close the client's stream, which removes the watch.
      if (broadcast.hasStarted) watch.announce(broadcast.storeRevision);
      return;
    }
    const broadcast = new WatchBroadcast(watch, this.#start, this.#counters, this.#eventsOf(id));
    group.add(broadcast);
    this.#broadcastOf.set(watch, broadcast);
  }

  /** Removes a client watch. Does nothing if the cluster has already canceled it. */
  remove(watch: ClientWatch): void {
    const broadcast = this.#broadcastOf.get(watch);
    if (broadcast === undefined) return;
    this.#broadcastOf.delete(watch);
    broadcast.receivers.delete(watch);
    if (broadcast.receivers.size > 0) return;
    this.#drop(rangeId(watch), broadcast);
    broadcast.stop();
  }

  #eventsOf(id: string): BroadcastEvents {
    return {
      onProgress: (broadcast) => this.#merge(id, broadcast),
      onCanceled: (broadcast, last) => {
        for (const watch of this.#release(id, broadcast)) {
          if (watch.survives(last)) this.add(watch);
          else if (watch.needsNewToken(last)) watch.stream.fail(LOG_IN_AGAIN);
          else watch.stream.onEnded(watch, last.response.compactRevision !== 0);
        }
      },
      onRefused: (broadcast, status) => {
        for (const watch of this.#release(id, broadcast)) watch.stream.fail(status);
      },
    };
  }

  #merge(id: string, broadcast: WatchBroadcast): void {
    const group = this.#groups.get(id);
    if (group === undefined || group.size < 2 || broadcast.receivers.size >= MERGED_RECEIVERS_MAX) return;
    for (const other of group) {
      if (other === broadcast || !broadcast.canMergeInto(other)) continue;
      for (const watch of broadcast.receivers) this.#broadcastOf.set(watch, other);
      broadcast.mergeInto(other);
      this.#drop(id, broadcast);
      broadcast.stop();
      return;
    }
  }

  /** Removes a cluster watch (a "broadcast") that has ended, and returns the client watches that shared it. */
  #release(id: string, broadcast: WatchBroadcast): ClientWatch[] {
    const watches = [...broadcast.receivers];
    for (const watch of watches) this.#broadcastOf.delete(watch);
    broadcast.receivers.clear();
    this.#drop(id, broadcast);
    return watches;
  }

  #drop(id: string, broadcast: WatchBroadcast): void {
    const group = this.#groups.get(id);
    group?.delete(broadcast);
    if (group?.size === 0) this.#groups.delete(id);
  }
}

/**
 * DIVERGES from etcd, which shares a watch among users (ADR 0040). The cluster ends a watch when the permission of its
 * own token ends, so a client with another token would keep its events after losing the right to them.
 */
function rangeId({ key, rangeEnd, requireLeader, token }: ClientWatch): string {
  return `${requireLeader ? "leader" : ""}\uffff${token}\uffff${latin1(key)}\uffff${latin1(rangeEnd)}`;
}
