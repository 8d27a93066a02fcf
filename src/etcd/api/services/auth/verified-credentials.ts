/**
 * A cache of verified passwords, so that a user's next login costs a keyed hash (microseconds) instead of bcrypt (tens
 * of milliseconds). It stores no passwords, only one HMAC-SHA256 per user over the user name, the stored hash and the
 * password, keyed with a per-process secret. The cache is cleared when the auth revision changes. Wrong passwords are
 * never cached, so guessing stays as slow as bcrypt.
 */
import { createHmac, timingSafeEqual } from "node:crypto";
import { utf8 } from "../../../../base/bytes.ts";

const SECRET_BYTES = 32;

export class VerifiedCredentials {
  readonly #secret: Uint8Array;
  readonly #digests = new Map<string, Uint8Array>();
  #revision = 0;

  constructor(randomBytes: (length: number) => Uint8Array) {
    this.#secret = randomBytes(SECRET_BYTES);
  }

  /** Returns the HMAC of the three arguments. Each is prefixed with its length, so that the encoding is unambiguous. */
  digest(username: string, hash: Uint8Array, password: string): Uint8Array {
    const hmac = createHmac("sha256", this.#secret);
    for (const part of [utf8(username), hash, utf8(password)]) {
      const length = new Uint8Array(4);
      new DataView(length.buffer).setUint32(0, part.length);
      hmac.update(length).update(part);
    }
    return hmac.digest();
  }

  has(revision: number, username: string, digest: Uint8Array): boolean {
    this.#at(revision);
    const known = this.#digests.get(username);
    return known !== undefined && revision === this.#revision && timingSafeEqual(known, digest);
  }

  /** Caches credentials that bcrypt has verified. `revision` is the auth revision at which the hash was read. */
  remember(revision: number, username: string, digest: Uint8Array): void {
    this.#at(revision);
    if (revision === this.#revision) this.#digests.set(username, digest);
  }

  /** The number of cached users. */
  get size(): number {
    return this.#digests.size;
  }

  #at(revision: number): void {
    if (revision <= this.#revision) return;
    this.#digests.clear();
    this.#revision = revision;
  }
}
