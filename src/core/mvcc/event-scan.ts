/**
 * The changes of past revisions in order, read from the backend for watchers that must catch up (etcd
 * server/storage/mvcc/watchable_store.go `kvsToEvents`).
 */
import { assert } from "../../base/assert.ts";
import { allocate } from "../../proto/slab.ts";
import { putInt64, sizeOfInt64 } from "../../proto/writer.ts";
import { type Backend, Bucket } from "./backend.ts";
import { KeyValueReader } from "./key-value.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "./revision-key.ts";
import type { WatchEvent } from "./watch-event.ts";

/** The next change to look at; `subRevision` 0 is the start of a revision. */
export interface EventPosition {
  revision: number;
  subRevision: number;
}

export interface EventVisitor {
  /** Whether the change of this key is wanted: an event is built only then. */
  wants(key: string): boolean;
  /** A wanted change; the event is a copy to keep. */
  visit(event: WatchEvent): void;
}

/** Where a scan stops. */
export interface ScanEnd {
  /** Inclusive. */
  readonly toRevision: number;
  readonly changesMax: number;
  /** Asked before each change but the first. */
  readonly isLate: (() => boolean) | undefined;
}

/** A scan stops beyond this: 500 values of a megabyte blocked the event loop for two seconds. */
const BYTES_MAX = 2 * 1024 * 1024;

/**
 * Visits the changes from a position on, and moves the position behind the last one: to {toRevision + 1, 0} when none
 * is left. Stops after `changesMax` changes, and sooner when they are large or it is late, maybe in the middle of a
 * revision.
 */
export function scanEvents(
  backend: Backend,
  position: EventPosition,
  { toRevision, changesMax, isLate }: ScanEnd,
  visitor: EventVisitor,
): void {
  if (position.revision > toRevision) return;
  const kv = new KeyValueReader();
  let looked = 0;
  let bytes = 0;
  const from = revisionKey(position.revision, position.subRevision);
  const end = revisionKey(toRevision + 1, 0).subarray(0, 8);
  const complete = backend.scan(Bucket.Key, from, end, (revisionBytes, stored) => {
    if (looked === changesMax || bytes > BYTES_MAX) return false;
    if (looked > 0 && isLate?.() === true) return false;
    looked++;
    bytes += stored.length;
    assert(kv.parse(stored), "stored entries were checked when the store was restored");
    const main = mainOf(revisionBytes);
    const sub = subOf(revisionBytes);
    position.revision = main;
    position.subRevision = sub + 1;
    const { key } = kv;
    if (!visitor.wants(key)) return true;
    const isDelete = isTombstoneKey(revisionBytes);
    visitor.visit({
      key,
      isDelete,
      isCreate: !isDelete && kv.createRevision === main,
      modRevision: main,
      subRevision: sub,
      kv: isDelete ? deletionBytes(stored, main) : copyOf(stored),
    });
    return true;
  });
  if (complete) {
    position.revision = toRevision + 1;
    position.subRevision = 0;
  }
}

function copyOf(stored: Uint8Array): Uint8Array {
  const copy = allocate(stored.length);
  copy.set(stored);
  return copy;
}

/** The stored tombstone is {key}; an event carries {key, mod_revision}. */
function deletionBytes(stored: Uint8Array, modRevision: number): Uint8Array {
  const event = new Uint8Array(stored.length + 1 + sizeOfInt64(modRevision));
  event.set(stored);
  event[stored.length] = 0x18;
  putInt64(event, event.length, modRevision);
  return event;
}
