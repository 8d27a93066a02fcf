/**
 * A restore with --member takes the revision from the time in its cluster ID (ADR 0062). A member that adopts the ID of
 * another machine's restore therefore takes that restore's revision too.
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import { clockRevision, restoreTimeMs } from "../../core/mvcc/clock-revision.ts";
import { readCompactionMarks, writeFinishedCompact, writeScheduledCompact } from "../../core/mvcc/compaction-marks.ts";
import { revisionKey } from "../../core/mvcc/revision-key.ts";
import { withClosing } from "../../io/closing.ts";
import { BoltBackend } from "../../storage/bolt/backend.ts";
import type { JoinEnvironment } from "../cluster/join/join-environment.ts";

const CACHE_BYTES = 32 << 20;

/** Changes the revision in one commit. Does nothing if it did not come from the cluster ID `from`. */
export async function adoptRevision(
  { fileSystem, clock, logger, dirs }: JoinEnvironment,
  ids: { readonly from: bigint; readonly to: bigint },
): Promise<void> {
  const [from, to] = [clockRevision(restoreTimeMs(ids.from)), clockRevision(restoreTimeMs(ids.to))];
  if (from === 0 || to === 0 || from === to) return;
  const backend = await BoltBackend.open({ fileSystem, clock, logger, path: dirs.db, cacheBytes: CACHE_BYTES });
  await withClosing(backend, async () => {
    const { scheduled, finished } = readCompactionMarks(backend);
    if (scheduled !== from) return;
    backend.delete(Bucket.Key, revisionKey(from, 0));
    backend.put(Bucket.Key, revisionKey(to, 0), EMPTY_BYTES);
    writeScheduledCompact(backend, to);
    // An earlier start may have finished the compaction, and stopped before its first vote.
    if (finished === from) writeFinishedCompact(backend, to);
    backend.endBatch();
  });
}
