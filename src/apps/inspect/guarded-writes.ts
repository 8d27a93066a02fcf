/**
 * Writes keys in as few transactions as the cluster accepts. Each key is written only if it has not changed since it
 * was read. A plan is the caller's list of writes, made from an earlier read.
 */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { EtcdError } from "../../client/errors.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { type Operation, op } from "../../client/kv/operation.ts";
import { compare } from "../../client/kv/transaction.ts";
import type { Cancellable, Entry } from "./source/source.ts";

export interface GuardedWrite {
  readonly key: Uint8Array;
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** The version to replace, whose lease is kept. If undefined, the key must not exist. */
  readonly current: Entry | undefined;
}

export interface WriteResult {
  readonly written: number;
  readonly transactions: number;
}

/** Thrown when a key has changed since the plan was made. */
export class ConflictError extends ToolError {}

type Sized = Pick<GuardedWrite, "key" | "value">;

/** etcd's default transaction limits. The byte limit leaves some space for the request's header. */
const TXN_OPERATIONS_MAX = 128;
export const TXN_BYTES_MAX: number = 1.5 * (1 << 20) - 4096;
const OPERATION_OVERHEAD_BYTES = 48;

/**
 * Estimates the bytes that a write adds to a transaction. The key may appear three times: in the transaction's
 * condition, and in its success and failure branches.
 */
export function txnBytes({ key, value }: Sized): number {
  return 3 * key.length + (value?.length ?? 0) + OPERATION_OVERHEAD_BYTES;
}

/** Splits items into batches that fit etcd's default transaction limits. An oversized item gets a batch of its own. */
export function* txnBatches<Item extends Sized>(items: Iterable<Item>): Iterable<Item[]> {
  let batch: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (batch.length === TXN_OPERATIONS_MAX || (batch.length > 0 && bytes + txnBytes(item) > TXN_BYTES_MAX)) {
      yield batch;
      batch = [];
      bytes = 0;
    }
    batch.push(item);
    bytes += txnBytes(item);
  }
  if (batch.length > 0) yield batch;
}

/**
 * Sends a batch. If the cluster rejects it because its limits are below the defaults, splits the batch in half and
 * retries.
 */
export async function sendOrSplit<Item>(
  batch: readonly Item[],
  send: (part: readonly Item[]) => Promise<void>,
): Promise<void> {
  try {
    await send(batch);
  } catch (error) {
    if (batch.length < 2 || !isOverLimit(error)) throw error;
    await sendOrSplit(batch.slice(0, batch.length >> 1), send);
    await sendOrSplit(batch.slice(batch.length >> 1), send);
  }
}

function isOverLimit(error: unknown): boolean {
  if (!(error instanceof EtcdError)) return false;
  // The error for gRPC's own message size limit is not in etcd's error table, so match its status code.
  if (error.kind === "Other") return error.code === GrpcCode.ResourceExhausted;
  return error.kind === "TooManyOps" || error.kind === "RequestTooLarge";
}

/** Throws ConflictError if the key was written after the revision. */
export function requireUnchanged(current: Entry | undefined, revision: number | undefined): void {
  if (current !== undefined && revision !== undefined && current.modRevision > revision)
    throw new ConflictError(`${terminalText(current.key)} changed after revision ${revision}`);
}

export class GuardedWriter implements WriteResult {
  written = 0;
  transactions = 0;
  readonly #client: EtcdClient;
  readonly #call: Cancellable;

  constructor(client: EtcdClient, { signal }: Cancellable = {}) {
    this.#client = client;
    this.#call = { signal };
  }

  /**
   * Writes the keys in order. Rejects with ConflictError at a key that has changed; the transaction with that key
   * writes nothing.
   */
  async write(writes: readonly GuardedWrite[]): Promise<void> {
    for (const batch of txnBatches(writes)) await sendOrSplit(batch, (part) => this.#commit(part));
  }

  /**
   * Rejects with ToolError if the write exceeds the cluster's request size limit. It tests this with a transaction
   * whose condition is always false, so no key changes.
   */
  async requireFit(write: GuardedWrite): Promise<void> {
    try {
      await this.#send([write], () => -1);
    } catch (error) {
      if (!isOverLimit(error)) throw error;
      const what = `the value of ${terminalText(write.key)} (${write.value?.length} bytes)`;
      throw new ToolError(`${what} is too large for this cluster; nothing was written`).withHint(
        "raise the members' --max-request-bytes, or leave the key out.",
      );
    }
  }

  /**
   * Runs `work`, which performs the writes of a plan. On failure, adds the number of completed writes to the error
   * message.
   */
  async run(planned: number, work: () => Promise<void>): Promise<WriteResult> {
    try {
      await work();
      return { written: this.written, transactions: this.transactions };
    } catch (error) {
      if (!(error instanceof EtcdError || error instanceof ConflictError)) throw error;
      const message = `${error.message}; ${this.written} of ${planned} keys are confirmed written`;
      const Failure = error instanceof ConflictError ? ConflictError : ToolError;
      throw new Failure(message, ExitCode.Error, error).withHint("repeat it to plan and write the remaining keys.");
    }
  }

  async #commit(batch: readonly GuardedWrite[]): Promise<void> {
    const changed = await this.#send(batch, ({ current }) => current?.modRevision ?? 0);
    if (changed !== undefined) throw new ConflictError(`${terminalText(changed.key)} changed after the plan was made`);
    this.written += batch.length;
    this.transactions++;
  }

  /** Sends one transaction. Resolves to the first write whose condition failed, or to undefined on success. */
  async #send(
    batch: readonly GuardedWrite[],
    guardOf: (write: GuardedWrite) => number,
  ): Promise<GuardedWrite | undefined> {
    const response = await this.#client
      .txn()
      .if(...batch.map((write) => compare.modRevision(write.key, "=", guardOf(write))))
      .then(...batch.map(operationOf))
      .else(...batch.map(({ key }) => op.get(key, { keysOnly: true })))
      .commit(this.#call);
    if (response.succeeded) return undefined;
    return batch.find((write, i) => (response.results[i]?.modRevision ?? 0) !== guardOf(write)) ?? batch[0];
  }
}

function operationOf({ key, value, current }: GuardedWrite): Operation<unknown> {
  return value === undefined ? op.delete(key) : op.put(key, value, { ignoreLease: Boolean(current?.lease) });
}
