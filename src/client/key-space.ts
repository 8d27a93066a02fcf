/**
 * The key operations of a client or a namespace. A client is a KeySpace, and `namespace()` returns one that is limited
 * to a prefix.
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
 * All operations on keys, either on the whole key space or under a prefix. Both a client and its namespaces offer them.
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

  /**
   * Returns a view of the keys under a prefix. The prefix is added to keys in requests and stripped from keys in
   * responses.
   */
  namespace(prefix: Bytes): KeySpace {
    return new KeySpace(this.#parts, this.#prefix.below(toBytes(prefix)));
  }

  /**
   * Runs a function as a software transaction, and reruns it until it commits without a conflict. The function must
   * have no other side effects.
   */
  stm<T>(
    run: (transaction: SoftwareTransaction) => Promise<T> | T,
    options: SoftwareTransactionOptions = {},
  ): Promise<T> {
    return runSoftwareTransaction(this, run, options);
  }

  /**
   * Acquires the named lock, waiting if necessary. `await using lock = await client.lock("name")` releases it at the
   * end of the block.
   */
  lock(name: Bytes, options: LockOptions = {}): Promise<Lock> {
    return Lock.acquire(this, name, options);
  }

  /** Returns the named election. Nothing is sent until one of its methods is called. */
  election(name: Bytes): Election {
    return new Election(this, name);
  }
}
