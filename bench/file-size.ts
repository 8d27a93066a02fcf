/**
 * How large the database file becomes, and how much is written to it, while keys are overwritten and old revisions compacted. Nothing is timed, and the disk
 * is in memory.
 *
 *   node --import tsx bench/file-size.ts
 *
 * Sizes are multiples of the bytes of the live values; "written" is a multiple of the bytes that were put.
 */
import { utf8 } from "../src/base/bytes.ts";
import { Bucket } from "../src/core/mvcc/backend.ts";
import { BoltBackend } from "../src/storage/bolt/backend.ts";
import { options } from "../test/support/disk-backend.ts";
import { MemoryDisk } from "../test/support/memory-disk.ts";
import { Prng } from "../test/support/prng.ts";

const SEED = 1;
const KEYS = 5000;
const COMPACTIONS = 20;
const PUTS_PER_COMPACTION = 2500;
/** etcd's --compaction-batch-limit. */
const DELETIONS_PER_COMMIT = 1000;
const VALUE_BYTES = [
  [100, 300],
  [2100, 2200],
  [4100, 4200],
  [2500, 7500],
  [100, 20_000],
] as const;

const keyOf = (revision: number): Uint8Array => utf8(String(revision).padStart(17, "0"));

async function inCommits<T>(
  backend: BoltBackend,
  items: readonly T[],
  each: number,
  write: (item: T) => void,
): Promise<void> {
  for (let first = 0; first < items.length; first += each) {
    for (const item of items.slice(first, first + each)) write(item);
    backend.endBatch();
    await backend.commit();
  }
}

async function measure(bytesMin: number, bytesMax: number, putsPerCommit: number): Promise<string> {
  const random = new Prng(SEED);
  const backend = await BoltBackend.open(options(new MemoryDisk(), { pageSize: 4096, cacheBytes: 64 << 20 }));
  const { file } = backend.file;
  const writev = file.writev.bind(file);
  let writtenBytes = 0;
  file.writev = (parts, position) => {
    for (const part of parts) writtenBytes += part.length;
    return writev(parts, position);
  };
  const values = Array.from({ length: KEYS }, () => new Uint8Array(bytesMin + random.integer(bytesMax - bytesMin)));
  const liveBytes = values.reduce((sum, value) => sum + value.length, 0);
  const size = (): string => (backend.sizeBytes / liveBytes).toFixed(2);
  const newest: number[] = [];
  const superseded: number[] = [];
  let revision = 0;
  let putBytes = 0;
  const put = (i: number): void => {
    if (i < newest.length) superseded.push(newest[i]!);
    newest[i] = ++revision;
    backend.put(Bucket.Key, keyOf(revision), values[i]!);
    putBytes += values[i]!.length;
  };
  await inCommits(backend, [...values.keys()], putsPerCommit, put);
  const filled = size();
  for (let round = 0; round < COMPACTIONS; round++) {
    // Some keys are written much more often than others.
    const keys = Array.from({ length: PUTS_PER_COMPACTION }, () => random.integer(1 + random.integer(KEYS)));
    await inCommits(backend, keys, putsPerCommit, put);
    const doomed = superseded.splice(0).sort((a, b) => a - b);
    await inCommits(backend, doomed, DELETIONS_PER_COMMIT, (old) => backend.delete(Bucket.Key, keyOf(old)));
  }
  const aged = `aged ${size()}, written ${(writtenBytes / putBytes).toFixed(2)}`;
  await backend.defragment();
  const defragmented = size();
  await backend.close();
  return `filled ${filled}, ${aged}, defragmented ${defragmented}`;
}

console.log(`seed ${SEED}`);
for (const [bytesMin, bytesMax] of VALUE_BYTES) {
  for (const puts of [5, 50, 500]) {
    const name = `${bytesMin} to ${bytesMax} bytes, ${puts} in a commit:`;
    console.log(name.padEnd(40), await measure(bytesMin, bytesMax, puts));
  }
}
