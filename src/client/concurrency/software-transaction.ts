/**
 * Transactions written as a function that reads and writes (clientv3 concurrency.STM): the function runs, its reads are
 * remembered, its writes held back; then all is committed if nothing that it read has changed, or it runs again.
 *
 * - `serializableSnapshot` (default): all reads are of one revision, and what it writes was not written by others
 *   since.
 * - `serializable`: all reads are of one revision.
 * - `repeatableReads`: a key is read once and must not have changed at the commit.
 */
import { latin1, utf8Text } from "../../base/bytes.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { chosen } from "../argument-checks.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { withTimeout } from "../connection/patience.ts";
import { EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import { type Bytes, type KeyValue, keptBytes } from "../kv/key-value.ts";
import { type Operation, op, type PutOptions, type RangeResult } from "../kv/operation.ts";
import { type Condition, compare } from "../kv/transaction.ts";

/** What must not have changed when a transaction of the STM is committed. */
export type Isolation = "serializableSnapshot" | "serializable" | "repeatableReads";

/** How a transaction of the STM runs. */
export interface SoftwareTransactionOptions extends CallOptions {
  readonly isolation?: Isolation | undefined;
  /** Runs of the function; default 100. Beyond that it rejects with kind `Conflict`. */
  readonly attemptsMax?: number | undefined;
}

interface Read {
  readonly key: Uint8Array;
  /** Kept from the moment that it is asked for: a key is read once, also by those who ask at the same time. */
  readonly result: Promise<RangeResult>;
}

interface Write {
  readonly key: Uint8Array;
  /** Undefined: the key is deleted. */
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

/** What the function works with. */
export class SoftwareTransaction {
  readonly #space: KeyAccess;
  readonly #guarantees: Guarantees;
  readonly #options: CallOptions;
  readonly #reads: Map<string, Read>;
  readonly #writes: Map<string, Write>;
  /** The others are of its revision. */
  #first: Promise<RangeResult> | undefined;

  constructor(space: KeyAccess, isolation: Isolation, options: CallOptions) {
    this.#space = space;
    this.#guarantees = chosen("isolation", isolation, GUARANTEES);
    this.#options = options;
    this.#reads = new Map();
    this.#writes = new Map();
    this.#first = undefined;
  }

  /** The value as text; undefined when the key does not exist. Sees what this transaction has written. */
  async get(key: Bytes): Promise<string | undefined> {
    const bytes = await this.getBytes(key);
    return bytes === undefined ? undefined : utf8Text(bytes);
  }

  /** The value as bytes, as {@link get} gives it as text. */
  async getBytes(key: Bytes): Promise<Uint8Array | undefined> {
    const bytes = keptBytes(key);
    const written = this.#writes.get(latin1(bytes));
    const isStored = written === undefined || written.options.ignoreValue === true;
    return isStored ? (await this.#read(bytes))?.valueBytes : written.value;
  }

  /** Written when the function has ended and nothing that it read has changed. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): void {
    const bytes = keptBytes(key);
    const write = { key: bytes, value: keptBytes(value), options: { ...options } };
    const earlier = this.#writes.get(latin1(bytes));
    this.#writes.set(latin1(bytes), earlier === undefined ? write : merged(earlier, write));
  }

  /** Deleted as {@link put} writes. */
  delete(key: Bytes): void {
    const bytes = keptBytes(key);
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
      // The function may do without it, or ask again.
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

  /** @internal True when it went through. */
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

/** Two writes of a key are sent as one: what the later one leaves as it is comes from the earlier one. */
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

/** Runs the function until its transaction goes through; resolves to its last result. */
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
