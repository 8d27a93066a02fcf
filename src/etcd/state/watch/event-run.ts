/**
 * A run is a sequence of consecutive changes in a large transaction that match the same watchers. Events are a repeated
 * protobuf field, so their encodings can be concatenated into blocks (buffers of several events). A million deletions
 * become a few thousand blocks, which are encoded before the turn in which the deletions become visible.
 *
 * `watcher-group.ts` defines groups and bundles.
 */

import { assert } from "../../../base/assert.ts";
import { itemsOf, type Sequence } from "../../../base/collections/sequence.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { type EncodedEvent, encodeBlocks, joinIntoBlocks } from "./event-bytes.ts";
import type { EventSource } from "./event-source.ts";
import type { WatcherBundle, WatcherGroup } from "./watcher-group.ts";

/** An event below this size is cheaper to copy into a block than to keep as a separate object. */
const SHORT_EVENT_BYTES = 256;

export class EventRun {
  /** The watcher groups that match every key in the run. */
  readonly groups: readonly WatcherGroup[];
  /** The sub revision of the run's first change. */
  readonly start: number;
  readonly length: number;
  readonly isDelete: boolean;
  readonly lowestKey: string;
  readonly highestKey: string;
  /** The run's events. {@link seal} releases them. */
  #events: readonly WatchEvent[] | undefined;
  #plain: readonly EncodedEvent[] | undefined;
  #withPrev: readonly EncodedEvent[] | undefined;

  constructor(events: readonly WatchEvent[], groups: readonly WatcherGroup[]) {
    this.groups = groups;
    this.start = events[0]!.subRevision;
    this.length = events.length;
    this.isDelete = events[0]!.isDelete;
    this.lowestKey = events[0]!.key;
    this.highestKey = events[0]!.key;
    for (const { key } of events) {
      if (key > this.highestKey) this.highestKey = key;
      else if (key < this.lowestKey) this.lowestKey = key;
    }
    this.#events = events;
  }

  /** Whether the run has been encoded in the bundle's form (with or without prev_kv). */
  isMadeFor({ prevKv }: WatcherBundle): boolean {
    return (prevKv ? this.#withPrev : this.#plain) !== undefined;
  }

  /** Returns the run's blocks in the bundle's form (with or without prev_kv), encoding them on first use. */
  blocks({ prevKv }: WatcherBundle, source: EventSource): readonly EncodedEvent[] {
    if (!prevKv) return (this.#plain ??= this.#encode(undefined));
    return (this.#withPrev ??= this.#encode(source));
  }

  #encode(source: EventSource | undefined): readonly EncodedEvent[] {
    assert(this.#events !== undefined, "a run is encoded before it is sealed");
    return encodeBlocks(this.#events, source);
  }

  /** Releases the events and keeps only the blocks encoded so far. Returns the total size of the blocks. */
  seal(): number {
    this.#events = undefined;
    let bytes = 0;
    for (const block of [...(this.#plain ?? []), ...(this.#withPrev ?? [])]) bytes += block.bytes;
    return bytes;
  }

  /** Frees the encoded blocks. The run's watchers will have to catch up from the store. */
  dropBlocks(): void {
    this.#plain = undefined;
    this.#withPrev = undefined;
  }
}

/** Splits consecutive changes into runs. */
export function runsOf(
  events: readonly WatchEvent[],
  groupsOf: (key: string, into: WatcherGroup[]) => void,
): EventRun[] {
  const runs: EventRun[] = [];
  let groups: WatcherGroup[] = [];
  let from = 0;
  for (let i = 0; i < events.length; i++) {
    const own: WatcherGroup[] = [];
    groupsOf(events[i]!.key, own);
    if (i > from && events[i]!.isDelete === events[from]!.isDelete && isSame(own, groups)) continue;
    if (i > from) runs.push(new EventRun(events.slice(from, i), groups));
    from = i;
    groups = own;
  }
  if (events.length > from) runs.push(new EventRun(events.slice(from), groups));
  return runs;
}

/**
 * Returns the changes of a transaction that belong to no run, and for each run how many of those changes precede it.
 */
export function eventsOutside(
  runs: readonly EventRun[],
  events: Sequence<WatchEvent>,
): { readonly others: WatchEvent[]; readonly othersBefore: number[] } {
  const othersBefore: number[] = [];
  const others: WatchEvent[] = [];
  let at = 0;
  for (const { start, length } of runs) {
    assert(start >= at && start + length <= events.length, "changes that were prepared come in their order");
    while (at < start) others.push(events.at(at++)!);
    othersBefore.push(others.length);
    at += length;
  }
  return { others: others.concat(itemsOf(events, at)), othersBefore };
}

function isSame<T>(a: readonly T[], b: readonly T[]): boolean {
  return a.length === b.length && a.every((each, i) => each === b[i]);
}

/**
 * Each list holds the encoded events of one response. Replaces the short events of `revision` at the end of each list
 * with merged blocks. Lists that shared these events share the blocks.
 */
export function joinShortTails(lists: readonly EncodedEvent[][], revision: number): void {
  const stays = ({ count, bytes, modRevision }: EncodedEvent): boolean =>
    count > 1 || bytes >= SHORT_EVENT_BYTES || modRevision !== revision;
  const made: { readonly tail: readonly EncodedEvent[]; readonly blocks: readonly EncodedEvent[] }[] = [];
  for (const events of lists) {
    const tail = events.splice(events.findLastIndex(stays) + 1);
    let same = made.find((other) => isSame(other.tail, tail));
    if (same === undefined) {
      same = { tail, blocks: joinIntoBlocks(tail) };
      made.push(same);
    }
    for (const block of same.blocks) events.push(block);
  }
}
