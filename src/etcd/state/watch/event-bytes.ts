/**
 * Encodes events for watch responses. Each event is encoded once and shared by all its watchers. A second form with
 * prev_kv is also encoded at most once.
 *
 * ```
 *   5a <len> Event                  WatchResponse.events (field 11)
 *     08 01                         type = DELETE; absent for PUT
 *     12 <len> KeyValue             kv: the stored bytes
 *     1a <len> KeyValue             prev_kv: the stored bytes of the previous version
 * ```
 */

import { concatBytes } from "../../../base/bytes.ts";
import { SHARED_BYTES_MAX } from "../../../base/memory/byte-slab.ts";
import { putUint32, sizeOfDelimited } from "../../../base/proto/writer.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import type { EventSource } from "./event-source.ts";

/**
 * Maximum size of a block, which is a buffer of several encoded events.
 * DIVERGES: a fragmented response is split between blocks; etcd splits between any two events.
 */
const BLOCK_BYTES = 64 * 1024;

/**
 * One encoded event (field 11 of a WatchResponse) in one or more buffers, or a block of several events. Immutable. It
 * has no reference to the `WatchEvent`, which would keep the KeyValue's slab (a shared allocation) alive in a queue.
 */
export class EncodedEvent {
  readonly modRevision: number;
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  /** Number of events encoded here. */
  readonly count: number;

  constructor(modRevision: number, parts: readonly Uint8Array[], bytes: number, count: number = 1) {
    this.modRevision = modRevision;
    this.parts = parts;
    this.bytes = bytes;
    this.count = count;
  }
}

/** Lazily encodes one event, with and without prev_kv. */
export class EventBytes {
  readonly event: WatchEvent;
  #plain: EncodedEvent | undefined;
  #withPrev: EncodedEvent | undefined;

  constructor(event: WatchEvent) {
    this.event = event;
  }

  get isDelete(): boolean {
    return this.event.isDelete;
  }

