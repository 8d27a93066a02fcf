/**
 * Saves the keys that only a standby's previous copy still has, before the next gap replaces that file. A source that
 * was rolled back and then compacted looks as if it had deleted those keys, so this may be their only copy.
 *
 * Only the missing keys are saved, and each of them once. Whole copies would fill the disk of a standby with many gaps.
 */
import { latin1, latin1Bytes } from "../../base/bytes.ts";
import { yieldTurn } from "../../base/io/clock.ts";
import { withClosing } from "../../base/io/closing.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { KeyValue } from "../../base/proto/generated/kv.ts";
import { BoltBackend } from "../../etcd/disk/bolt/backend.ts";
import { BoltDamagedError } from "../../etcd/disk/bolt/errors.ts";
import { OfflineBolt } from "../../etcd/disk/bolt/offline.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type BackendReader, Bucket } from "../../etcd/state/mvcc/backend.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "../../etcd/state/mvcc/revision-key.ts";
import { asidePath } from "../../recovery/markers/set-aside.ts";

const CACHE_BYTES = 8 << 20;
const PAGE_KEYS = 1000;
const PAGE_BYTES = 2 << 20;

interface Parts {
  readonly member: Pick<Member, "clock" | "config" | "logger" | "state">;
  readonly fileSystem: FileSystem;
}

/**
 * Removes the database file at `path`, if there is one. Its keys that the member's store lacks are first saved in
 * `set-aside/lost-keys-TIME.db`. A damaged file gets that name as a whole. The store must not change meanwhile.
 */
export async function retireCopy(parts: Parts, path: string): Promise<void> {
  const { member, fileSystem } = parts;
  const { clock, config, logger } = member;
  if ((await fileSystem.stat(path)) === undefined) return;
  const time = new Date(clock.wallNow()).toISOString().replace(/[-:]/g, "");
  const target = asidePath(config.dataDir, `lost-keys-${time}.db`);
  const unfinished = asidePath(config.dataDir, "lost-keys.tmp");
  try {
    const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false, cacheBytes: CACHE_BYTES });
    await withClosing(bolt, async () => {
      const positions = await findLostKeys(member, bolt.reader);
      if (positions.length === 0) return;
      await writeKeys(parts, { from: bolt.reader, positions, path: unfinished });
      await fileSystem.rename(unfinished, target);
      await fileSystem.syncDirectory(asidePath(config.dataDir));
      logger.warn("saved the keys that only the previous copy had", { keys: positions.length, path: target });
    });
    await fileSystem.remove(path);
  } catch (error) {
    if (!(error instanceof BoltDamagedError)) throw error;
    await fileSystem.rename(path, target);
    await fileSystem.syncDirectory(asidePath(config.dataDir));
    logger.warn("the previous copy is damaged, and is kept whole", { error: error.message, path: target });
  }
}

/** Returns the positions in the key bucket of the live keys that the store lacks, or has created anew. */
async function findLostKeys({ state: { store }, clock }: Parts["member"], copy: BackendReader): Promise<string[]> {
  const lost = new Map<string, string>();
  let from = revisionKey(0, 0);
  for (let isDone = false; !isDone; await yieldTurn(clock)) {
    let [keys, bytes] = [0, 0];
    isDone = copy.scan(Bucket.Key, from, undefined, (position, value) => {
      from = revisionKey(mainOf(position), subOf(position) + 1);
      // A revision bump leaves an entry with an empty value.
      if (value.length > 0) {
        const old = KeyValue.decode(value);
        const key = latin1(old.key);
        const stored = store.get(key, store.revision);
        const isKept = stored !== undefined && KeyValue.decode(stored).createRevision === old.createRevision;
        if (isKept || isTombstoneKey(position)) lost.delete(key);
        else lost.set(key, latin1(position));
      }
      bytes += value.length;
      return ++keys < PAGE_KEYS && bytes < PAGE_BYTES;
    });
  }
  return [...lost.values()];
}

async function writeKeys(
  { member: { clock, logger }, fileSystem }: Parts,
  { from, positions, path }: { readonly from: BackendReader; readonly positions: string[]; readonly path: string },
): Promise<void> {
  await fileSystem.remove(path);
  const backend = await BoltBackend.open({ fileSystem, clock, logger, path, cacheBytes: CACHE_BYTES });
  await withClosing(backend, async () => {
    let [keys, bytes] = [0, 0];
    for (const text of positions) {
      const position = latin1Bytes(text);
      const value = new Uint8Array(from.get(Bucket.Key, position)!);
      backend.put(Bucket.Key, position, value);
      backend.endBatch();
      bytes += value.length;
      if (++keys < PAGE_KEYS && bytes < PAGE_BYTES) continue;
      [keys, bytes] = [0, 0];
      await backend.commit();
    }
    await backend.commit();
  });
}
