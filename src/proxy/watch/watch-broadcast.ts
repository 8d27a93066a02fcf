/**
 * One watch at the cluster and the watches of clients that hear it (etcd server/proxy/grpcproxy/watch_broadcast.go). A
 * client's watch from a revision that the cluster's watch has passed cannot join it; one that starts later can, and
 * leaves out what comes before.
 */
import type { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { ProxyCounters } from "../proxy-counters.ts";
import { type ClientWatch, SharedResponse } from "./client-watch.ts";
import type { UpstreamListener, UpstreamWatch, UpstreamWatchOptions } from "./upstream-watches.ts";

/** Starts a watch at the cluster. */
export type StartWatch = (options: UpstreamWatchOptions, listener: UpstreamListener) => UpstreamWatch;

export interface BroadcastEvents {
  /** After each response: it may be far enough to be merged with another one. */
  onProgress(broadcast: WatchBroadcast): void;
  /** The cluster has ended the watch; its receivers have been told of a cancellation, but for those that survive it. */
  onCanceled(broadcast: WatchBroadcast, last: SharedResponse): void;
  /** The stream was refused: the streams of the receivers end with this. */
  onRefused(broadcast: WatchBroadcast, status: { readonly code: GrpcCode; readonly message: string }): void;
}

/**
 * A member sends so many revisions of the past at once. Who joins a watch that is further behind waits for it, and may
 * end with it at a compaction.
 */
const BATCH_REVISIONS = 1000;

export class WatchBroadcast {
  readonly receivers: Set<ClientWatch>;
  /** The first revision that has not come yet; 0 before the cluster has said from where "now" counts. */
  nextRevision: number;
  /** False until the cluster has confirmed the watch. */
  hasStarted: boolean;
  /** At its last response the store was further than the watch: events from the past may still be to come. */
  #isCatchingUp: boolean;
  readonly #upstream: UpstreamWatch;
  readonly #counters: ProxyCounters;
  readonly #events: BroadcastEvents;

  /** Starts the watch at the cluster for its first receiver. */
  constructor(first: ClientWatch, start: StartWatch, counters: ProxyCounters, events: BroadcastEvents) {
    this.receivers = new Set([first]);
    this.nextRevision = first.nextRevision;
    this.hasStarted = false;
    this.#isCatchingUp = false;
    this.#counters = counters;
    this.#events = events;
    const { key, rangeEnd, nextRevision, token, requireLeader } = first;
    this.#upstream = start(
      { key, rangeEnd, startRevision: nextRevision, token, requireLeader },
      {
        onResponse: (response) => this.#onResponse(new SharedResponse(response, token)),
        onRefused: (status) => this.#events.onRefused(this, status),
      },
    );
  }

  /** True when the watch hears this one from now on. */
  join(watch: ClientWatch): boolean {
    const isTooFar = this.nextRevision > watch.nextRevision;
    const awaitsNow = this.nextRevision === 0 && watch.nextRevision !== 0;
    const mayLag = this.#isCatchingUp || !this.hasStarted;
    if (isTooFar || awaitsNow || (mayLag && watch.nextRevision - this.nextRevision > BATCH_REVISIONS)) return false;
    this.receivers.add(watch);
    return true;
  }

  /** Hands all receivers over to one that is not ahead of this one. */
  mergeInto(other: WatchBroadcast): void {
    this.#bringUp();
    for (const watch of this.receivers) other.receivers.add(watch);
    this.receivers.clear();
  }

  /**
   * The receivers are as far as this one, also those that nothing happened to: a compaction before it is none of
   * theirs.
   */
  #bringUp(): void {
    for (const watch of this.receivers) watch.nextRevision = Math.max(watch.nextRevision, this.nextRevision);
  }

  /**
   * Not into one that has yet to catch up with this one from the past: the receivers would wait for it, and a
   * compaction meanwhile would end them.
   */
  canMergeInto(other: WatchBroadcast): boolean {
    const lead = this.nextRevision - other.nextRevision;
    return other.hasStarted && (other.#isCatchingUp ? lead === 0 : lead >= 0);
  }

  /** Ends the watch at the cluster. */
  stop(): void {
    this.#upstream.cancel();
  }

  #onResponse(shared: SharedResponse): void {
    const { response } = shared;
    if (response.canceled) this.#bringUp();
    const last = response.events.at(-1)?.kv?.modRevision;
    // The header says how far the store is. That of the confirmation, and of events from the past, says nothing of how
    // far the watch is.
    if (last !== undefined) this.nextRevision = last + 1;
    else if (this.hasStarted || this.nextRevision === 0) {
      // Never back: the watch at the cluster does not go back either when a member that is behind tells its progress.
      this.nextRevision = Math.max(this.nextRevision, (response.header?.revision ?? 0) + 1);
    }
    this.hasStarted = true;
    this.#isCatchingUp = this.nextRevision <= (response.header?.revision ?? 0);
    if (response.events.length > 0) this.#counters.eventsCoalesced += Math.max(0, this.receivers.size - 1);
    for (const watch of this.receivers) watch.send(shared);
    if (response.canceled) this.#events.onCanceled(this, shared);
    else this.#events.onProgress(this);
  }
}
