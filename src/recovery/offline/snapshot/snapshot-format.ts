/** Recognises a backup by its first bytes, whatever its name. */
import { latin1 } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { decodeMeta, META_BYTES } from "../../../etcd/disk/bolt/format/meta.ts";

/** The number of leading bytes to read: enough for both meta pages at the largest page size. */
export const HEAD_BYTES: number = 65536 + META_BYTES;

export type Compression = "gzip" | "zip" | "zstd";

const COMPRESSIONS: readonly (readonly [magic: string, Compression])[] = [
  ["\x1f\x8b", "gzip"],
  ["PK\x03\x04", "zip"],
  ["PK\x05\x06", "zip"],
  ["\x28\xb5\x2f\xfd", "zstd"],
];

const OTHER_FORMATS: readonly (readonly [offset: number, magic: string, advice: string])[] = [
  [257, "ustar", "is a tar archive: extract the snapshot with `tar -xf` first"],
  [0, "\xfd7zXZ", "is compressed with xz: unpack it with `xz -dk` first"],
  [0, "BZh", "is compressed with bzip2: unpack it with `bzip2 -dk` first"],
  [0, "\x04\x22\x4d\x18", "is compressed with lz4: unpack it with `lz4 -d` first"],
  [0, "age-encryption.org/", "is encrypted: decrypt it with `age -d` first"],
];

export async function readHead(file: File): Promise<Uint8Array> {
  const head = new Uint8Array(HEAD_BYTES);
  return head.subarray(0, await file.read(head, 0));
}

export function compressionOf(head: Uint8Array): Compression | undefined {
  return COMPRESSIONS.find(([magic]) => hasMagic(head, 0, magic))?.[1];
}

/**
 * Returns the database size that the newer meta page declares, or undefined if `head` does not start with a meta page.
 */
export function declaredBytes(head: Uint8Array): number | undefined {
  // A copy, since decodeMeta() relies on Uint8Array's slice(), which Buffer overrides.
  const metaAt = (at: number): ReturnType<typeof decodeMeta> =>
    decodeMeta(new Uint8Array(head.subarray(at, at + META_BYTES)));
  const first = metaAt(0);
  if (!first.ok) return undefined;
  const second = metaAt(first.meta.pageSize);
  const { pageCount, pageSize } = second.ok && second.meta.txid > first.meta.txid ? second.meta : first.meta;
  return pageCount * pageSize;
}

/** Throws ToolError for a well-known format that another program has to unpack. */
export function refuseOtherFormat(path: string, head: Uint8Array): void {
  const advice = OTHER_FORMATS.find(([offset, magic]) => hasMagic(head, offset, magic))?.[2];
  if (advice !== undefined) throw new ToolError(`invalid database: ${path} ${advice}`);
}

export function truncated(path: string, detail: string): ToolError {
  return new ToolError(`invalid database: ${path} is truncated: ${detail}`).withHint(
    "copy the backup again from its source, or use an earlier one. Otherwise restore or read it with --salvage.",
  );
}

/**
 * Returns the file's compression format, or undefined for a plain snapshot. Throws ToolError if the file is truncated
 * or in an unsupported format.
 */
export async function identifySnapshot(fileSystem: FileSystem, path: string): Promise<Compression | undefined> {
  const file = await fileSystem.open(path, "read");
  return await withClosing(file, async () => {
    const head = await readHead(file);
    const compression = compressionOf(head);
    if (compression !== undefined) return compression;
    const [expected, size] = [declaredBytes(head), await file.size()];
    if (expected === undefined) refuseOtherFormat(path, head);
    else if (size < expected) throw truncated(path, `it has ${size} of ${expected} bytes`);
    return undefined;
  });
}

function hasMagic(head: Uint8Array, offset: number, magic: string): boolean {
  return latin1(head.subarray(offset, offset + magic.length)) === magic;
}
