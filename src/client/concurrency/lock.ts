/**
 * Distributed locks that are released when their holder dies. The lock's key is attached to a lease, and `signal`
 * aborts when the lease is lost or may be lost. `revision` grows from one holder to the next. Pass it to the protected
 * resource as a fencing token, so that the resource can reject a holder that has lost the lock without noticing.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { withTimeout } from "../connection/retry.ts";
import { EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import type { Bytes } from "../kv/key-value.ts";
import type { Lease } from "../lease/lease.ts";
import { Queue, type QueueKey } from "./queue.ts";
import { QueueLease } from "./queue-lease.ts";

/** Options for acquiring a lock. */
export interface LockOptions extends CallOptions {
  /**
   * TTL in seconds of the lease that is granted if `lease` is absent. Default 60. A lock outlives a crashed holder by
   * up to this long.
   */
  readonly ttlSeconds?: number | undefined;
  /** An existing lease to attach the lock to. Releasing the lock does not revoke it. */
  readonly lease?: Lease | undefined;
  /** If false, the call rejects with kind `Locked` when the lock is already held, instead of waiting. Default true. */
  readonly wait?: boolean | undefined;
}

/** An acquired lock: `await client.lock(name)`. */
export class Lock {
  /** The key that represents this holder. */
  readonly keyBytes: Uint8Array;
  /**
   * The create revision of the holder's key. It is greater than that of every earlier holder, so it can serve as a
   * fencing token.
   */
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
   * Aborts when the lock is released, when its lease is lost, or when the lease's TTL passes without a renewal. In the
   * last case the client also releases the lock.
   */
  get signal(): AbortSignal {
    return this.#queueLease.signal;
  }

  /** True if the lock is certainly still held, judging by the last renewal of its lease. */
  get isHeld(): boolean {
    return !this.signal.aborted && this.lease.isCertain;
  }

  /** Releases the lock to the next waiter. Safe to call again, including after a failed call. */
  async release(): Promise<void> {
    await this.#queueLease.leave(this.#key);
  }

  /** The same as `release()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
