/**
 * The waiter queue that locks and elections are built on. It uses the same keys as clientv3's concurrency package, so
 * it interoperates with other etcd clients. Each waiter creates the key `<name>/<lease in hex>`, attached to its lease,
 * and the oldest key is the head of the queue.
 *
 * Every step is safe to retry: the key is created only if it is missing, so a lost response is harmless. queue-lease.ts
 * handles requests that arrive late.
 */

import { concatBytes, utf8 } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { withRetries } from "../connection/retry.ts";
import { abortedError, EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import type { Bytes, KeyValue } from "../kv/key-value.ts";
import { toBytes } from "../kv/key-value.ts";
import { op } from "../kv/operation.ts";
import { compare } from "../kv/transaction.ts";
import type { Lease } from "../lease/lease.ts";
import { forgetAborted, whenAborted } from "../listeners.ts";

/** How long to keep waiting for a transaction's response after the caller has aborted. */
const GRACE_MS = 2000;

/** The key of one waiter. */
export interface QueueKey {
  readonly keyBytes: Uint8Array;
  /** The key's create revision. It determines the position in the queue, and grows from one holder to the next. */
  readonly revision: number;
  /** The head of the queue at the time of joining. It is this key if the queue was empty. */
  readonly head: KeyValue | undefined;
  /** The key's current value. */
  readonly valueBytes: Uint8Array;
  /** True if the key certainly existed already, created by another call with the same lease. */
  readonly isShared: boolean;
}

/** A queue key to delete. Without `revision`, the key is deleted whatever its create revision. */
export type KeyToDelete = Pick<QueueKey, "keyBytes"> & { readonly revision?: number };

export class Queue {
  readonly space: KeyAccess;
  /** The common prefix of all waiters' keys. */
  readonly prefix: Uint8Array;

  constructor(space: KeyAccess, name: Bytes) {
    this.space = space;
    this.prefix = concatBytes([toBytes(name), utf8("/")]);
  }

  /** Returns the queue key of a lease. */
  keyOf(lease: Lease): Uint8Array {
    return concatBytes([this.prefix, utf8(lease.id.toString(16))]);
  }

  /**
   * Creates the lease's key, or returns it if it exists. After the signal fires, this waits a little longer for the
   * response, to learn what must be undone. `onFailure` is called for every failed attempt, because the last attempt
   * may be rejected although an earlier one took effect.
   */
  async join(
    lease: Lease,
    value: Bytes,
    signal: AbortSignal | undefined,
    onFailure: (error: unknown) => void,
  ): Promise<QueueKey> {
    const { space, prefix } = this;
    const keyBytes = this.keyOf(lease);
    const first = { limit: 1, sort: { by: "createRevision", order: "ascend" } } as const;
    const transaction = space
      .txn()
      .if(compare.missing(keyBytes))
      .then(op.put(keyBytes, value, { lease }), op.range({ prefix }, first))
      .else(op.get(keyBytes), op.range({ prefix }, first));
    let requests = 0;
    const result = await withGrace(signal, (late) =>
      withRetries(
        space,
        () => {
          requests++;
          return transaction.commit({ signal: late }).catch((error: unknown) => {
            onFailure(error);
            throw error;
          });
        },
        signal,
      ),
    );
    if (!result.succeeded) {
      const [own, { kvs }] = result.results;
      const { createRevision: revision, valueBytes } = own!;
      // After a retry, the key may come from our own earlier attempt whose response was lost.
      return { keyBytes, revision, head: kvs[0], valueBytes, isShared: requests === 1 };
    }
    const head = result.results[1].kvs[0];
    return { keyBytes, revision: result.header.revision, head, valueBytes: toBytes(value), isShared: false };
  }

  /**
   * Resolves when no older key is left in the queue and the lease is certainly alive. Rejects with Aborted, or with
   * LeaseLost if the lease ends first.
   */
  async waitForHead(key: QueueKey, lease: Lease, signal: AbortSignal | undefined): Promise<void> {
    try {
      const stop = AbortSignal.any(signal === undefined ? [lease.signal] : [signal, lease.signal]);
      const keyExists = await this.#waitForPredecessors(key, stop);
      if (!keyExists) throw leaseLostError(lease);
      // A lease is "uncertain" once its TTL has passed without a renewal. A lock's holder is notified only at the
      // moment when that happens, so a lease that is already uncertain must be renewed before the lock is handed out.
      while (!lease.isCertain) {
        if (lease.isEnded) throw leaseLostError(lease);
        await lease.keepAliveOnce({ signal });
      }
    } catch (error) {
      if (signal?.aborted !== true && lease.isEnded) throw leaseLostError(lease);
      throw error;
    }
  }

  /** Waits until no older key is left in the queue. Returns whether our own key still exists. */
  async #waitForPredecessors(key: QueueKey, signal: AbortSignal): Promise<boolean> {
    for (;;) {
      const before = await this.space.range(
        { prefix: this.prefix },
        {
          maxCreateRevision: key.revision - 1,
          limit: 1,
          sort: { by: "createRevision", order: "descend" },
          keysOnly: true,
          signal,
        },
      );
      const predecessor = before.kvs[0];
      if (predecessor === undefined) break;
      await this.#waitForDeletion(predecessor.keyBytes, before.header.revision + 1, signal);
    }
    const own = await this.space.get(key.keyBytes, { signal });
    return own?.createRevision === key.revision;
  }

  async #waitForDeletion(key: Uint8Array, from: number, signal: AbortSignal): Promise<void> {
    const watcher = this.space.watch(key, { startRevision: from, ignore: "put", signal });
    try {
      for await (const event of watcher) if (event.type === "delete") return;
    } catch (error) {
      // The watch's revision was compacted. Return, so that the caller reads the queue again.
      if (!(error instanceof EtcdError) || error.kind !== "Compacted") throw error;
    } finally {
      await watcher.cancel();
    }
  }

  /** Deletes the key, so that the next waiter moves up. */
  async leave(key: KeyToDelete, signal?: AbortSignal): Promise<void> {
    const { space } = this;
    const { keyBytes } = key;
    // Always compare the create revision: an unconditional delete could arrive late and remove a later holder's key.
    const revision = key.revision ?? (await space.get(keyBytes, { signal }))?.createRevision;
    if (revision === undefined) return;
    const transaction = space
      .txn()
      .if(compare.createRevision(keyBytes, "=", revision))
      .then(op.delete(keyBytes));
    await withRetries(space, () => transaction.commit({ signal }), signal);
  }
}

/**
 * Calls `use` with a signal that fires {@link GRACE_MS} after the caller's signal. Rejects at once if the caller's
 * signal has already fired.
 */
async function withGrace<T>(
  signal: AbortSignal | undefined,
  use: (late: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (signal === undefined) return await use(undefined);
  if (signal.aborted) throw abortedError(signal);
  const late = new AbortController();
  const onAbort = (): void =>
    AbortSignal.timeout(GRACE_MS).addEventListener("abort", () => late.abort(signal.reason), { once: true });
  whenAborted(signal, onAbort);
  try {
    return await use(late.signal);
  } finally {
    forgetAborted(signal, onAbort);
  }
}

function leaseLostError(lease: Lease): EtcdError {
  // If the client was closed, report ClientClosed, which the code that closed it expects. The lease itself was not
  // lost.
  if (lease.error?.kind === "ClientClosed") return lease.error;
  return new EtcdError(
    "LeaseLost",
    GrpcCode.FailedPrecondition,
    "the lease ended, and the place in the queue with it",
    {
      cause: lease.error,
    },
  );
}
