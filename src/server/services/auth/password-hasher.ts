/**
 * bcrypt off the event loop: the native addon on the thread pool, or its JavaScript twin in slices where the addon does
 * not load. At most `active` hashes run at once, so that logins never starve file writes of pool threads, and at most
 * `waiting` queue up; beyond that a request of the host that has most of them is refused with etcd's own "too many
 * requests". One whose asker goes away leaves the queue.
 *
 * Hashes carry the prefix $2a$ as Go's do. Passwords count up to 72 bytes: longer ones cannot be set, and are cut when
 * compared, as in Go.
 */

import { utf8, utf8Text } from "../../../base/bytes.ts";
import type { Asker } from "../../../base/cancellation.ts";
import { textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Logger } from "../../../io/logger.ts";
import { packageRequire } from "../../../io/package-files.ts";
import type { Random } from "../../../io/random.ts";
import { Semaphore } from "../../../io/semaphore.ts";

const require = packageRequire(import.meta.url);

const BCRYPT_COST_DEFAULT = 10;
const BCRYPT_COST_MIN = 4;
const BCRYPT_COST_MAX = 31;
export const PASSWORD_BYTES_MAX = 72;
const SALT_BYTES = 16;
const HASH_BYTES = 60;

/** One implementation of bcrypt; the salt is given. */
export interface Bcrypt {
  readonly name: string;
  hash(password: string, salt: Uint8Array, cost: number): Promise<string>;
  hashSync(password: string, salt: Uint8Array, cost: number): string;
  compare(password: string, hash: string): Promise<boolean>;
}

/**
 * The addon, else the JavaScript twin. Loaded with the first password: most members never see one, and a start is 10 ms
 * of CPU shorter without.
 */
export function lazyBcrypt(logger: Logger): Bcrypt {
  let loaded: Bcrypt | undefined;
  const load = (): Bcrypt => {
    if (loaded !== undefined) return loaded;
    try {
      loaded = loadNativeBcrypt();
    } catch (error) {
      logger.warn("native bcrypt is not available; password checks will be slow", { error: String(error) });
      loaded = loadPortableBcrypt();
    }
    return loaded;
  };
  return {
    name: "lazy",
    hash: (...args) => load().hash(...args),
    hashSync: (...args) => load().hashSync(...args),
    compare: (...args) => load().compare(...args),
  };
}

export function loadNativeBcrypt(): Bcrypt {
  const native = require("@node-rs/bcrypt") as typeof import("@node-rs/bcrypt");
  return {
    name: "native",
    hash: async (password, salt, cost) => withGoPrefix(await native.hash(password, cost, salt)),
    hashSync: (password, salt, cost) => withGoPrefix(native.hashSync(password, cost, salt)),
    compare: (password, hash) => native.verify(password, hash),
  };
}

/** The addon writes $2b$. Go computes the same hash under its own prefix. */
function withGoPrefix(hash: string): string {
  return `$2a$${hash.slice(4)}`;
}

export function loadPortableBcrypt(): Bcrypt {
  const portable = require("bcryptjs") as typeof import("bcryptjs").default;
  const saltText = (salt: Uint8Array, cost: number): string =>
    `$2a$${String(cost).padStart(2, "0")}$${portable.encodeBase64([...salt], SALT_BYTES)}`;
  return {
    name: "portable",
    hash: (password, salt, cost) => portable.hash(password, saltText(salt, cost)),
    hashSync: (password, salt, cost) => portable.hashSync(password, saltText(salt, cost)),
    compare: async (password, hash) => hash.length === 60 && (await portable.compare(password, hash)),
  };
}

export interface PasswordHasherOptions {
  readonly bcrypt: Bcrypt;
  readonly random: Random;
  readonly logger: Logger;
  /** --bcrypt-cost; out of range it becomes the default, with a warning. */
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

  /** Hash with a fresh salt. Rejects for passwords beyond 72 bytes with the text of Go's bcrypt. */
  async hash(password: string, asker?: Asker): Promise<Uint8Array> {
    if (utf8(password).length > PASSWORD_BYTES_MAX) {
      throw textError(GrpcCode.Unknown, "bcrypt: password length exceeds 72 bytes");
    }
    const salt = this.#random.bytes(SALT_BYTES);
    return utf8(await this.#threads.run(() => this.#bcrypt.hash(password, salt, this.cost), asker));
  }

  /** As {@link hash}, at once: holds the loop. For entries of etcd before 3.5 only. */
  hashSync(password: string): Uint8Array {
    return utf8(this.#bcrypt.hashSync(password, this.#random.bytes(SALT_BYTES), this.cost));
  }

  /** False also when `hash` is none of bcrypt's. Bytes behind the hash, often a line break, are ignored as in Go. */
  compare(password: string, hash: Uint8Array, asker?: Asker): Promise<boolean> {
    return this.#threads.run(() => this.#bcrypt.compare(password, utf8Text(hash.subarray(0, HASH_BYTES))), asker);
  }
}
