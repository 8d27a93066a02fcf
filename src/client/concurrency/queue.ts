/**
 * The queue behind locks and elections, with the keys of clientv3's concurrency package, so that all clients of etcd
 * stand in one line: each waits with a key `<name>/<lease in hex>` on its lease; the oldest key is at the head.
 *
 * Every step may be repeated: the key is made only if it is not there, so an answer that was lost does no harm. For a
 * request that arrives late, see queue-lease.ts.
 */

import { concatBytes, utf8 } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { repeated } from "../connection/patience.ts";
import { abortedError, EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import type { Bytes, KeyValue } from "../kv/key-value.ts";
import { toBytes } from "../kv/key-value.ts";
import { op } from "../kv/operation.ts";
import { compare } from "../kv/transaction.ts";
import type { Lease } from "../lease/lease.ts";
import { forgetAborted, whenAborted, withAnyOf } from "../listeners.ts";

/** How long the answer to a transaction is waited for once the caller has given up. */
const GRACE_MS = 2000;

/** The key of one waiter. */
export interface QueueKey {
  readonly keyBytes: Uint8Array;
  /** Revision at which it was made: the place in the line, and a token that only grows from one holder to the next. */
  readonly revision: number;
  /** The key at the head when this one was made; itself when nobody else waited. */
  readonly head: KeyValue | undefined;
  /** The value that the key has. */
  readonly valueBytes: Uint8Array;
  /** It was certainly there before: another call with the same lease has made it. */
  readonly isShared: boolean;
}

/** A place to be given up; without a revision: whatever is there. */
export type LeftKey = Pick<QueueKey, "keyBytes"> & { readonly revision?: number };

export class Queue {
  readonly space: KeyAccess;
  /** Of the keys of all who wait. */
  readonly prefix: Uint8Array;

  constructor(space: KeyAccess, name: Bytes) {
    this.space = space;
    this.prefix = concatBytes([toBytes(name), utf8("/")]);
  }

  /** The key that stands for a lease. */
  keyOf(lease: Lease): Uint8Array {
    return concatBytes([this.prefix, utf8(lease.id.toString(16))]);
  }

  /**
   * Makes the key, or finds it when it is there. Once the signal has fired the answer is waited for a moment longer:
   * then it is known what has to be undone. `onFailure` hears of each request that fails: the last one may be refused
   * when an earlier one has taken effect.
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
      repeated(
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
      // Made by a request whose answer was lost, if there was one.
      return { keyBytes, revision, head: kvs[0], valueBytes, isShared: requests === 1 };
    }
    const head = result.results[1].kvs[0];
    return { keyBytes, revision: result.header.revision, head, valueBytes: toBytes(value), isShared: false };
  }

  /**
   * Resolves when no key before `revision` is left, and the lease certainly lives. Rejects with Aborted, or LeaseLost
   * when the lease ends first.
   */
  async waitForHead(key: QueueKey, lease: Lease, signal: AbortSignal | undefined): Promise<void> {
    try {
      const isStanding = await withAnyOf([signal, lease.signal], (stop) => this.#moveUp(key, stop));
      if (!isStanding) throw lost(lease);
      // A holder is told when its lease becomes uncertain, not when it was so before.
      while (!lease.isCertain) {
        if (lease.isEnded) throw lost(lease);
        await lease.keepAliveOnce({ signal });
      }
    } catch (error) {
      if (signal?.aborted !== true && lease.isEnded) throw lost(lease);
      throw error;
    }
  }

  /** Resolves when nobody stands before the key, to whether that is still there itself. */
  async #moveUp(key: QueueKey, signal: AbortSignal): Promise<boolean> {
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
      // Compacted while we were away: the caller looks who is there now.
      if (!(error instanceof EtcdError) || error.kind !== "Compacted") throw error;
    } finally {
      await watcher.cancel();
    }
  }

  /** Gives the place up. Whoever comes next moves up. */
  async leave(key: LeftKey, signal?: AbortSignal): Promise<void> {
    const { space } = this;
    const { keyBytes } = key;
    // Never a deletion of whatever is there: it may arrive late, and find the key of a later holder.
    const revision = key.revision ?? (await space.get(keyBytes, { signal }))?.createRevision;
    if (revision === undefined) return;
    const transaction = space
      .txn()
      .if(compare.createRevision(keyBytes, "=", revision))
      .then(op.delete(keyBytes));
    await repeated(space, () => transaction.commit({ signal }), signal);
  }
}

/** `use` gets a signal that fires {@link GRACE_MS} after the caller's. Rejects at once when that has fired already. */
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

function lost(lease: Lease): EtcdError {
  // The lease is none the worse for it, and whoever closed the client looks for that.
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
