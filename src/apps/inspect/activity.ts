/**
 * Computes the figures of `etcdctl top`: writes and bytes per second for each group of keys, and the most written keys.
 */
import { rawText } from "../../base/text/raw-text.ts";
import type { EtcdError } from "../../client/errors.ts";
import type { WatchEvent } from "../../client/watch/watch-types.ts";
import type { Grouping } from "./grouping.ts";
import type { ClusterSource } from "./source/cluster-source.ts";
import type { SourceView } from "./source/source.ts";

/** The write rate of a group or of one key. Writes are puts and deletions; bytes count their keys and values. */
export interface Rate {
  readonly name: string;
  readonly writesPerSecond: number;
  readonly deletesPerSecond: number;
  readonly bytesPerSecond: number;
}

export interface Activity {
  readonly total: Rate;
  /** The groups, those with the most writes first. */
  readonly groups: readonly Rate[];
  readonly hottestKeys: readonly Rate[];
}

/**
 * The maximum number of groups or keys counted in one interval. Beyond it, the less active half is dropped. The total
 * stays exact.
 */
const NAMES_MAX = 100_000;

class Counters {
  #counts = new Map<string, { writes: number; deletes: number; bytes: number }>();

  add(name: string, { type, kv }: WatchEvent): void {
    const count = this.#counts.get(name) ?? { writes: 0, deletes: 0, bytes: 0 };
    count.writes++;
    if (type === "delete") count.deletes++;
    count.bytes += kv.keyBytes.length + kv.valueBytes.length;
    if (this.#counts.set(name, count).size > NAMES_MAX) this.#keepHottest(NAMES_MAX / 2);
  }

  take({ seconds, limit }: Interval): Rate[] {
    this.#keepHottest(limit);
    const rates = Array.from(this.#counts, ([name, { writes, deletes, bytes }]) => ({
      name,
      writesPerSecond: writes / seconds,
      deletesPerSecond: deletes / seconds,
      bytesPerSecond: bytes / seconds,
    }));
    this.#counts.clear();
    return rates;
  }

  #keepHottest(limit: number): void {
    const sorted = [...this.#counts].sort(([, a], [, b]) => b.writes - a.writes || b.bytes - a.bytes);
    this.#counts = new Map(sorted.slice(0, limit));
  }
}

export interface Interval {
  readonly seconds: number;
  /** The maximum number of groups, and of keys, to report. */
  readonly limit: number;
}

/** Counts watch events. The meter has no clock: the caller passes in the length of each interval. */
export class ActivityMeter {
  readonly #groupOf: Grouping;
  readonly #total = new Counters();
  readonly #groups = new Counters();
  readonly #keys = new Counters();

  constructor(groupOf: Grouping) {
    this.#groupOf = groupOf;
  }

  add(event: WatchEvent): void {
    this.#total.add("total", event);
    this.#groups.add(this.#groupOf(event.kv.keyBytes), event);
    this.#keys.add(rawText(event.kv.keyBytes), event);
  }

  /** Returns the rates of the current interval, and resets the counters for the next. */
  take(interval: Interval): Activity {
    const idle = { name: "total", writesPerSecond: 0, deletesPerSecond: 0, bytesPerSecond: 0 };
    const [total = idle] = this.#total.take(interval);
    return { total, groups: this.#groups.take(interval), hottestKeys: this.#keys.take(interval) };
  }
}

export interface ChangeListener {
  readonly signal: AbortSignal;
  readonly prevKv?: boolean | undefined;
  readonly onEvent: (event: WatchEvent) => void;
  /** Called with the error when the connection breaks, and with undefined when the watch is connected again. */
  readonly onConnection?: ((error: EtcdError | undefined) => void) | undefined;
  /** Called when changes were lost to a compaction or a restore. The watch continues from `nextRevision`. */
  readonly onSkip?: ((nextRevision: number) => void) | undefined;
}

/**
 * Reports every change after `view.revision` until the signal aborts, and then resolves. Rejects if a watch fails
 * permanently.
 */
export async function followChanges(source: ClusterSource, view: SourceView, listener: ChangeListener): Promise<void> {
  const { signal, prevKv, onEvent, onConnection, onSkip } = listener;
  const options = { startRevision: view.revision + 1, onCompaction: "skip", prevKv, signal } as const;
  const watchers = view.spans.map((span) => source.client.watch(span, options));
  try {
    await Promise.all(
      watchers.map(async (watcher) => {
        watcher.on("disconnected", (error) => onConnection?.(error)).on("connected", () => onConnection?.(undefined));
        watcher.on("compacted", (nextRevision) => onSkip?.(nextRevision));
        for await (const event of watcher) onEvent(event);
      }),
    );
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    await Promise.all(watchers.map((watcher) => watcher.cancel()));
  }
}