  /** Total size of the encodings created so far. */
  get encodedBytes(): number {
    return (this.#plain?.bytes ?? 0) + (this.#withPrev === this.#plain ? 0 : (this.#withPrev?.bytes ?? 0));
  }

  plain(): EncodedEvent {
    return (this.#plain ??= encodeEvent(this.event, undefined));
  }

  /**
   * The encoding with prev_kv, which is read at modRevision - 1. Equals {@link plain} for create events, and when the
   * previous version is compacted.
   */
  withPrev(source: EventSource, floor?: number): EncodedEvent {
    if (this.#withPrev !== undefined) return this.#withPrev;
    const { event } = this;
    const prev = previousOf(event, source, floor);
    this.#withPrev = prev === undefined ? this.plain() : encodeEvent(event, prev);
    return this.#withPrev;
  }
}

function previousOf(event: WatchEvent, source: EventSource, floor?: number): Uint8Array | undefined {
  return event.isCreate ? undefined : source.valueAt(event.key, event.modRevision - 1, floor);
}

/**
 * Encodes events of one revision into blocks of up to {@link BLOCK_BYTES}, with prev_kv if `source` is given. Events
 * are written directly into their blocks: one allocation per event blocked the event loop for tens of milliseconds
 * (bench/large-values.ts).
 */
export function encodeBlocks(events: readonly WatchEvent[], source: EventSource | undefined): EncodedEvent[] {
  const all = events.map((event) => {
    const { kv, isDelete } = event;
    const prev = source === undefined ? undefined : previousOf(event, source);
    return { event, kv, prev, bytes: 1 + sizeOfDelimited(bodySize(isDelete, kv, prev)) };
  });
  return packed(all, (members, bytes) => {
    const first = members[0]!;
    if (members.length === 1) return encodeEvent(first.event, first.prev);
    const block = new Uint8Array(bytes);
    let end = 0;
    for (const member of members) {
      end += member.bytes;
      writeEvent(block, end, member.event.isDelete, member.kv, member.prev);
    }
    return new EncodedEvent(first.event.modRevision, [block], bytes, members.length);
  });
}

/** Merges already encoded events of one revision into blocks of up to {@link BLOCK_BYTES}. */
export function joinIntoBlocks(all: readonly EncodedEvent[]): EncodedEvent[] {
  return packed(all, (members, bytes) => {
    if (members.length === 1) return members[0]!;
    const block = concatBytes(members.flatMap(({ parts }) => parts));
    return new EncodedEvent(members[0]!.modRevision, [block], bytes, members.length);
  });
}

/** Packs adjacent items into blocks. An item larger than the block size gets a block of its own. */
function packed<Item extends { readonly bytes: number }>(
  all: readonly Item[],
  blockOf: (members: readonly Item[], bytes: number) => EncodedEvent,
): EncodedEvent[] {
  const blocks: EncodedEvent[] = [];
  for (let to = 0; to < all.length;) {
    const from = to;
    let bytes = all[to++]!.bytes;
    while (to < all.length && bytes + all[to]!.bytes <= BLOCK_BYTES) bytes += all[to++]!.bytes;
    blocks.push(blockOf(all.slice(from, to), bytes));
  }
  return blocks;
}

function encodeEvent(event: WatchEvent, prev: Uint8Array | undefined): EncodedEvent {
  const { kv, isDelete, modRevision } = event;
  const bodyBytes = bodySize(isDelete, kv, prev);
  const bytes = 1 + sizeOfDelimited(bodyBytes);
  // A short KeyValue may be a view into a shared slab, so it is copied. A longer one is referenced.
  if (kv.length <= SHARED_BYTES_MAX) {
    const whole = new Uint8Array(bytes);
    writeEvent(whole, bytes, isDelete, kv, prev);
    return new EncodedEvent(modRevision, [whole], bytes);
  }
  const prevBytes = prevSize(prev);
  const head = new Uint8Array(bytes - prevBytes - kv.length);
  writeHead(head, head.length, isDelete, bodyBytes, kv.length);
  if (prev === undefined) return new EncodedEvent(modRevision, [head, kv], bytes);
  // Copy `prev` even if it is large: it is a view of a database page, valid only in this turn.
  const tail = new Uint8Array(prevBytes);
  writePrev(tail, prevBytes, prev);
  return new EncodedEvent(modRevision, [head, kv, tail], bytes);
}

function prevSize(prev: Uint8Array | undefined): number {
  return prev === undefined ? 0 : 1 + sizeOfDelimited(prev.length);
}

function bodySize(isDelete: boolean, kv: Uint8Array, prev: Uint8Array | undefined): number {
  return (isDelete ? 2 : 0) + 1 + sizeOfDelimited(kv.length) + prevSize(prev);
}

/** Writes the whole event field so that it ends at offset `at`. */
function writeEvent(
  into: Uint8Array,
  at: number,
  isDelete: boolean,
  kv: Uint8Array,
  prev: Uint8Array | undefined,
): void {
  if (prev !== undefined) writePrev(into, at, prev);
  const kvStart = at - prevSize(prev) - kv.length;
  into.set(kv, kvStart);
  writeHead(into, kvStart, isDelete, bodySize(isDelete, kv, prev), kv.length);
}

/** Writes the tags and lengths that precede the KeyValue bytes, so that they end at offset `at`. */
function writeHead(into: Uint8Array, at: number, isDelete: boolean, bodyBytes: number, kvBytes: number): void {
  at = putUint32(into, at, kvBytes);
  into[--at] = 0x12;
  if (isDelete) {
    into[--at] = 0x01;
    into[--at] = 0x08;
  }
  at = putUint32(into, at, bodyBytes);
  into[--at] = 0x5a;
}

function writePrev(into: Uint8Array, at: number, prev: Uint8Array): void {
  at -= prev.length;
  into.set(prev, at);
  at = putUint32(into, at, prev.length);
  into[--at] = 0x1a;
}
