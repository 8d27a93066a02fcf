/** The SHA-256 trailer that distinguishes a snapshot from a bare database file. */
import { createHash } from "node:crypto";
import { withClosing } from "../../../base/io/closing.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { verifiedChunks } from "../../../wire/client/snapshot-download.ts";

const CHUNK_BYTES = 1 << 20;

/** Reads a whole file. The caller owns each chunk. */
export async function* fileChunks(file: File): AsyncGenerator<Uint8Array> {
  for (let at = 0; ;) {
    const chunk = new Uint8Array(CHUNK_BYTES);
    const length = await file.read(chunk, at);
    if (length === 0) return;
    at += length;
    yield chunk.subarray(0, length);
  }
}

/** Turns a closed database file into a standard snapshot. */
export async function appendChecksum(fileSystem: FileSystem, path: string): Promise<void> {
  const file = await fileSystem.open(path, "write");
  await withClosing(file, async () => {
    const hash = createHash("sha256");
    for await (const chunk of fileChunks(file)) hash.update(chunk);
    await file.writev([hash.digest()], await file.size());
    await file.datasync();
  });
}

/** Yields a snapshot without its trailer. Throws ToolError at the end if the trailer does not match. */
export function withoutChecksum(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  return verifiedChunks(snapshot, "database");
}

/** Replaces the file at `path`, without syncing it. */
export async function writeChunks(
  fileSystem: FileSystem,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<void> {
  const file = await fileSystem.open(path, "truncate");
  await withClosing(file, async () => {
    let at = 0;
    for await (const chunk of chunks) {
      await file.writev([chunk], at);
      at += chunk.length;
    }
  });
}
