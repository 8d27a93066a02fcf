/** The SHA-256 trailer that distinguishes a snapshot from a bare database file. */
import { createHash } from "node:crypto";
import { ToolError } from "../../base/errors/tool-error.ts";
import { withClosing } from "../../io/closing.ts";
import type { File, FileSystem } from "../../io/file-system.ts";

const CHUNK_BYTES = 1 << 20;
const CHECKSUM_BYTES = 32;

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
export async function* withoutChecksum(snapshot: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const hash = createHash("sha256");
  let tail = Buffer.alloc(0);
  for await (const chunk of snapshot) {
    const bytes = Buffer.concat([tail, chunk]);
    const body = bytes.subarray(0, -CHECKSUM_BYTES);
    tail = bytes.subarray(body.length);
    hash.update(body);
    if (body.length > 0) yield body;
  }
  if (!hash.digest().equals(tail)) throw new ToolError("the snapshot does not match its SHA-256 checksum");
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
