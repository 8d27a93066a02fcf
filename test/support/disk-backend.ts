/** A database on an in-memory disk, for tests of disk faults. */
import assert from "node:assert/strict";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import type { BoltBackend } from "../../src/etcd/disk/bolt/backend.ts";
import type { BackendOptions } from "../../src/etcd/disk/bolt/backend-options.ts";
import { checkBoltFile } from "../../src/etcd/disk/bolt/checker.ts";
import { type BackendReader, Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import type { MemoryDisk } from "./memory-disk.ts";

export const clock: NodeClock = new NodeClock();
export const PATH = "data/db";
export const NO_KEY: Uint8Array = new Uint8Array(0);

export function options(disk: MemoryDisk, extra: Partial<BackendOptions> = {}): BackendOptions {
  return { fileSystem: disk, clock, logger: SILENT_LOGGER, path: PATH, pageSize: 1024, cacheBytes: 1 << 20, ...extra };
}

export function put(backend: BoltBackend, from: number, to: number, text: string): void {
  for (let i = from; i < to; i++) backend.put(Bucket.Key, utf8(`k${String(i).padStart(6, "0")}`), utf8(`${text}${i}`));
  backend.endBatch();
}

export function countOf(backend: BoltBackend): number {
  let count = 0;
  backend.scan(Bucket.Key, NO_KEY, undefined, () => void count++);
  return count;
}

export async function checked(backend: BoltBackend): Promise<void> {
  const report = await checkBoltFile(backend.file.file, clock, backend.file.freePages);
  assert.deepEqual(report.problems, []);
}

/** Lists the backend's keys, each with the length and the start of its value. */
export function dump(backend: Pick<BackendReader, "scan">): string {
  const out: string[] = [];
  backend.scan(
    Bucket.Key,
    NO_KEY,
    undefined,
    (k, v) => void out.push(`${utf8Text(k)}=${utf8Text(v).length}${utf8Text(v).slice(0, 4)}`),
  );
  return out.join();
}
