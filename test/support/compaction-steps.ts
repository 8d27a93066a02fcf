/** Runs a compaction step by step, for tests that do other work between the steps. */
import { EMPTY_BYTES, keyAfter } from "../../src/base/bytes.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { type CompactionJob, CompactionStep } from "../../src/etcd/state/mvcc/compaction.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";

/** The last entry that a compaction has seen. */
const seen = new WeakMap<CompactionJob, Uint8Array>();

/**
 * Runs one step of a compaction, by default the oldest. Once the index is compacted, a step is a batch of `batchLimit`
 * entries. The last step returns Done.
 */
export function compactionStep(
  { backend, compaction }: Store,
  batchLimit: number,
  job: CompactionJob | undefined = compaction,
): CompactionStep {
  if (job === undefined) return CompactionStep.Done;
  const step = job.step();
  if (step !== CompactionStep.Entries) return step;
  const last = seen.get(job);
  const from = last === undefined ? EMPTY_BYTES : keyAfter(last);
  const isComplete = backend.scan(Bucket.Key, from, job.end, (key, value) => {
    if (job.batchEntries === batchLimit) return false;
    job.add(key, value);
    seen.set(job, key.slice());
    return true;
  });
  job.deleteBatch(isComplete);
  return isComplete ? CompactionStep.Done : step;
}
