/**
 * Computes the figures of `du`: key counts and bytes for each group, and the largest keys, in one pass at one revision.
 */
import { rawText } from "../../base/text/raw-text.ts";
import { type GroupOptions, groupingOf } from "./grouping.ts";
import { prefixSpan } from "./source/key-span.ts";
import { progressCounter, type ScanOptions } from "./source/scan.ts";
import type { KeySize, Source } from "./source/source.ts";

/** The space used by a group or by one key. Bytes count keys and values, without the database's overhead. */
export interface Usage {
  readonly name: string;
  keys: number;
  bytes: number;
  historyBytes: number;
}

export interface SpaceUsage {
  readonly revision: number;
  /** True if permissions hide some keys. */
  readonly isPartial: boolean;
  /** True if history sizes are known. False for a live cluster, whose API does not report them. */
  readonly hasHistory: boolean;
  readonly total: Usage;
  /** The groups, largest first by live bytes plus history. */
  readonly groups: readonly Usage[];
  /** The sum of the groups that were omitted because of `groupsMax`. */
  readonly others: Usage;
  readonly largestKeys: readonly Usage[];
}

export interface UsageOptions extends GroupOptions, ScanOptions {
  /** The maximum number of groups to return. Default: 1000. */
  readonly groupsMax?: number | undefined;
  /** How many of the largest keys to return. Default: 10. */
  readonly largestKeysMax?: number | undefined;
}

/**
 * Bounds memory use. Once more groups than this are being summed, the completed groups are ranked and the small ones
 * dropped.
 */
const OPEN_GROUPS_MAX = 10_000;

export async function spaceUsage(source: Source, options: UsageOptions = {}): Promise<SpaceUsage> {
  const groupOf = await groupingOf(source, options);
  const view = await source.view(prefixSpan(options.prefix ?? ""), options);
  const { revision = view.revision, signal } = options;
  const total = emptyUsage("total");
  const groups = new GroupSums(options);
  const largest = new Ranking(options.largestKeysMax ?? 10);
  const count = progressCounter(options);
  for (const span of view.spans) {
    for await (const size of source.sizes(span, { revision, signal })) {
      add(total, size);
      groups.add(groupOf(size.key), size);
      if (largest.admits(size)) largest.add(add(emptyUsage(rawText(size.key)), size));
      count();
    }
  }
  const ranked = groups.finish();
  return {
    revision,
    isPartial: view.isPartial,
    hasHistory: source.kind !== "cluster",
    total,
    groups: ranked,
    others: remainder(total, ranked),
    largestKeys: largest.items(),
  };
}

class GroupSums {
  readonly #open = new Map<string, Usage>();
  readonly #ranking: Ranking;
  readonly #isByPrefix: boolean;

  constructor({ by = "prefix", groupsMax = 1000 }: UsageOptions) {
    this.#ranking = new Ranking(groupsMax);
    this.#isByPrefix = by === "prefix";
  }

  add(name: string, size: KeySize): void {
    this.#open.set(name, add(this.#open.get(name) ?? emptyUsage(name), size));
    // Keys arrive in sorted order, so only the groups of the current folder and its ancestors can still grow.
    if (this.#isByPrefix && this.#open.size > OPEN_GROUPS_MAX) this.#close((other) => !name.startsWith(other));
  }

  finish(): readonly Usage[] {
    this.#close(() => true);
    return this.#ranking.items();
  }

  #close(isComplete: (name: string) => boolean): void {
    for (const [name, usage] of this.#open) {
      if (!isComplete(name)) continue;
      this.#open.delete(name);
      if (this.#ranking.admits(usage)) this.#ranking.add(usage);
    }
  }
}

/** Keeps the largest items of a stream, in bounded memory. */
class Ranking {
  readonly #limit: number;
  #items: Usage[] = [];
  #threshold = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  admits(item: KeySize | Usage): boolean {
    return this.#limit > 0 && weight(item) > this.#threshold;
  }

  add(item: Usage): void {
    if (this.#items.push(item) < 2 * this.#limit) return;
    this.#items = this.items();
    this.#threshold = weight(this.#items.at(-1)!);
  }

  items(): Usage[] {
    return this.#items.toSorted((a, b) => weight(b) - weight(a)).slice(0, this.#limit);
  }
}

function weight({ bytes, historyBytes }: KeySize | Usage): number {
  return bytes + historyBytes;
}

function emptyUsage(name: string): Usage {
  return { name, keys: 0, bytes: 0, historyBytes: 0 };
}

function add(usage: Usage, { bytes, historyBytes }: KeySize): Usage {
  if (bytes > 0) usage.keys++;
  usage.bytes += bytes;
  usage.historyBytes += historyBytes;
  return usage;
}

function remainder(total: Usage, groups: readonly Usage[]): Usage {
  const rest = (field: Exclude<keyof Usage, "name">): number =>
    groups.reduce((left, group) => left - group[field], total[field]);
  return { name: "(others)", keys: rest("keys"), bytes: rest("bytes"), historyBytes: rest("historyBytes") };
}
