/** `top`: writes and bytes per second by group, and the hottest keys. */
import { rawText } from "../base/text/raw-text.ts";
import type { EtcdError } from "../client/errors.ts";
import type { WatchEvent } from "../client/watch/watch-types.ts";
import type { Grouping } from "./grouping.ts";
import type { ClusterSource } from "./source/cluster-source.ts";
import type { SourceView } from "./source/source.ts";

/** Of a group or of one key. Writes are puts and deletions; bytes are those of their keys and values. */
export interface Rate {
  readonly name: string;
  readonly writesPerSecond: number;
  readonly deletesPerSecond: number;
  readonly bytesPerSecond: number;
}

export interface Activity {
  readonly total: Rate;
  /** Most writes first. */
  readonly groups: readonly Rate[];
  readonly hottestKeys: readonly Rate[];
}

/** Names counted in one interval. Beyond that, the colder half is forgotten; the total stays exact. */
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
  /** Of groups, and of keys. */
  readonly limit: number;
}

/** Counts events. It has no clock: the caller says how long an interval was. */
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

  /** Ends an interval and starts the next. */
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
  /** With the cause when the connection breaks, and without one when the watch runs again. */
  readonly onConnection?: ((error: EtcdError | undefined) => void) | undefined;
}

/** Reports every change after a view until the signal aborts, and then resolves. Rejects if a watch fails for good. */
export async function followChanges(source: ClusterSource, view: SourceView, listener: ChangeListener): Promise<void> {
  const { signal, prevKv, onEvent, onConnection } = listener;
  const options = { startRevision: view.revision + 1, onCompaction: "skip", prevKv, signal } as const;
  const watchers = view.spans.map((span) => source.client.watch(span, options));
  try {
    await Promise.all(
      watchers.map(async (watcher) => {
        watcher.on("disconnected", (error) => onConnection?.(error)).on("connected", () => onConnection?.(undefined));
        for await (const event of watcher) onEvent(event);
      }),
    );
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    await Promise.all(watchers.map((watcher) => watcher.cancel()));
  }
}
