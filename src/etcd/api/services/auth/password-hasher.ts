/**
 * Runs bcrypt in the thread pool. At most `active` hashes run concurrently, so that logins never starve file writes of
 * pool threads. At most `waiting` are queued. Beyond that, a request from the host with the most queued requests is
 * rejected with etcd's "too many requests". A request whose client disconnects leaves the queue.
 *
 * As in Go, hashes have the prefix $2a$ and passwords are limited to 72 bytes. A longer password cannot be set, and is
 * truncated for comparison.
 */

import { utf8, utf8Text } from "../../../../base/bytes.ts";
import type { QueuedCaller } from "../../../../base/cancellation.ts";
import { textError } from "../../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import type { Logger } from "../../../../base/io/logger.ts";
import { packageRequire } from "../../../../base/io/package-files.ts";
import type { Random } from "../../../../base/io/random.ts";
import { Semaphore } from "../../../../base/io/semaphore.ts";

const BCRYPT_COST_DEFAULT = 10;
const BCRYPT_COST_MIN = 4;
const BCRYPT_COST_MAX = 31;
export const PASSWORD_BYTES_MAX = 72;
const SALT_BYTES = 16;
const HASH_BYTES = 60;

/** A bcrypt implementation. The caller supplies the salt. */
export interface Bcrypt {
  hash(password: string, salt: Uint8Array, cost: number): Promise<string>;
  hashSync(password: string, salt: Uint8Array, cost: number): string;
  compare(password: string, hash: string): Promise<boolean>;
}

/** Loads the add-on at its first use. Most members never see a password, and so save 10 ms of CPU at startup. */
const addOn = () => packageRequire(import.meta.url)("@node-rs/bcrypt") as typeof import("@node-rs/bcrypt");

export const BCRYPT: Bcrypt = {
  hash: async (password, salt, cost) => withGoPrefix(await addOn().hash(password, cost, salt)),
  hashSync: (password, salt, cost) => withGoPrefix(addOn().hashSync(password, cost, salt)),
  compare: (password, hash) => addOn().verify(password, hash),
};

/** Replaces the addon's prefix $2b$ with Go's $2a$. The hash itself is the same. */
function withGoPrefix(hash: string): string {
  return `$2a$${hash.slice(4)}`;
}

export interface PasswordHasherOptions {
  readonly bcrypt: Bcrypt;
  readonly random: Random;
  readonly logger: Logger;
  /** The value of --bcrypt-cost. A value out of range is replaced by the default, with a warning. */
  readonly cost: number;
  readonly active?: number;
  readonly waiting?: number;
}

export class PasswordHasher {
  readonly cost: number;
  readonly #bcrypt: Bcrypt;
  readonly #random: Random;
  readonly #threads: Semaphore;

  constructor(options: PasswordHasherOptions) {
    const { cost, logger } = options;
    const isValid = Number.isInteger(cost) && cost >= BCRYPT_COST_MIN && cost <= BCRYPT_COST_MAX;
    if (!isValid) {
      logger.warn("use default bcrypt cost instead of the invalid given cost", {
        "min-cost": BCRYPT_COST_MIN,
        "max-cost": BCRYPT_COST_MAX,
        "default-cost": BCRYPT_COST_DEFAULT,
        "given-cost": cost,
      });
    }
    this.cost = isValid ? cost : BCRYPT_COST_DEFAULT;
    this.#bcrypt = options.bcrypt;
    this.#random = options.random;
    this.#threads = new Semaphore({ activeMax: options.active ?? 2, waitingMax: options.waiting ?? 2000 });
  }

  /** Hashes a password with a new salt. Rejects a password over 72 bytes with the error text of Go's bcrypt. */
  async hash(password: string, caller?: QueuedCaller): Promise<Uint8Array> {
    if (utf8(password).length > PASSWORD_BYTES_MAX) {
      throw textError(GrpcCode.Unknown, "bcrypt: password length exceeds 72 bytes");
    }
    const salt = this.#random.bytes(SALT_BYTES);
    return utf8(await this.#threads.run(() => this.#bcrypt.hash(password, salt, this.cost), caller));
  }

  /** A synchronous {@link hash}, which blocks the event loop. Only for Raft entries from etcd before 3.5. */
  hashSync(password: string): Uint8Array {
    return utf8(this.#bcrypt.hashSync(password, this.#random.bytes(SALT_BYTES), this.cost));
  }

  /**
   * Returns whether the password matches. An invalid hash never matches. As in Go, bytes after the hash (often a
   * newline) are ignored.
   */
  compare(password: string, hash: Uint8Array, caller?: QueuedCaller): Promise<boolean> {
    return this.#threads.run(() => this.#bcrypt.compare(password, utf8Text(hash.subarray(0, HASH_BYTES))), caller);
  }
}
