/**
 * The keys below a prefix, or all of them, and everything that is done with keys: a client is one, `namespace()` gives
 * others.
 */
import { Election } from "./concurrency/election.ts";
import { Lock, type LockOptions } from "./concurrency/lock.ts";
import {
  runSoftwareTransaction,
  type SoftwareTransaction,
  type SoftwareTransactionOptions,
} from "./concurrency/software-transaction.ts";
import { KeyAccess, type SharedParts } from "./kv/key-access.ts";
import type { KeyPrefix } from "./kv/key-range.ts";
import { type Bytes, toBytes } from "./kv/key-value.ts";

/**
 * Everything that is done with keys, all of them or those below a prefix: what a client and its namespaces have in
 * common.
 */
export class KeySpace extends KeyAccess {
  readonly #parts: SharedParts;
  readonly #prefix: KeyPrefix;

  /** @internal */
  constructor(parts: SharedParts, prefix: KeyPrefix) {
    super(parts, prefix);
    this.#parts = parts;
    this.#prefix = prefix;
  }

  /** The keys below a prefix: it goes before every key on the way out and off again on the way in. */
  namespace(prefix: Bytes): KeySpace {
    return new KeySpace(this.#parts, this.#prefix.below(toBytes(prefix)));
  }

  /**
   * Runs a function as a transaction, again and again until nothing that it read has changed. It must have no other
   * effects.
   */
  stm<T>(
    run: (transaction: SoftwareTransaction) => Promise<T> | T,
    options: SoftwareTransactionOptions = {},
  ): Promise<T> {
    return runSoftwareTransaction(this, run, options);
  }

  /**
   * Waits for the lock of that name. `await using lock = await client.lock("name")` releases it at the end of the
   * block.
   */
  lock(name: Bytes, options: LockOptions = {}): Promise<Lock> {
    return Lock.acquire(this, name, options);
  }

  /** An election by its name; nothing is sent before it is used. */
  election(name: Bytes): Election {
    return new Election(this, name);
  }
}
