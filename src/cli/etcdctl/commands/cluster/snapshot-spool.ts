/**
 * A temporary file that buffers a snapshot on its way to stdout, so that a slow or hung reader does not keep the
 * member's database pinned. The file is unlinked, and encrypted with a key that exists only in memory, because the user
 * may be piping to keep plaintext off the disk.
 */
import { createCipheriv, randomBytes, randomUUID } from "node:crypto";
import { type FileHandle, open, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { spaceOf } from "../../../../io/node/free-space.ts";
import { type DownloadTarget, writeAll } from "./snapshot-download.ts";

/** The file system type that Linux's statfs(2) reports for tmpfs. */
const TMPFS_MAGIC = 0x01021994;
const CHUNK_BYTES = 1 << 20;
/** In counter mode, encryption and decryption are the same operation. */
const CIPHER = "aes-256-ctr";

export class SnapshotSpool implements DownloadTarget {
  readonly file: FileHandle;
  readonly #key = randomBytes(32);
  #counter = randomBytes(16);
  #cipher = createCipheriv(CIPHER, this.#key, this.#counter);

  private constructor(file: FileHandle) {
    this.file = file;
  }

  /**
   * Creates the file. Returns undefined if $TMPDIR is not writable, or if the snapshot would take over half of its free
   * space or, on tmpfs, over a quarter of the available memory.
   */
  static async open(sizeBytes: number): Promise<SnapshotSpool | undefined> {
    const path = join(tmpdir(), `etcd-ts-${randomUUID()}`);
    try {
      const { type, availableBytes } = await spaceOf(tmpdir());
      if (2 * sizeBytes > availableBytes || (type === TMPFS_MAGIC && 4 * sizeBytes > process.availableMemory()))
        return undefined;
      const file = await open(path, "wx+", 0o600);
      await rm(path);
      return new SnapshotSpool(file);
    } catch {
      return undefined;
    }
  }

  async writev(chunks: readonly Uint8Array[], at: number): Promise<{ bytesWritten: number }> {
    const encrypted = chunks.map((chunk) => this.#cipher.update(chunk));
    return { bytesWritten: await writeAll(this.file, encrypted, at) };
  }

  async truncate(): Promise<void> {
    this.#counter = randomBytes(16);
    this.#cipher = createCipheriv(CIPHER, this.#key, this.#counter);
    await this.file.truncate();
  }

  async *chunks(): AsyncGenerator<Uint8Array> {
    const cipher = createCipheriv(CIPHER, this.#key, this.#counter);
    const buffer = new Uint8Array(CHUNK_BYTES);
    for (let at = 0; ;) {
      const { bytesRead } = await this.file.read(buffer, 0, buffer.length, at);
      if (bytesRead === 0) return;
      at += bytesRead;
      yield cipher.update(buffer.subarray(0, bytesRead));
    }
  }

  close(): Promise<void> {
    return this.file.close();
  }
}
