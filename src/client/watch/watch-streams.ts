/**
 * The streams that carry a client's watches. There is only one while the auth token is valid. A stream keeps its token
 * for its whole life, and a member checks the token only when a watch is created. So when the token expires, new
 * watches go to another stream, and running watches stay. Recreating them would fail for every watch whose keys have
 * not changed since before the last compaction.
 */
import type { Caller } from "../connection/caller.ts";
import type { EtcdError } from "../errors.ts";
import { WatchStream, type WatchStreamOptions } from "./watch-stream.ts";
import type { WatchCarrier, Watcher } from "./watcher.ts";

/**
 * A member may limit the number of streams per connection. At this limit, one stream recreates all its watches instead.
 */
const STREAMS_MAX = 8;

export class WatchStreams implements WatchCarrier {
  /** A stream is open only while it has watches. At least one always accepts new watches. */
  readonly #streams: readonly WatchStream[];

  constructor(caller: Caller, options: WatchStreamOptions) {
    this.#streams = Array.from({ length: STREAMS_MAX }, () => new WatchStream(caller, options));
  }

  add(watcher: Watcher): void {
    this.#streams.find(({ takesWatches }) => takesWatches)!.add(watcher);
  }

  remove(watcher: Watcher): void {
    this.#streamOf(watcher)?.remove(watcher);
  }

  requestProgress(): void {
    for (const stream of this.#streams) stream.requestProgress();
  }

  renewToken(error: EtcdError, watcher: Watcher): boolean {
    const stream = this.#streamOf(watcher)!;
    const hasOther = this.#streams.some((other) => other !== stream && other.takesWatches);
    const waiting = hasOther ? stream.keepOnlyRunning() : undefined;
    if (waiting === undefined) return stream.renewToken(error);
    for (const moved of waiting) this.add(moved);
    return true;
  }

  #streamOf(watcher: Watcher): WatchStream | undefined {
    return this.#streams.find((stream) => stream.has(watcher));
  }
}
