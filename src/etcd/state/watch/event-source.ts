/**
 * The watch hub's interface to the MVCC store: changes in revision order, and individual past versions for prev_kv.
 * Both methods are synchronous and do a bounded amount of work. The hub resumes a scan where the last call stopped.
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
  /** Revision of the last compaction that has started deleting. Changes from this revision on can still be scanned. */
  readonly retainedRevision: number;
  /** Visits the stored changes from `position` on, and advances it. See `scanEvents` in `event-scan.ts`. */
  scanEvents(position: EventPosition, toRevision: number, changesMax: number, visitor: EventVisitor): void;
  /**
   * The stored KeyValue bytes of a key as of `revision`, or undefined when it did not exist then or the revision is
   * compacted. The hub copies what it keeps. `floor` is the oldest revision to read, by default `compactRevision`. Pass
   * `retainedRevision` to also read versions that are compacted but not yet deleted.
   */
  valueAt(key: string, revision: number, floor?: number): Uint8Array | undefined;
}
