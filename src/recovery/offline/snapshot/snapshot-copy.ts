/**
 * Copies a snapshot into a data directory, and verifies the SHA-256 that `snapshot save` appended to it. The hash is
 * the last 32 bytes of a file whose size modulo 512 is 32. The copy takes one pass, in which reading, hashing and
 * writing overlap.
 *
 *   +-----------------------+---------+
 *   | database, n * 512 B   | SHA-256 |
 *   +-----------------------+---------+
 */
import { createHash } from "node:crypto";
import { equalBytes } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { closeAfterFailure, withClosing } from "../../../base/io/closing.ts";
import { type File, FileError, type FileSystem } from "../../../base/io/file-system.ts";
import { IncrementalSync } from "../../../base/io/incremental-sync.ts";
import { wasNeverCreated } from "../../../etcd/disk/bolt/database-path.ts";
import { declaredBytes, readHead } from "./snapshot-format.ts";

const CHUNK_BYTES = 1 << 20;
const HASH_BYTES = 32;
const SECTOR_BYTES = 512;

export interface SnapshotSource {
  readonly file: File;
  /** The size of the database, excluding the trailing hash. */
  readonly bytes: number;
  /** The expected SHA-256 of the database, or undefined if the check is skipped. */
  readonly hash: Uint8Array | undefined;
}

/** Opens a snapshot. The caller must close the file. Throws ToolError if the file or its hash is missing. */
export async function openSnapshot(
  fileSystem: FileSystem,
  path: string,
  skipHashCheck: boolean,
): Promise<SnapshotSource> {
  const file = await fileSystem.open(path, "read").catch((error: unknown) => {
    throw error instanceof FileError ? new ToolError(error.message, undefined, error) : error;
  });
  try {
    const size = await file.size();
    if (size < HASH_BYTES)
      throw new ToolError(`seek ${path}: invalid argument`).withHint(
        `the file has ${size} bytes: it is truncated, or not a snapshot.`,
      );
    const hash = new Uint8Array(HASH_BYTES);
    await file.read(hash, size - HASH_BYTES);
    const hasHash = size % SECTOR_BYTES === HASH_BYTES;
    if (!hasHash && !skipHashCheck)
      throw new ToolError("snapshot missing hash but --skip-hash-check=false").withHint(await whyNoHash(file, size));
    return { file, bytes: hasHash ? size - HASH_BYTES : size, hash: skipHashCheck ? undefined : hash };
  } catch (error) {
    await closeAfterFailure(file);
    throw error;
  }
}

/**
 * Copies the snapshot's database over `path`. The caller must do the final fsync. Throws ToolError if the hash is
 * wrong.
 */
export async function copySnapshot(
  fileSystem: FileSystem,
  { file, bytes, hash }: SnapshotSource,
  path: string,
): Promise<void> {
  const target = await fileSystem.open(path, "truncate");
  await withClosing(target, async () => {
    const syncs = new IncrementalSync(() => target.datasync());
    const write: Write = (chunk, at) => target.writev([chunk], at).then(() => syncs.wrote(chunk.length));
    const found = await withClosing(syncs, () => copyBytes(file, write, bytes, hash !== undefined));
    if (hash !== undefined) requireHash(hash, found);
    // Reject an empty or half-created database. A member would treat it as not yet created, and start with no data.
    if (await wasNeverCreated(target)) throw new ToolError("invalid database");
  });
}

/** Checks the SHA-256 of a file that has one. A file copied from a data directory has none. Throws ToolError. */
export async function verifySnapshot(fileSystem: FileSystem, path: string): Promise<void> {
  const size = (await fileSystem.stat(path))?.size;
  if (size === undefined || size % SECTOR_BYTES !== 0) await verifiedBytes(fileSystem, path, false);
}

/** Throws ToolError unless the file ends with its SHA-256. */
export async function requireSnapshotHash(fileSystem: FileSystem, path: string): Promise<void> {
  await verifiedBytes(fileSystem, path, false);
}

/**
 * Like {@link copySnapshot}, for a snapshot that is already at its target path: verifies the SHA-256 and truncates it
 * off.
 */
export async function stripHash(fileSystem: FileSystem, path: string, skipHashCheck: boolean): Promise<void> {
  const bytes = await verifiedBytes(fileSystem, path, skipHashCheck);
  const file = await fileSystem.open(path, "write");
  await withClosing(file, () => file.truncate(bytes));
}

async function verifiedBytes(fileSystem: FileSystem, path: string, skipHashCheck: boolean): Promise<number> {
  const { file, bytes, hash } = await openSnapshot(fileSystem, path, skipHashCheck);
  await withClosing(file, async () => {
    if (hash !== undefined) requireHash(hash, await copyBytes(file, () => Promise.resolve(), bytes, true));
  });
  return bytes;
}

function requireHash(expected: Uint8Array, found: Uint8Array): void {
  if (equalBytes(expected, found)) return;
  throw new ToolError(`expected sha256 [${expected.join(" ")}], got [${found.join(" ")}]`).withHint(
    "the checksum is wrong: the file was damaged or changed after it was saved. Use another backup; " +
      "--skip-hash-check accepts this one as it is, unless the checksum of a page is wrong too. " +
      "--salvage then takes the intact pages.",
  );
}

async function whyNoHash(file: File, size: number): Promise<string> {
  if (declaredBytes(await readHead(file)) === undefined)
    return "the file is not an etcd snapshot, or is damaged or truncated at its start. --salvage looks for intact pages.";
  const extra = size % SECTOR_BYTES;
  if (extra > HASH_BYTES)
    return "bytes were added to the file, as by a terminal or a transfer in text mode. Copy it again.";
  const cause = extra === 0 ? "was copied from a data directory, or truncated just before" : "is truncated within";
  return `the file ${cause} its checksum. --skip-hash-check accepts it unverified.`;
}

type Write = (chunk: Uint8Array, at: number) => Promise<void>;

/** Copies `bytes` bytes. Returns their SHA-256 if `hashes` is set, otherwise an empty array. */
async function copyBytes(source: File, write: Write, bytes: number, hashes: boolean): Promise<Uint8Array> {
  const hash = createHash("sha256");
  // Three rotating buffers: one being read, one being hashed, one being written.
  const buffers = [new Uint8Array(CHUNK_BYTES), new Uint8Array(CHUNK_BYTES), new Uint8Array(CHUNK_BYTES)] as const;
  const read = (at: number, step: number): Promise<number> =>
    at >= bytes
      ? Promise.resolve(0)
      : source.read(buffers[step % 3]!.subarray(0, Math.min(CHUNK_BYTES, bytes - at)), at);
  let reading = read(0, 0);
  let writing: Promise<void> = Promise.resolve();
  for (let at = 0, step = 0; at < bytes; step++) {
    // Await the write first, so that none is in flight when a failed read leads to the file being closed.
    await writing;
    const length = await reading;
    if (length === 0) throw new ToolError(`unexpected end of ${source.path}`);
    const chunk = buffers[step % 3]!.subarray(0, length);
    reading = read(at + length, step + 1);
    // Avoid an unhandled rejection: if the write fails first, this read is never awaited.
    reading.catch(() => undefined);
    writing = write(chunk, at);
    writing.catch(() => undefined);
    if (hashes) hash.update(chunk);
    at += length;
  }
  await writing;
  return hashes ? new Uint8Array(hash.digest()) : new Uint8Array(0);
}
