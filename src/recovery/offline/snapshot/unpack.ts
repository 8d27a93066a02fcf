/**
 * Unpacks backups in gzip, zip or zstd format. The database's meta pages declare its size, which limits the output
 * before the first byte is written.
 */
import { createReadStream } from "node:fs";
import { dirname, join } from "node:path";
import { pipeline } from "node:stream";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import { IncrementalSync } from "../../../base/io/incremental-sync.ts";
import { codeOf, fileError } from "../../../base/io/node/file-error.ts";
import { mayFit } from "../../../base/io/node/free-space.ts";
import { systemPath } from "../../../base/io/node/system-path.ts";
import { withTemporaryDirectory } from "../../../base/io/node/temporary-directory.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { requireFile } from "../../../etcd/disk/tool-environment.ts";
import {
  type Compression,
  compressionOf,
  declaredBytes,
  HEAD_BYTES,
  identifySnapshot,
  refuseOtherFormat,
  truncated,
} from "./snapshot-format.ts";

const DATABASE_GIB_MAX = 128;
/** A file copied from a data directory has preallocated space after its last page. */
const PREALLOCATED_BYTES_MAX = 128 << 20;
const CHUNK_BYTES = 1 << 20;

export interface CompressedSnapshot {
  readonly path: string;
  readonly compression: Compression;
}

/**
 * Calls `use` with the path of a plain snapshot: `path` itself, or a private temporary copy that lasts until `use`
 * settles. Throws ToolError or FileError.
 */
export async function withUnpacked<T>(
  { fileSystem }: { readonly fileSystem: FileSystem },
  path: string,
  use: (plainPath: string) => Promise<T>,
): Promise<T> {
  await requireFile(fileSystem, path);
  const compression = await identifySnapshot(fileSystem, path);
  if (compression === undefined) return await use(path);
  return await withTemporaryDirectory(async (directory) => {
    const target = join(directory, "snapshot.db");
    await unpackSnapshot(fileSystem, { path, compression }, target);
    return await use(target);
  });
}

/** Unpacks the snapshot over `target`. The caller must do the final fsync, and remove the file after a failure. */
export async function unpackSnapshot(
  fileSystem: FileSystem,
  source: CompressedSnapshot,
  target: string,
): Promise<void> {
  const { path } = source;
  const file = await fileSystem.open(target, "truncate");
  const syncs = new IncrementalSync(() => file.datasync());
  const copy = async (): Promise<void> => {
    let expected = 0;
    let written = 0;
    for await (const chunk of unpackedChunks(source)) {
      if (written === 0) expected = await checkedSize(path, chunk.subarray(0, HEAD_BYTES), dirname(target));
      if (written + chunk.length > expected + PREALLOCATED_BYTES_MAX)
        throw new ToolError(
          `invalid database: ${path} unpacks to far more than its database of ${humanBytes(expected)}`,
        );
      await file.writev([chunk], written);
      await syncs.wrote(chunk.length);
      written += chunk.length;
    }
    if (written === 0) throw truncated(path, "it unpacks to nothing");
    if (written < expected) throw truncated(path, `it unpacks to ${written} of ${expected} bytes`);
  };
  await withClosing(file, () => withClosing(syncs, copy));
}

async function checkedSize(path: string, head: Uint8Array, directory: string): Promise<number> {
  const bytes = declaredBytes(head);
  if (bytes === undefined) {
    refuseOtherFormat(path, head);
    const why =
      compressionOf(head) === undefined ? "contains no etcd snapshot" : "is compressed twice: unpack it once first";
    throw new ToolError(`invalid database: ${path} ${why}`);
  }
  const size = `${path} would unpack to ${humanBytes(bytes)}`;
  if (bytes > DATABASE_GIB_MAX * 2 ** 30) throw new ToolError(`${size}; the limit is ${DATABASE_GIB_MAX} GiB`);
  if (await mayFit(directory, bytes)) return bytes;
  throw new ToolError(`${size}, more than is free in ${directory}`).withHint(
    "a restore unpacks into --data-dir, other commands into $TMPDIR. Choose a larger volume.",
  );
}

/** Every chunk but the last has at least {@link CHUNK_BYTES}. */
async function* unpackedChunks(source: CompressedSnapshot): AsyncGenerator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const part of await decompress(source)) {
      parts.push(part);
      bytes += part.length;
      if (bytes < CHUNK_BYTES) continue;
      yield Buffer.concat(parts);
      [parts, bytes] = [[], 0];
    }
  } catch (error) {
    throw unpackError(source, error);
  }
  if (bytes > 0) yield Buffer.concat(parts);
}

async function decompress({ path, compression }: CompressedSnapshot): Promise<AsyncIterable<Uint8Array>> {
  if (compression === "zip") return (await import("./zipped-snapshot.ts")).zippedSnapshot(path);
  const zlib = process.getBuiltinModule("node:zlib");
  const create = compression === "gzip" ? zlib.createGunzip : zlib.createZstdDecompress;
  const input = createReadStream(systemPath(path), { highWaterMark: CHUNK_BYTES });
  // The callback can ignore errors, because the reader of the returned stream receives them.
  return pipeline(input, create({ chunkSize: CHUNK_BYTES }), () => undefined);
}

function unpackError({ path, compression }: CompressedSnapshot, error: unknown): Error {
  if (error instanceof ToolError) return error;
  if (error instanceof Error && "syscall" in error) return fileError("read", path, error as NodeJS.ErrnoException);
  if (codeOf(error) === "Z_BUF_ERROR") return truncated(path, `its ${compression} data ends early`);
  return new ToolError(
    `invalid database: ${compression} file ${path} is damaged or truncated: ${terminalText(reasonOf(error))}`,
  );
}
