import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { copySnapshot } from "./snapshot-copy.ts";

/** More chunks than the copy has buffers, and enough data for one intermediate fsync. */
const DATABASE = randomBytes((9 << 20) + 512);

/** Copies to a mock disk that reads a write's buffer only after a delay, as the thread pool does. */
async function copied(bytes: number, datasync: File["datasync"] = () => setImmediate()): Promise<Buffer> {
  const written = Buffer.alloc(bytes);
  let isWriting = false;
  const source: Partial<File> = {
    path: "snapshot.db",
    read: async (into, at) => DATABASE.copy(into, 0, at),
  };
  const target: Partial<File> = {
    async writev([piece], at) {
      isWriting = true;
      await setImmediate();
      isWriting = false;
      written.set(piece!, at);
    },
    read: async (into, at) => written.copy(into, 0, at),
    datasync,
    size: async () => bytes,
    close: async () => undefined,
  };
  const disk: Partial<FileSystem> = { open: async () => target as File };
  const hash = createHash("sha256").update(DATABASE).digest();
  await copySnapshot(disk as FileSystem, { file: source as File, bytes, hash }, "restore.db").finally(() =>
    assert.ok(!isWriting, "a write outlasts the copy"),
  );
  return written;
}

test("copySnapshot() does not reuse a buffer before a slow disk has written it, which the hash would not detect", async () => {
  assert.ok((await copied(DATABASE.length)).equals(DATABASE));
});

test("copySnapshot() rejects a snapshot that shrinks while it is copied", async () => {
  await assert.rejects(copied(DATABASE.length + 512), { message: "unexpected end of snapshot.db" });
});

test("copySnapshot() syncs while it writes, and fails if that fsync fails", async () => {
  const lost = new Error("lost pages");
  await assert.rejects(
    copied(DATABASE.length, () => Promise.reject(lost)),
    lost,
  );
});
