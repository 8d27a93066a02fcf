/**
 * Uploads a database to a backup archive as a base. It appends the SHA-256, compresses with gzip, encrypts with age,
 * and uploads in equal parts. At most one part is held in memory.
 */
import { createHash, type Hash } from "node:crypto";
import { gzipSync } from "node:zlib";
import { concatBytes, totalLength } from "../../../base/bytes.ts";
import type { ArchiveEncrypter } from "../archive/encryption.ts";
import type { Upload } from "../store/object-store.ts";

const PART_BYTES_MIN = 8 << 20;
/** S3 allows 10,000 parts. The remainder is a margin for data that does not compress. */
const PARTS_MAX = 9000;

/** Compresses at the fastest gzip level, because the member is serving clients at the same time. */
export function compress(bytes: Uint8Array): Uint8Array {
  return gzipSync(bytes, { level: 1 });
}

export class BaseUpload {
  readonly #upload: Upload;
  readonly #partBytes: number;
  readonly #databaseHash: Hash = createHash("sha256");
  readonly #storedHash: Hash = createHash("sha256");
  readonly #encryption:
    | { readonly input: WritableStreamDefaultWriter<Uint8Array>; readonly ended: Promise<void> }
    | undefined;
  #unsent: Uint8Array[] = [];
  #storedBytes = 0;

  constructor(upload: Upload, databaseBytes: number, encrypter: ArchiveEncrypter | undefined) {
    this.#upload = upload;
    this.#partBytes = Math.max(PART_BYTES_MIN, Math.ceil(databaseBytes / PARTS_MAX));
    if (encrypter === undefined) return;
    const { readable, writable } = new TransformStream<Uint8Array, Uint8Array>();
    this.#encryption = { input: writable.getWriter(), ended: this.#collect(encrypter.encrypt(readable)) };
    // `finish()` rethrows the error.
    this.#encryption.ended.catch(() => undefined);
  }

  async #collect(encrypted: Promise<ReadableStream<Uint8Array>>): Promise<void> {
    for await (const chunk of await encrypted) this.#unsent.push(chunk);
  }

  async append(chunk: Uint8Array): Promise<void> {
    this.#databaseHash.update(chunk);
    await this.#write(chunk);
    while (totalLength(this.#unsent) >= this.#partBytes) await this.#sendPart();
  }

  /** Completes the upload, and returns the size and hash of the stored object. */
  async finish(): Promise<{ readonly bytes: number; readonly sha256: string }> {
    await this.#write(this.#databaseHash.digest());
    await this.#encryption?.input.close();
    await this.#encryption?.ended;
    while (totalLength(this.#unsent) > 0) await this.#sendPart();
    await this.#upload.complete();
    return { bytes: this.#storedBytes, sha256: this.#storedHash.digest("hex") };
  }

  abort(): Promise<void> {
    return this.#upload.abort();
  }

  /**
   * Each chunk is compressed as a separate gzip member. Their concatenation is a valid gzip file (RFC 1952, section
   * 2.2).
   */
  async #write(chunk: Uint8Array): Promise<void> {
    if (this.#encryption === undefined) this.#unsent.push(compress(chunk));
    else await this.#encryption.input.write(compress(chunk));
  }

  async #sendPart(): Promise<void> {
    const bytes = concatBytes(this.#unsent);
    const part = bytes.subarray(0, this.#partBytes);
    this.#unsent = [bytes.slice(part.length)];
    this.#storedHash.update(part);
    this.#storedBytes += part.length;
    await this.#upload.addPart(part);
  }
}
