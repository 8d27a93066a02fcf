/**
 * Reads the changes of past revisions from the backend, in order, for watchers that must catch up (etcd
 * server/storage/mvcc/watchable_store.go `kvsToEvents`).
 */
import { assert } from "../../../base/assert.ts";
import { allocate } from "../../../base/proto/slab.ts";
import { putInt64, sizeOfInt64 } from "../../../base/proto/writer.ts";
import { type Backend, Bucket } from "./backend.ts";
import { KeyValueReader } from "./key-value.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "./revision-key.ts";
import type { WatchEvent } from "./watch-event.ts";

/** The position of the next change to scan. `subRevision` 0 is the start of a revision. */
export interface EventPosition {
  revision: number;
  subRevision: number;
}

export interface EventVisitor {
  /** Whether the visitor wants changes of this key. An event is built only if so. */
  wants(key: string): boolean;
  /** Receives a wanted change. The event is a copy, which the visitor may keep. */
  visit(event: WatchEvent): void;
}

/** Where a scan stops. */
export interface ScanEnd {
  /** The last revision to scan, inclusive. */
  readonly toRevision: number;
  readonly changesMax: number;
  /** Called before each change except the first. Returning true stops the scan because its time is up. */
  readonly isLate: (() => boolean) | undefined;
}

/**
 * A scan stops after this many bytes. Without the limit, 500 values of a megabyte blocked the event loop for two
 * seconds.
 */
const BYTES_MAX = 2 * 1024 * 1024;

/**
 * Visits the changes from `position` on, and advances `position` past the last one visited, or to {toRevision + 1, 0}
 * if none is left. Stops after `changesMax` changes, or earlier at the byte limit or when `isLate` returns true. It may
 * stop in the middle of a revision.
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
