/**
 * Extracts the snapshot from a zip archive. In k3s's archives it is the only entry; RKE's also contain the cluster
 * state. Entry names are never used as paths.
 */
import { crc32 } from "node:zlib";
import { type Entry, openPromise, type ZipFile } from "yauzl";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { systemPath } from "../../../base/io/node/system-path.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { META_BYTES } from "../../../etcd/disk/bolt/format/meta.ts";
import { declaredBytes } from "./snapshot-format.ts";

const ENTRIES_MAX = 1000;

/** Yields the contents of the archive's database entry. There must be exactly one. */
export async function* zippedSnapshot(path: string): AsyncGenerator<Uint8Array> {
  // With decodeStrings, yauzl refuses archives that contain absolute names.
  const zip = await openPromise(systemPath(path) as string, { autoClose: false, decodeStrings: false });
  try {
    const entry = await findSnapshot(zip, path);
    let checksum = 0;
    for await (const chunk of await chunksOf(zip, entry)) {
      checksum = crc32(chunk, checksum);
      yield chunk;
    }
    if (checksum !== entry.crc32) throw new ToolError(`invalid database: zip file ${path} is damaged: wrong CRC-32`);
  } finally {
    zip.close();
  }
}

async function findSnapshot(zip: ZipFile, path: string): Promise<Entry> {
  const refuse = (why: string): ToolError =>
    new ToolError(`${path} ${why}`).withHint("extract one snapshot with `unzip`, and use that file.");
  if (zip.entryCount > ENTRIES_MAX) throw refuse(`has ${zip.entryCount} entries; the limit is ${ENTRIES_MAX}`);
  const found: Entry[] = [];
  for await (const entry of zip.eachEntry()) {
    if (!entry.canDecodeFileData()) throw refuse("is encrypted, or compressed with a method other than deflate");
    if (await isDatabase(zip, entry)) found.push(entry);
  }
  if (found.length === 0) throw new ToolError(`invalid database: ${path} contains no etcd snapshot`);
  const names = found.map((entry) => terminalText(entry.fileNameRaw));
  if (found.length > 1) throw refuse(`contains ${found.length} snapshots: ${names.join(", ")}`);
  return found[0]!;
}

async function isDatabase(zip: ZipFile, entry: Entry): Promise<boolean> {
  let head = Buffer.alloc(0);
  for await (const chunk of await chunksOf(zip, entry)) {
    head = Buffer.concat([head, chunk]);
    if (head.length >= META_BYTES) break;
  }
  return declaredBytes(head) !== undefined;
}

function chunksOf(zip: ZipFile, entry: Entry): Promise<AsyncIterable<Buffer>> {
  return zip.openReadStreamPromise(entry);
}
