/**
 * The streams that carry a client's watches. There is only one while the auth token is valid. A stream keeps its token
 * for its whole life, and a member checks the token only when a watch is created. So when the token expires, new
 * watches go to another stream, and running watches stay. They are not recreated, because a watch resumes after its
 * last event. If its keys have not changed since before the last compaction, that revision is compacted and the watch
 * would fail.
 */
import type { Caller } from "../connection/caller.ts";
import type { EtcdError } from "../errors.ts";
import { WatchStream, type WatchStreamOptions } from "./watch-stream.ts";
import type { WatchCarrier, Watcher } from "./watcher.ts";

/**
 * The maximum number of streams, since a member may limit the streams per connection. If a token expires at this limit,
 * the stream is reopened with a new token and recreates all its watches.
 */
const STREAMS_MAX = 8;

export class WatchStreams implements WatchCarrier {
  /** Each of these streams is open only while it has watches. At least one of them always accepts new watches. */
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
