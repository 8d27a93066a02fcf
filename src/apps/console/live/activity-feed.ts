/**
 * Streams key changes to the open pages in bounded batches. Values are never sent. All pages share one watch, which
 * runs only while one of them listens, and resumes where it stopped.
 */
import { setTimeout as delay } from "node:timers/promises";
import { rawText } from "../../../base/text/raw-text.ts";
import type { WatchEvent } from "../../../client/watch/watch-types.ts";
import { ActivityMeter, followChanges } from "../../inspect/activity.ts";
import { byPrefix } from "../../inspect/grouping.ts";
import type { ClusterSource } from "../../inspect/source/cluster-source.ts";
import { ALL_KEYS, type KeySpan } from "../../inspect/source/key-span.ts";
import type { SourceView } from "../../inspect/source/source.ts";
import { listedChanges } from "../change-list.ts";
import type { CallContext } from "../http/http-server.ts";
import { keyMatcher } from "../key-names.ts";
import { type ActivityBatch, CHANGES_MAX, type Change, type ChangeGap } from "../protocol.ts";
import { ChangeLog, resumeRevision } from "./change-log.ts";

const BATCH_MS = 500;
const RATE_SECONDS = 3;
const RATES_MAX = 8;

/** `live` is absent for a gap, and for a change that was made while no page listened. */
type Listener = (entry: Change | ChangeGap, live?: WatchEvent) => void;

interface Watch {
  readonly stop: AbortController;
  /** Set if the watch has failed permanently. */
  failure?: { readonly error: unknown };
}

export class ActivityFeed {
  readonly #log = new ChangeLog();
  readonly #listeners = new Set<Listener>();
  /** The last revision seen in each key range that the user may read. */
  readonly #seen = new Map<string, number>();
  #watch: Watch | undefined;

  /** Streams the changes of matching keys, starting with those in the log, until the signal aborts. */
  async stream(source: ClusterSource, query: string, { signal, send }: CallContext<ActivityBatch>): Promise<null> {
    const view = await source.view(ALL_KEYS, { signal });
    const matches = keyMatcher(query);
    const meter = new ActivityMeter(byPrefix({}));
    let pending = listedChanges(this.#log.entries, query);
    const listener: Listener = (entry, live) => {
      if ("key" in entry && !matches(entry.key)) return;
      if (live !== undefined) meter.add(live);
      if (pending.push(entry) > 2 * CHANGES_MAX) pending = listedChanges(pending, query);
    };
    this.#listeners.add(listener);
    if (this.#watch === undefined || this.#watch.failure !== undefined) this.#watch = this.#start(source, view);
    const watch = this.#watch;
    try {
      for (let isFirst = true, startMs = performance.now(); !signal.aborted; isFirst = false) {
        if (watch.failure !== undefined) throw watch.failure.error;
        const seconds = (performance.now() - startMs) / 1000;
        const rates = seconds < RATE_SECONDS ? undefined : meter.take({ seconds, limit: RATES_MAX });
        if (rates !== undefined) startMs = performance.now();
        await send({ changes: listedChanges(pending.splice(0), query), isFirst, isPartial: view.isPartial, rates });
        await delay(BATCH_MS, undefined, { signal });
      }
      return null;
    } finally {
      this.#listeners.delete(listener);
      if (this.#listeners.size === 0) {
        this.#watch?.stop.abort();
        this.#watch = undefined;
      }
    }
  }

  #start(source: ClusterSource, view: SourceView): Watch {
    const watch: Watch = { stop: new AbortController() };
    const { signal } = watch.stop;
    // A range that has become readable since the last watch has no known position.
    if (this.#seen.size > 0 && view.spans.some((span) => !this.#seen.has(nameOf(span)))) this.#add({ gap: "missed" });
    Promise.all(view.spans.map((span) => this.#follow(source, { ...view, spans: [span] }, signal))).catch((error) => {
      watch.failure = { error };
      watch.stop.abort();
    });
    return watch;
  }

  /** Follows the one range of `view`. */
  #follow(source: ClusterSource, view: SourceView, signal: AbortSignal): Promise<void> {
    const name = nameOf(view.spans[0]!);
    const seen = this.#seen.get(name) ?? view.revision;
    const revision = resumeRevision({ seen, current: view.revision });
    if (revision !== seen) this.#add({ gap: "missed" });
    this.#seen.set(name, revision);
    let liveRevision = view.revision + 1;
    const onEvent = (event: WatchEvent): void => {
      if (signal.aborted) return;
      this.#seen.set(name, event.kv.modRevision);
      if (event.kv.modRevision < liveRevision) this.#add(changeOf(event));
      else this.#add({ ...changeOf(event), timeMs: Date.now() }, event);
    };
    const onSkip = (nextRevision: number): void => {
      if (signal.aborted) return;
      // A skip backwards follows a restore, after which every revision is new.
      if (nextRevision <= this.#seen.get(name)!) liveRevision = nextRevision;
      this.#seen.set(name, nextRevision - 1);
      this.#add({ gap: "missed" });
    };
    return followChanges(source, { ...view, revision }, { signal, onEvent, onSkip });
  }

  #add(entry: Change | ChangeGap, live?: WatchEvent): void {
    this.#log.add(entry);
    for (const listener of this.#listeners) listener(entry, live);
  }
}

function nameOf({ from, to }: KeySpan): string {
  return `${from.join()} ${to?.join()}`;
}

function changeOf({ type, kv }: WatchEvent): Change {
  return {
    key: rawText(kv.keyBytes),
    type: type === "delete" ? "deleted" : kv.version === 1 ? "created" : "changed",
    revision: kv.modRevision,
    bytes: kv.valueBytes.length,
  };
}
