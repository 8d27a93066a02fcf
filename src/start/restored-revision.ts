/**
 * A restore with --member takes the revision from the time in its cluster ID (ADR 0062). A member that adopts the ID of
 * another machine's restore therefore takes that restore's revision too.
 */
import { EMPTY_BYTES } from "../base/bytes.ts";
import { withClosing } from "../base/io/closing.ts";
import { BoltBackend } from "../etcd/disk/bolt/backend.ts";
import { Bucket } from "../etcd/state/mvcc/backend.ts";
import { clockRevision, restoreTimeMs } from "../etcd/state/mvcc/clock-revision.ts";
import {
  readCompactionMarks,
  writeFinishedCompact,
  writeScheduledCompact,
} from "../etcd/state/mvcc/compaction-marks.ts";
import { revisionKey } from "../etcd/state/mvcc/revision-key.ts";
import type { JoinEnvironment } from "./join/join-environment.ts";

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
