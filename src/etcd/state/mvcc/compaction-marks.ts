/**
 * The two compaction markers in the `meta` bucket (etcd server/storage/mvcc/store.go). The scheduled revision is
 * written before anything is deleted, and the finished revision after everything is. If they differ at a restart, the
 * compaction resumes.
 */
import { utf8 } from "../../../base/bytes.ts";
import { type Backend, type BackendReader, Bucket } from "./backend.ts";
import { isRevisionKey, mainOf, revisionKey } from "./revision-key.ts";

const SCHEDULED = "scheduledCompactRev";
const FINISHED = "finishedCompactRev";

export interface CompactionMarks {
  /** The revision of the last scheduled compaction, or undefined if there has been none. */
  readonly scheduled: number | undefined;
  readonly finished: number | undefined;
}

/** Reads both markers. A marker that is not a valid revision counts as absent. */
export function readCompactionMarks(reader: BackendReader): CompactionMarks {
  return { scheduled: readMark(reader, SCHEDULED), finished: readMark(reader, FINISHED) };
}

function readMark(reader: BackendReader, name: string): number | undefined {
  const bytes = reader.get(Bucket.Meta, utf8(name));
  return bytes !== undefined && isRevisionKey(bytes) ? mainOf(bytes) : undefined;
}

export function writeScheduledCompact(backend: Backend, revision: number): void {
  backend.put(Bucket.Meta, utf8(SCHEDULED), revisionKey(revision, 0));
}

export function writeFinishedCompact(backend: Backend, revision: number): void {
  backend.put(Bucket.Meta, utf8(FINISHED), revisionKey(revision, 0));
}
