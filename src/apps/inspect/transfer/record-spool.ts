/**
 * Holds validated records between the passes of an import, in batches that each fit in a transaction. The first batches
 * stay in memory, and later ones spill to an unlinked temporary file.
 *
 *   record := line (6 bytes) | leased (1) | key length (4) | value length (4) | key | value
 */
import { type FileHandle, open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { assert } from "../../../base/assert.ts";
import { fileError } from "../../../base/io/node/file-error.ts";
import { withTemporaryDirectory } from "../../../base/io/node/temporary-directory.ts";
import { txnBatches } from "../rewind/writer.ts";
import type { KeyRecord } from "./records.ts";

const MEMORY_BYTES_MAX = 4 << 20;
const HEADER_BYTES = 15;

export class RecordSpool {
  /** For each batch, its encoded bytes if it is in memory, or its length if it is in the temporary file. */
  readonly #batches: (Buffer | number)[] = [];
  #unfinished: KeyRecord[] = [];
  #bytes = 0;
  #file: FileHandle | undefined;

  /** Appends records. Rejects with FileError if the temporary file cannot be written. */
  async add(records: readonly KeyRecord[]): Promise<void> {
    const batches = [...txnBatches(this.#unfinished.concat(records))];
    this.#unfinished = batches.pop() ?? [];
    for (const bytes of batches.map(encode)) {
      this.#bytes += bytes.length;
      this.#batches.push(this.#bytes <= MEMORY_BYTES_MAX ? bytes : await this.#append(bytes));
    }
  }

  async *batches(): AsyncIterable<readonly KeyRecord[]> {
    let position = 0;
    for (const batch of this.#batches) {
      if (typeof batch === "number") {
        const { buffer, bytesRead } = await this.#file!.read(Buffer.allocUnsafe(batch), 0, batch, position);
        assert(bytesRead === batch, "the temporary file has all that was written to it");
        position += batch;
        yield decode(buffer);
      } else yield decode(batch);
    }
    if (this.#unfinished.length > 0) yield this.#unfinished;
  }

  async close(): Promise<void> {
    await this.#file?.close();
  }

  async #append(bytes: Buffer): Promise<number> {
    const fail = (error: NodeJS.ErrnoException): never => {
      throw fileError("write a file in $TMPDIR", tmpdir(), error);
    };
    this.#file ??= await withTemporaryDirectory((directory) => open(join(directory, "records"), "a+").catch(fail));
    await this.#file.appendFile(bytes).catch(fail);
    return bytes.length;
  }
}

function encode(records: readonly KeyRecord[]): Buffer {
  return Buffer.concat(
    records.flatMap(({ line, isLeased, key, value }) => {
      const header = Buffer.allocUnsafe(HEADER_BYTES);
      header.writeUIntLE(line, 0, 6);
      header.writeUInt8(Number(isLeased), 6);
      header.writeUInt32LE(key.length, 7);
      header.writeUInt32LE(value.length, 11);
      return [header, key, value];
    }),
  );
}

function decode(bytes: Buffer): KeyRecord[] {
  const records: KeyRecord[] = [];
  for (let at = 0; at < bytes.length;) {
    const keyEnd = at + HEADER_BYTES + bytes.readUInt32LE(at + 7);
    const end = keyEnd + bytes.readUInt32LE(at + 11);
    records.push({
      line: bytes.readUIntLE(at, 6),
      key: bytes.subarray(at + HEADER_BYTES, keyEnd),
      value: bytes.subarray(keyEnd, end),
      isLeased: bytes[at + 6] === 1,
    });
    at = end;
  }
  return records;
}
