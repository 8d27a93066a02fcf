/**
 * Locks that end with their holder: the key is on a lease, and `signal` aborts when that is gone, or may be. `revision`
 * grows from one holder to the next: pass it on to what the lock protects, so that it can refuse the one who lost the
 * lock and has not noticed yet.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { withTimeout } from "../connection/patience.ts";
import { EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import type { Bytes } from "../kv/key-value.ts";
import type { Lease } from "../lease/lease.ts";
import { Queue, type QueueKey } from "./queue.ts";
import { QueueLease } from "./queue-lease.ts";

/** How a lock is waited for and kept. */
export interface LockOptions extends CallOptions {
  /** Of a lease of its own, in seconds; default 60. How long the lock outlives a holder that died. */
  readonly ttlSeconds?: number | undefined;
  /** A lease of the caller instead; it stays when the lock is released. */
  readonly lease?: Lease | undefined;
  /** False: rejects with kind `Locked` when somebody else has it. Default true. */
  readonly wait?: boolean | undefined;
}

/** A lock that is held: `await client.lock(name)`. */
export class Lock {
  /** Of the key that stands for the holder. */
  readonly keyBytes: Uint8Array;
  /** Greater than that of every holder before. */
  readonly revision: number;
  readonly lease: Lease;
  readonly #key: QueueKey;
  readonly #queueLease: QueueLease;

  private constructor(key: QueueKey, queueLease: QueueLease) {
    this.keyBytes = key.keyBytes;
    this.revision = key.revision;
    this.lease = queueLease.lease;
    this.#key = key;
    this.#queueLease = queueLease;
  }

  /** Use `client.lock()`. */
  static acquire(space: KeyAccess, name: Bytes, options: LockOptions): Promise<Lock> {
    return withTimeout(options, (signal) => Lock.#acquire(space, name, { ...options, signal }));
  }

  static async #acquire(space: KeyAccess, name: Bytes, options: LockOptions): Promise<Lock> {
    const { signal } = options;
    const queue = new Queue(space, name);
    const queueLease = await QueueLease.take(queue, options);
    try {
      const key = await queueLease.join("", signal);
      const isHead = key.head === undefined || key.head.createRevision === key.revision;
      if (!isHead && options.wait === false)
        throw new EtcdError("Locked", GrpcCode.FailedPrecondition, "the lock is held by somebody else");
      await queueLease.hold(key, isHead, signal);
      return new Lock(key, queueLease);
    } catch (error) {
      await queueLease.abandon();
      throw error;
    }
  }

  /**
   * Aborts when the lock is released, when its lease ends, and when the time of that passes without a renewal: then the
   * lock is given up.
   */
  get signal(): AbortSignal {
    return this.#queueLease.signal;
  }

  /** By the last renewal of the lease it certainly is held. */
  get isHeld(): boolean {
    return !this.signal.aborted && this.lease.isCertain;
  }

  /** Gives it to whoever waits next. May be called more than once, also after a call that was rejected. */
  async release(): Promise<void> {
    await this.#queueLease.leave(this.#key);
  }

  /** The same as `release()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
