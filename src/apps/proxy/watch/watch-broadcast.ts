/**
 * A broadcast: one watch on the cluster, and the client watches ("receivers") that share its events (etcd
 * server/proxy/grpcproxy/watch_broadcast.go). A client watch cannot join if the broadcast has passed its start
 * revision. One that starts at a later revision can join, and skips the earlier events.
 */
import type { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { ProxyCounters } from "../proxy-counters.ts";
import { type ClientWatch, SharedResponse } from "./client-watch.ts";
import type { UpstreamListener, UpstreamWatch, UpstreamWatchOptions } from "./upstream-watches.ts";

/** Starts a watch on the cluster. */
export type StartWatch = (options: UpstreamWatchOptions, listener: UpstreamListener) => UpstreamWatch;

export interface BroadcastEvents {
  /** Called after each response, since the broadcast may have advanced enough to merge with another. */
  onProgress(broadcast: WatchBroadcast): void;
  /**
   * Called when the cluster has canceled the watch. The cancellation has been sent to all receivers that it affects.
   */
  onCanceled(broadcast: WatchBroadcast, last: SharedResponse): void;
  /** Called when the cluster has rejected the stream. The receivers' streams must be closed with this status. */
  onRefused(broadcast: WatchBroadcast, status: { readonly code: GrpcCode; readonly message: string }): void;
}

/**
 * A member sends this many past revisions per batch. A client watch does not join a broadcast that lags by more,
 * because it would have to wait, and a compaction could cancel both.
 */
const BATCH_REVISIONS = 1000;

export class WatchBroadcast {
  readonly receivers: Set<ClientWatch>;
  /**
   * The first revision not yet received. For a watch without a start revision, it is 0 until the cluster reports its
   * current revision.
   */
  nextRevision: number;
  /** False until the cluster has confirmed the watch. */
  hasStarted = false;
  /** The store's revision in the last response. */
  storeRevision = 0;
  /** True if the store was ahead of the watch at the last response, so past events may still be coming. */
  #isCatchingUp = false;
  readonly #upstream: UpstreamWatch;
  readonly #counters: ProxyCounters;
  readonly #events: BroadcastEvents;

  /** Starts the cluster watch for its first receiver. */
  constructor(first: ClientWatch, start: StartWatch, counters: ProxyCounters, events: BroadcastEvents) {
    this.receivers = new Set([first]);
    this.nextRevision = first.nextRevision;
    this.#counters = counters;
    this.#events = events;
    const { key, rangeEnd, nextRevision, token, requireLeader } = first;
    this.#upstream = start(
      { key, rangeEnd, startRevision: nextRevision, token, requireLeader },
      {
        onResponse: (response) => this.#onResponse(new SharedResponse(response)),
        onRefused: (status) => this.#events.onRefused(this, status),
      },
    );
  }

  /** Adds the watch as a receiver if its revision is compatible. Returns whether it joined. */
  join(watch: ClientWatch): boolean {
    const isTooFar = this.nextRevision > watch.nextRevision;
    const isStartUnknown = this.nextRevision === 0 && watch.nextRevision !== 0;
    const mayLag = this.#isCatchingUp || !this.hasStarted;
    if (isTooFar || isStartUnknown || (mayLag && watch.nextRevision - this.nextRevision > BATCH_REVISIONS))
      return false;
    this.receivers.add(watch);
    return true;
  }

  /** Moves all receivers to a broadcast that is not ahead of this one. */
  mergeInto(other: WatchBroadcast): void {
    this.#advanceReceivers();
    for (const watch of this.receivers) other.receivers.add(watch);
    this.receivers.clear();
  }

  /**
   * Advances all receivers to this broadcast's revision, including those that got no events, so that a compaction below
   * that revision does not cancel them.
   */
  #advanceReceivers(): void {
    for (const watch of this.receivers) watch.nextRevision = Math.max(watch.nextRevision, this.nextRevision);
  }

  /**
   * True if the other broadcast has started and is not ahead. If it is still catching up, it must be at the same
   * revision. Otherwise the receivers would wait for it, and a compaction meanwhile would cancel them.
   */
  canMergeInto(other: WatchBroadcast): boolean {
    const lead = this.nextRevision - other.nextRevision;
    return other.hasStarted && (other.#isCatchingUp ? lead === 0 : lead >= 0);
  }

  /** Cancels the cluster watch. */
  stop(): void {
    this.#upstream.cancel();
  }

  #onResponse(shared: SharedResponse): void {
    const { response } = shared;
    if (response.canceled) this.#advanceReceivers();
    const last = response.events.at(-1)?.kv?.modRevision;
    // The header has the store's revision. In a create response or a batch of past events, that is not the watch's
    // position.
    if (last !== undefined) this.nextRevision = last + 1;
    else if (this.hasStarted || this.nextRevision === 0) {
      // Never move back. The cluster watch also keeps its position when a lagging member reports older progress.
      this.nextRevision = Math.max(this.nextRevision, (response.header?.revision ?? 0) + 1);
    }
    this.hasStarted = true;
    this.storeRevision = response.header?.revision ?? 0;
    this.#isCatchingUp = this.nextRevision <= this.storeRevision;
    if (response.events.length > 0) this.#counters.eventsCoalesced += Math.max(0, this.receivers.size - 1);
    for (const watch of this.receivers) watch.send(shared);
    if (response.canceled) this.#events.onCanceled(this, shared);
    else this.#events.onProgress(this);
  }
}
