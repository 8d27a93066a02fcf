/**
 * What the watch hub asks of the store: the history of changes in revision order, and single old versions for prev_kv.
 * Real: the mvcc store. Both methods are synchronous and do one bounded slice; the hub goes on where the slice ended.
 */
import type { EventPosition, EventVisitor } from "../mvcc/event-scan.ts";

export interface EventSource {
  /** Current revision of the store (1 when empty). */
  readonly revision: number;
  /**
   * Last compacted revision; 0 or less before the first compaction. Changes at exactly this revision can still be
   * scanned.
   */
  readonly compactRevision: number;
  /** The same of the last compaction that has begun to delete. Changes from here on can still be scanned. */
  readonly retainedRevision: number;
  /** See `scanEvents` of `core/mvcc/event-scan.ts`. */
  scanEvents(position: EventPosition, toRevision: number, changesMax: number, visitor: EventVisitor): void;
  /**
   * The stored KeyValue bytes of a key as of `revision`, or undefined when it did not exist then or the revision is
   * compacted. The hub copies what it keeps. With `retainedRevision` as `floor`, it also reads what is compacted but
   * still stored.
   */
  valueAt(key: string, revision: number, floor?: number): Uint8Array | undefined;
}
