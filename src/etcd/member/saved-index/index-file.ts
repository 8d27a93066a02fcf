/**
 * Reads and writes `member/saved-index`, the key index that a clean stop saves (docs/internals/saved-index.md). The
 * file is a sequence of checksummed chunks:
 *
 *   offset 0  length    u32  of the data; 0 in the last chunk
 *          4  inverse   u32  ~length, so that a damaged length allocates nothing
 *          8  checksum  u32  CRC32C of the data, continued from the previous chunk's
 *         12  data
 *
 * The file is never fsynced or renamed. A file that a crash left incomplete fails a checksum, or lacks the last chunk.
 */
import { utf8 } from "../../../base/bytes.ts";
import type { File } from "../../../base/io/file-system.ts";
import { encodeMeta, type Meta, SEALED_META_BYTES } from "../../disk/bolt/format/meta.ts";
import { crc32c } from "../../disk/crc32c.ts";
import type { DataDir } from "../../disk/data-dir.ts";
import { UnusableIndexError } from "../../state/mvcc/saved-store.ts";

/**
 * The first chunk: the format version. Increment it if the records change, or if a start derives different data from
 * the database.
 */
export const FORMAT: Uint8Array = utf8("etcd-ts saved index 1\n");
const HEADER_BYTES = 12;

export function savedIndexPath(dirs: DataDir): string {
  return `${dirs.member}/saved-index`;
}

/**
 * Returns the second chunk: the database's meta page, which ties the file to one state of the database. The meta page
 * includes the root page's checksum, which depends on every page in use.
 */
export function bindingOf(meta: Meta): Uint8Array {
  const bytes = new Uint8Array(SEALED_META_BYTES);
  encodeMeta(meta, bytes);
  return bytes;
}

export class ChunkWriter {
  readonly #file: File;
  #position = 0;
  #checksum = 0;

  constructor(file: File) {
    this.#file = file;
  }

  get writtenBytes(): number {
    return this.#position;
  }

  /** Appends a chunk. An empty chunk marks the end of the file. Rejects with FileError. */
  async write(data: Uint8Array): Promise<void> {
    this.#checksum = crc32c(data, this.#checksum);
    const header = new DataView(new ArrayBuffer(HEADER_BYTES));
    header.setUint32(0, data.length, true);
    header.setInt32(4, ~data.length, true);
    header.setUint32(8, this.#checksum, true);
    await this.#file.writev([new Uint8Array(header.buffer), data], this.#position);
    this.#position += HEADER_BYTES + data.length;
  }
}

export class ChunkReader {
  readonly #file: File;
  #memory: Uint8Array = new Uint8Array(0);
  #position = 0;
  #checksum = 0;

  constructor(file: File) {
    this.#file = file;
  }

  /**
   * Returns the next chunk, which is valid until the next call. An empty chunk marks the end of the file. Rejects with
   * UnusableIndexError or FileError.
   */
  async read(): Promise<Uint8Array> {
    const damaged = new UnusableIndexError(`it is damaged or incomplete at offset ${this.#position}`);
    const header = new DataView(new ArrayBuffer(HEADER_BYTES));
    if (!(await this.#fill(new Uint8Array(header.buffer)))) throw damaged;
    const length = header.getUint32(0, true);
    if (header.getInt32(4, true) !== ~length || this.#position + length > (await this.#file.size())) throw damaged;
    if (length > this.#memory.length) this.#memory = new Uint8Array(length + (length >>> 3));
    const data = this.#memory.subarray(0, length);
    if (!(await this.#fill(data))) throw damaged;
    this.#checksum = crc32c(data, this.#checksum);
    if (this.#checksum !== header.getUint32(8, true)) throw damaged;
    return data;
  }

  async #fill(into: Uint8Array): Promise<boolean> {
    const got = into.length === 0 ? 0 : await this.#file.read(into, this.#position);
    this.#position += got;
    return got === into.length;
  }
}
