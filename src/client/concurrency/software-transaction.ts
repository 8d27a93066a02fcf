/**
 * Software transactional memory (clientv3 concurrency.STM). The user's function runs with its reads recorded and its
 * writes buffered. The writes are committed if nothing that it read has changed. Otherwise the function runs again.
 *
 * - `serializableSnapshot` (default): all reads see one revision, and written keys must not have changed since then.
 * - `serializable`: all reads see one revision.
 * - `repeatableReads`: each key is read once, and must be unchanged at commit.
 */
import { latin1, utf8Text } from "../../base/bytes.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { lookUpOption } from "../argument-checks.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { withTimeout } from "../connection/retry.ts";
import { EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import { type Bytes, copiedBytes, type KeyValue } from "../kv/key-value.ts";
import { type Operation, op, type PutOptions, type RangeResult } from "../kv/operation.ts";
import { type Condition, compare } from "../kv/transaction.ts";

/**
 * The isolation level of a software transaction: which concurrent changes make the commit fail and the function run
 * again.
 */
export type Isolation = "serializableSnapshot" | "serializable" | "repeatableReads";

/** Options for `client.stm()`. */
export interface SoftwareTransactionOptions extends CallOptions {
  readonly isolation?: Isolation | undefined;
  /** How many times the function may run before the call rejects with kind `Conflict`. Default 100. */
  readonly attemptsMax?: number | undefined;
}

interface Read {
  readonly key: Uint8Array;
  /** Stored as soon as the read starts, so that concurrent reads of one key share one request. */
  readonly result: Promise<RangeResult>;
}

interface Write {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  readonly options: PutOptions;
}

const ATTEMPTS_MAX = 100;

interface Guarantees {
  readonly pinsRevision: boolean;
  readonly guardsWrites: boolean;
}

const GUARANTEES: Readonly<Record<Isolation, Guarantees>> = {
  serializableSnapshot: { pinsRevision: true, guardsWrites: true },
  serializable: { pinsRevision: true, guardsWrites: false },
  repeatableReads: { pinsRevision: false, guardsWrites: false },
};

/** The handle through which the function passed to `client.stm()` reads and writes keys. */
export class SoftwareTransaction {
  readonly #space: KeyAccess;
  readonly #guarantees: Guarantees;
  readonly #options: CallOptions;
  readonly #reads = new Map<string, Read>();
  readonly #writes = new Map<string, Write>();
  /** The first read. With serializable isolation, later reads use its revision. */
  #first: Promise<RangeResult> | undefined;

  constructor(space: KeyAccess, isolation: Isolation, options: CallOptions) {
    this.#space = space;
    this.#guarantees = lookUpOption("isolation", isolation, GUARANTEES);
    this.#options = options;
  }

  /** Returns the value as text, or undefined if the key does not exist. Sees this transaction's own writes. */
  async get(key: Bytes): Promise<string | undefined> {
    const bytes = await this.getBytes(key);
    return bytes === undefined ? undefined : utf8Text(bytes);
  }

  /** Like {@link get}, but returns bytes. */
  async getBytes(key: Bytes): Promise<Uint8Array | undefined> {
    const bytes = copiedBytes(key);
    const written = this.#writes.get(latin1(bytes));
    const isStored = written === undefined || written.options.ignoreValue === true;
    return isStored ? (await this.#read(bytes))?.valueBytes : written.value;
  }

  /** Buffers a put. It is committed after the function returns, if nothing that the function read has changed. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): void {
    const bytes = copiedBytes(key);
    const write = { key: bytes, value: copiedBytes(value), options: { ...options } };
    const earlier = this.#writes.get(latin1(bytes));
    this.#writes.set(latin1(bytes), earlier === undefined ? write : merged(earlier, write));
  }

  /** Buffers a delete, which is committed in the same way as a {@link put}. */
  delete(key: Bytes): void {
    const bytes = copiedBytes(key);
    this.#writes.set(latin1(bytes), { key: bytes, value: undefined, options: {} });
  }

  async #read(key: Uint8Array): Promise<KeyValue | undefined> {
    const name = latin1(key);
    let read = this.#reads.get(name);
    if (read === undefined) {
      read = { key, result: this.#range(key) };
      this.#reads.set(name, read);
      this.#first ??= read.result;
    }
    try {
      return (await read.result).kvs[0];
    } catch (error) {
      // Forget the failed read, because the function may catch the error and continue or retry.
      if (this.#reads.get(name) === read) this.#reads.delete(name);
      if (this.#first === read.result) this.#first = undefined;
      throw error;
    }
  }

  async #range(key: Uint8Array): Promise<RangeResult> {
    const isPinned = this.#guarantees.pinsRevision && this.#first !== undefined;
    const pinned = isPinned ? { revision: (await this.#first!).header.revision } : {};
    return await this.#space.range(key, { ...this.#options, ...pinned });
  }

  /** @internal Returns true if the transaction committed, and false on a conflict. */
  async commit(): Promise<boolean> {
    const conditions: Condition[] = [];
    for (const { key, result } of this.#reads.values())
      conditions.push(compare.modRevision(key, "=", (await result).kvs[0]?.modRevision ?? 0));
    if (this.#guarantees.guardsWrites && this.#first !== undefined) {
      const { revision } = (await this.#first).header;
      for (const [name, { key }] of this.#writes) {
        if (!this.#reads.has(name)) conditions.push(compare.modRevision(key, "<", revision + 1));
      }
    }
    const operations: Operation<unknown>[] = [...this.#writes.values()].map(({ key, value, options }) =>
      value === undefined ? op.delete(key) : op.put(key, value, options),
    );
    const transaction = this.#space.txn().if(...conditions);
    return (await transaction.then(...operations).commit(this.#options)).succeeded;
  }
}

/**
 * Merges two writes to one key. With `ignoreValue` or `ignoreLease`, the later write takes that part from the earlier
 * one.
 */
function merged(earlier: Write, later: Write): Write {
  const ofValue = later.options.ignoreValue === true ? earlier : later;
  const ofLease = later.options.ignoreLease === true ? earlier : later;
  if (ofValue.value === undefined || ofLease.value === undefined) {
    const { code, message } = ETCD_ERRORS.KeyNotFound;
    throw new EtcdError("KeyNotFound", code, message, { unprocessed: true });
  }
  const { lease, ignoreLease } = ofLease.options;
  const options = { ignoreValue: ofValue.options.ignoreValue, lease, ignoreLease };
  return { key: later.key, value: ofValue.value, options };
}

/** Runs the function until its transaction commits, and resolves to the result of that run. */
export function runSoftwareTransaction<T>(
  space: KeyAccess,
  run: (transaction: SoftwareTransaction) => Promise<T> | T,
  options: SoftwareTransactionOptions,
): Promise<T> {
  const { isolation = "serializableSnapshot", attemptsMax = ATTEMPTS_MAX, ...call } = options;
  return withTimeout(call, async (signal) => {
    for (let attempt = 1; attempt <= attemptsMax; attempt++) {
      const transaction = new SoftwareTransaction(space, isolation, { ...call, signal });
      const result = await run(transaction);
      if (await transaction.commit()) return result;
    }
    throw new EtcdError("Conflict", GrpcCode.Aborted, `others were faster in ${attemptsMax} attempts`);
  });
}
