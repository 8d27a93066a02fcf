import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { File, FileSystem } from "../../io/file-system.ts";
import { copySnapshot } from "./snapshot-copy.ts";

/** More pieces than the copy has memory for, and enough for one sync on the way. */
const DATABASE = randomBytes((9 << 20) + 512);

/** Copies to a disk that takes the bytes of a write only after a while, as the thread pool does. */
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

test("a snapshot is copied whole to a disk that writes more slowly than it is read: the hash would not tell", async () => {
  assert.ok((await copied(DATABASE.length)).equals(DATABASE));
});

test("a snapshot that shrinks while it is copied is refused", async () => {
  await assert.rejects(copied(DATABASE.length + 512), { message: "unexpected end of snapshot.db" });
});

test("a copy is synced while it is written, and fails with that sync", async () => {
  const lost = new Error("lost pages");
  await assert.rejects(
    copied(DATABASE.length, () => Promise.reject(lost)),
    lost,
  );
});
