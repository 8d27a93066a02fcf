/**
 * Consecutive changes of a long transaction that the same watchers want, encoded as blocks. The events of a message are
 * a repeated field, so encoded events can be joined as they are: a million deletions become a few thousand blocks, made
 * before the turn in which the deletions become visible.
 */

import { assert } from "../../base/assert.ts";
import { itemsOf, type Sequence } from "../../base/collections/sequence.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { type EncodedEvent, encodeBlocks, joinIntoBlocks } from "./event-bytes.ts";
import type { EventSource } from "./event-source.ts";
import type { WatcherBundle, WatcherGroup } from "./watcher-group.ts";

/** An event below this costs more as an object of its own than as a copy. */
const SHORT_EVENT_BYTES = 256;

export class EventRun {
  /** The groups that watch each of the keys. */
  readonly groups: readonly WatcherGroup[];
  /** The sub revision of its first change. */
  readonly start: number;
  readonly length: number;
  readonly isDelete: boolean;
  readonly lowestKey: string;
  readonly highestKey: string;
  /** Until {@link seal}. */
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
    this.#plain = undefined;
    this.#withPrev = undefined;
  }

  /** Whether the events were encoded in the form that these watchers want. */
  isMadeFor({ prevKv }: WatcherBundle): boolean {
    return (prevKv ? this.#withPrev : this.#plain) !== undefined;
  }

  /** In the form that these watchers want. */
  blocks({ prevKv }: WatcherBundle, source: EventSource): readonly EncodedEvent[] {
    if (!prevKv) return (this.#plain ??= this.#encode(undefined));
    return (this.#withPrev ??= this.#encode(source));
  }

  #encode(source: EventSource | undefined): readonly EncodedEvent[] {
    assert(this.#events !== undefined, "a run is encoded before it is sealed");
    return encodeBlocks(this.#events, source);
  }

  /** Keeps only the blocks that were made so far, and returns their bytes. */
  seal(): number {
    this.#events = undefined;
    let bytes = 0;
    for (const block of [...(this.#plain ?? []), ...(this.#withPrev ?? [])]) bytes += block.bytes;
    return bytes;
  }

  /** Its watchers will have to catch up. */
  dropBlocks(): void {
    this.#plain = undefined;
    this.#withPrev = undefined;
  }
}

/** Cuts consecutive changes into runs. */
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

/** The changes of a transaction that are in none of its runs, and how many of them come before each run. */
export function outsideOf(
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
 * Puts blocks in the place of the short events of a revision that each list ends with. Lists that shared these events
 * share the blocks.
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
