/**
 * The streams that carry the watches of a client: one, as long as its token holds. A stream shows the same token for as
 * long as it lives, and a member looks at it only when a watch begins. So when it has ended, new watches go to another
 * stream, and those that run stay: to begin them again would fail for each whose keys have not changed since before the
 * last compaction.
 */
import type { Caller } from "../connection/caller.ts";
import type { EtcdError } from "../errors.ts";
import { WatchStream, type WatchStreamOptions } from "./watch-stream.ts";
import type { WatchCarrier, Watcher } from "./watcher.ts";

/** A member may limit the streams of a connection. Beyond so many, one of them begins all its watches again. */
const STREAMS_MAX = 8;

export class WatchStreams implements WatchCarrier {
  /** Each is open only while it has watches. One at least takes new ones. */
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
