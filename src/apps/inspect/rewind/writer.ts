/**
 * Writes keys in as few transactions as the cluster accepts. Each key is written only if it has not changed since it
 * was read, and only while the controllers' pause lasts, if there is one.
 */
import { ExitCode } from "../../../base/errors/exit-code.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { type Operation, op } from "../../../client/kv/operation.ts";
import { type Condition, compare } from "../../../client/kv/transaction.ts";
import { entryOf } from "../source/cluster-source.ts";
import { undefinedOnError } from "../source/scan.ts";
import type { Cancellable, Entry } from "../source/source.ts";

export interface Write {
  readonly key: Uint8Array;
  /** The new value, or undefined to delete the key. */
  readonly value: Uint8Array | undefined;
  /** The version to replace, whose lease is kept. If undefined, the key must not exist. */
  readonly current: Entry | undefined;
  /** Returns the write for a newer version of the key, if it can be made without a new plan. */
  readonly renewed?: ((current: Entry) => Write | undefined) | undefined;
}

/** A lock that each transaction must still hold. */
export interface Fence {
  condition(): Condition;
  /** Brings the condition up to date. Rejects if the lock is lost. */
  confirm(): Promise<void>;
}

export interface WriteResult {
  readonly written: number;
  readonly transactions: number;
}

/** Thrown when a key has changed since the plan was made. */
export class ConflictError extends ToolError {}

type Sized = Pick<Write, "key" | "value">;

/** etcd's default transaction limits. The byte limit leaves some space for the request's header. */
const TXN_OPERATIONS_MAX = 128;
const TXN_BYTES_MAX = 1.5 * (1 << 20) - 4096;
const OPERATION_OVERHEAD_BYTES = 48;
/** After so many lost races, a key that is written all the time need only still be the same object. */
const EXACT_ATTEMPTS = 3;

/**
 * Estimates the bytes that a write adds to a transaction. The key may appear three times: in the transaction's
 * condition, and in its success and failure branches.
 */
export function txnBytes({ key, value }: Sized): number {
  return 3 * key.length + (value?.length ?? 0) + OPERATION_OVERHEAD_BYTES;
}

/** Splits items into batches that fit etcd's default transaction limits. An oversized item gets a batch of its own. */
export function* txnBatches<Item extends Sized>(items: Iterable<Item>, fences: number = 0): Iterable<Item[]> {
  let batch: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (batch.length + fences >= TXN_OPERATIONS_MAX || (batch.length > 0 && bytes + txnBytes(item) > TXN_BYTES_MAX)) {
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

export class Writer implements WriteResult {
  transactions = 0;
  readonly fences: Fence[] = [];
  readonly #client: EtcdClient;
  readonly #call: Cancellable;
  #written = 0;

  constructor(client: EtcdClient, { signal }: Cancellable = {}) {
    this.#client = client;
    this.#call = { signal };
  }

  get written(): number {
    return this.#written;
  }

  /**
   * Writes the keys in order. Rejects with ConflictError at a key that has changed; the transaction with that key
   * writes nothing. A key that is in `done` already is not counted again, and each written one is added to it.
   */
  async write(writes: readonly Write[], done?: Set<string>): Promise<void> {
    const commit = async (batch: readonly Write[]): Promise<void> => {
      await this.#commit(batch);
      this.transactions++;
      for (const key of batch.map((each) => rawText(each.key))) {
        if (!done?.has(key)) this.#written++;
        done?.add(key);
      }
    };
    for (const batch of txnBatches(writes, this.fences.length)) await sendOrSplit(batch, commit);
  }

  /**
   * Rejects with ToolError if the write exceeds the cluster's request size limit. It tests this with a transaction
   * whose condition is always false, so no key changes.
   */
  async requireFit(write: Write): Promise<void> {
    try {
      await this.#client
        .txn()
        .if(compare.modRevision(write.key, "=", -1))
        .then(operationOf(write))
        .else(op.get(write.key, { keysOnly: true }))
        .commit(this.#call);
    } catch (error) {
      if (!isOverLimit(error)) throw error;
      const what = `the value of ${terminalText(write.key)} (${write.value?.length} bytes)`;
      throw new ToolError(`${what} is too large for this cluster; nothing was written`).withHint(
        "raise the members' --max-request-bytes, or leave the key out.",
      );
    }
  }

  /** Rejects with ToolError at the first key that the user may not write. It changes no key. */
  async requirePermitted(keys: readonly Uint8Array[]): Promise<void> {
    const probe = async (batch: readonly Sized[]): Promise<void> => {
      const never = this.#client.txn().if(compare.modRevision(batch[0]!.key, "=", -1));
      const sent = never.then(...batch.map(({ key }) => op.put(key, ""))).commit(this.#call);
      if ((await undefinedOnError("PermissionDenied", sent)) !== undefined) return;
      if (batch.length === 1)
        throw new ToolError(`you may not write ${terminalText(batch[0]!.key)}`).withHint(
          "use a user who may, or leave the key out.",
        );
      for (const each of batch) await probe([each]);
    };
    for (const batch of txnBatches(keys.map((key) => ({ key, value: undefined })))) await sendOrSplit(batch, probe);
  }

  /** Runs `work`, which performs the writes of a plan. On failure, the error says how many were completed. */
  async run(planned: number, work: () => Promise<void>): Promise<WriteResult> {
    try {
      await work();
      return { written: this.written, transactions: this.transactions };
    } catch (error) {
      if (!(error instanceof EtcdError || error instanceof ToolError)) throw error;
      const message = `${error.message}; ${this.written} of ${Math.max(planned, this.written)} keys are confirmed written`;
      const Failure = error instanceof ConflictError ? ConflictError : ToolError;
      const hint = error instanceof ToolError ? error.hint : undefined;
      throw new Failure(message, ExitCode.Error, error).withHint(
        hint ?? "repeat it to plan and write the remaining keys.",
      );
    }
  }

  async #commit(planned: readonly Write[]): Promise<void> {
    for (let batch = planned, lost = 0; ;) {
      const guardOf = ({ key, current, renewed }: Write): Condition =>
        renewed !== undefined && lost >= EXACT_ATTEMPTS
          ? compare.createRevision(key, "=", current!.createRevision)
          : compare.modRevision(key, "=", current?.modRevision ?? 0);
      const response = await this.#client
        .txn()
        .if(...this.fences.map((each) => each.condition()), ...batch.map(guardOf))
        .then(...batch.map(operationOf))
        .else(...batch.map(({ key, renewed }) => op.get(key, { keysOnly: renewed === undefined })))
        .commit(this.#call);
      if (response.succeeded) return;
      for (const fence of this.fences) await fence.confirm();
      const before = batch;
      batch = batch.map((write, i) => {
        const found = response.results[i];
        if ((found?.modRevision ?? 0) === (write.current?.modRevision ?? 0)) return write;
        const renewed =
          found?.createRevision === write.current?.createRevision ? write.renewed?.(entryOf(found!)) : undefined;
        if (renewed === undefined) throw changedError(write.key);
        return renewed;
      });
      if (batch.some((write, i) => write !== before[i])) lost++;
    }
  }
}

export function changedError(key: Uint8Array): ConflictError {
  return new ConflictError(`${terminalText(key)} changed after the plan was made`);
}

function operationOf({ key, value, current }: Write): Operation<unknown> {
  return value === undefined ? op.delete(key) : op.put(key, value, { ignoreLease: Boolean(current?.lease) });
}
