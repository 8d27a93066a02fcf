/**
 * A change as the bytes of a watch response: made once for an event and shared by all its watchers (a second form, also
 * made once, carries prev_kv).
 *
 * ```
 *   5a <len> Event                  WatchResponse.events (field 11)
 *     08 01                         type = DELETE; absent for PUT
 *     12 <len> KeyValue             kv: the stored bytes
 *     1a <len> KeyValue             prev_kv: the stored bytes of the version before
 * ```
 */

import { concatBytes } from "../../base/bytes.ts";
import { SHARED_BYTES_MAX } from "../../base/memory/byte-slab.ts";
import { putUint32, sizeOfDelimited } from "../../proto/writer.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import type { EventSource } from "./event-source.ts";

/**
 * Of a block with several events. DIVERGES: a message to watchers that take fragments is cut between blocks; etcd cuts
 * between any two events.
 */
const BLOCK_BYTES = 64 * 1024;

/**
 * Encoded field 11 of a WatchResponse, whole or in parts, or several of them in a block. Immutable. It does not hold
 * the event: a queued one must not keep the slab that its KeyValue was cut from.
 */
export class EncodedEvent {
  readonly modRevision: number;
  readonly parts: readonly Uint8Array[];
  readonly bytes: number;
  /** How many events it holds. */
  readonly count: number;

  constructor(modRevision: number, parts: readonly Uint8Array[], bytes: number, count: number = 1) {
    this.modRevision = modRevision;
    this.parts = parts;
    this.bytes = bytes;
    this.count = count;
  }
}

/** One event in both forms, each made when first asked for. */
export class EventBytes {
  readonly event: WatchEvent;
  #plain: EncodedEvent | undefined;
  #withPrev: EncodedEvent | undefined;

  constructor(event: WatchEvent) {
    this.event = event;
    this.#plain = undefined;
    this.#withPrev = undefined;
  }

  get isDelete(): boolean {
    return this.event.isDelete;
  }

  /** Of the forms that were made. */
  get encodedBytes(): number {
    return (this.#plain?.bytes ?? 0) + (this.#withPrev === this.#plain ? 0 : (this.#withPrev?.bytes ?? 0));
  }

  plain(): EncodedEvent {
    return (this.#plain ??= encodeEvent(this.event, undefined));
  }

  /**
   * With prev_kv, read at modRevision - 1. The same as {@link plain} for create events and when that version is
   * compacted.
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
 * Events of one revision in blocks of up to {@link BLOCK_BYTES}, with prev_kv if there is a `source`. They are written
 * straight into their blocks: memory of its own for each held the loop for tens of milliseconds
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

/** Events of one revision that are encoded already, in blocks of up to {@link BLOCK_BYTES}. */
export function joinIntoBlocks(all: readonly EncodedEvent[]): EncodedEvent[] {
  return packed(all, (members, bytes) => {
    if (members.length === 1) return members[0]!;
    const block = concatBytes(members.flatMap(({ parts }) => parts));
    return new EncodedEvent(members[0]!.modRevision, [block], bytes, members.length);
  });
}

/** Neighbours share a block while they fit. An item that is larger gets one alone. */
function packed<Item extends { readonly bytes: number }>(
  all: readonly Item[],
  blockOf: (members: readonly Item[], bytes: number) => EncodedEvent,
): EncodedEvent[] {
  const blocks: EncodedEvent[] = [];
  for (let to = 0; to < all.length; ) {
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
  // Bytes that may be cut from a slab are copied, longer ones are referenced.
  if (kv.length <= SHARED_BYTES_MAX) {
    const whole = new Uint8Array(bytes);
    writeEvent(whole, bytes, isDelete, kv, prev);
    return new EncodedEvent(modRevision, [whole], bytes);
  }
  const prevBytes = prevSize(prev);
  const head = new Uint8Array(bytes - prevBytes - kv.length);
  writeHead(head, head.length, isDelete, bodyBytes, kv.length);
  if (prev === undefined) return new EncodedEvent(modRevision, [head, kv], bytes);
  // `prev` is a view of a page that may be gone after this turn: it is copied also when big.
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

/** The whole field, ending before `at`. */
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

/** What stands before the KeyValue bytes, ending before `at`. */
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
