/**
 * Leader election (clientv3 concurrency.Election). The candidate at the head of the queue is the leader, and publishes
 * a value through its key.
 */
import { equalBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { settledOrAborted, withRetries, withTimeout } from "../connection/retry.ts";
import { EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import { type Bytes, copied, type KeyValue, toBytes } from "../kv/key-value.ts";
import { op } from "../kv/operation.ts";
import { compare } from "../kv/transaction.ts";
import type { Lease } from "../lease/lease.ts";
import { Queue, type QueueKey } from "./queue.ts";
import { QueueLease } from "./queue-lease.ts";

export interface CampaignOptions extends CallOptions {
  /** TTL in seconds of the lease that is granted if `lease` is absent. Default 60. */
  readonly ttlSeconds?: number | undefined;
  readonly lease?: Lease | undefined;
}

/** A named leader election: `client.election(name)`. */
export class Election {
  readonly #queue: Queue;

  /**
   * Use `client.election()`.
   * @internal
   */
  constructor(space: KeyAccess, name: Bytes) {
    this.#queue = new Queue(space, name);
  }

  /**
   * Campaigns with the given value, and resolves when this candidate is elected. Rejects with kind `Aborted`,
   * `CallTimeout` or `LeaseLost`.
   */
  campaign(value: Bytes, options: CampaignOptions = {}): Promise<Leadership> {
    return withTimeout(options, (signal) => this.#campaign(copied(value), { ...options, signal }));
  }

  async #campaign(value: Bytes, options: CampaignOptions): Promise<Leadership> {
    const { signal } = options;
    const queueLease = await QueueLease.take(this.#queue, options);
    try {
      const key = await queueLease.join(value, signal);
      const leadership = new Leadership(this.#queue.space, key, queueLease);
      // If an earlier campaign with the same lease left its key with a different value, overwrite that value.
      if (!equalBytes(key.valueBytes, toBytes(value))) await leadership.proclaim(value, { signal });
      await queueLease.hold(key, false, signal);
      return leadership;
    } catch (error) {
      await queueLease.abandon();
      throw error;
    }
  }

  /** Returns the leader's key and value, or undefined if there is no leader. */
  async leader(options: CallOptions = {}): Promise<KeyValue | undefined> {
    const { space, prefix } = this.#queue;
    const found = await space.range({ prefix }, { ...options, ...FIRST });
    return found.kvs[0];
  }

  /**
   * Yields the current leader's key, and again whenever the leader or its value changes. Rejects with kind `Aborted`
   * when the signal fires.
   */
  async *observe(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<KeyValue, void, void> {
    const { space, prefix } = this.#queue;
    const { signal } = options;
    const watcherOptions = signal === undefined ? {} : { signal };
    for (;;) {
      const { kvs, header } = await space.range({ prefix }, { ...FIRST, signal });
      const leader = kvs[0];
      if (leader !== undefined) yield leader;
      // With no leader, watch the whole prefix for a candidate. Otherwise only the leader's key matters.
      const watched = leader === undefined ? { prefix } : leader.keyBytes;
      const watcher = space.watch(watched, { ...watcherOptions, startRevision: header.revision + 1 });
      try {
        for await (const event of watcher) {
          if (leader === undefined || event.type === "delete") break;
          yield event.kv;
        }
      } catch (error) {
        if (!(error instanceof EtcdError) || error.kind !== "Compacted") throw error;
      } finally {
        await watcher.cancel();
      }
    }
  }
}

const FIRST = { limit: 1, sort: { by: "createRevision", order: "ascend" } } as const;

/** The handle of an elected leader, returned by `Election.campaign()`. */
export class Leadership {
  readonly keyBytes: Uint8Array;
  /** The create revision of the leader's key. It is greater than that of every earlier leader. */
  readonly revision: number;
  readonly lease: Lease;
  readonly #space: KeyAccess;
  readonly #key: QueueKey;
  readonly #queueLease: QueueLease;
  /** The last known mod revision of the leader's key. */
  #modRevision: number;
  /** Resolves when all `proclaim()` calls so far have settled. */
  #proclaimed = Promise.resolve();

  /** @internal */
  constructor(space: KeyAccess, key: QueueKey, queueLease: QueueLease) {
    this.keyBytes = key.keyBytes;
    this.revision = key.revision;
    this.lease = queueLease.lease;
    this.#space = space;
    this.#key = key;
    this.#queueLease = queueLease;
    this.#modRevision = key.revision;
  }

  /**
   * Aborts when the leader resigns, when its lease is lost, or when the lease's TTL passes without a renewal. In the
   * last case the client also gives up the leadership.
   */
  get signal(): AbortSignal {
    return this.#queueLease.signal;
  }

  /**
   * Changes the leader's value without a new election. Calls take effect in order. Rejects with kind `LeaseLost` if
   * this candidate is no longer the leader.
   */
  async proclaim(value: Bytes, options: CallOptions = {}): Promise<void> {
    const newValue = copied(value);
    const earlier = this.#proclaimed;
    const writing = withTimeout(options, async (signal) => {
      await settledOrAborted(earlier, signal);
      await this.#write(newValue, { ...options, signal });
    });
    this.#proclaimed = Promise.allSettled([writing]).then(() => earlier);
    await writing;
  }

  /**
   * Writes the value on condition of the key's mod revision, because a request that got no response could otherwise
   * arrive late and overwrite a newer value.
   */
  async #write(value: Bytes, options: CallOptions): Promise<void> {
    const { keyBytes, lease, revision } = this;
    for (;;) {
      // Check the signal too, because the key can outlive the leadership: its lease may no longer be renewed, or
      // another campaign may share the lease.
      this.signal.throwIfAborted();
      const transaction = this.#space
        .txn()
        .if(compare.createRevision(keyBytes, "=", revision), compare.modRevision(keyBytes, "=", this.#modRevision))
        .then(op.put(keyBytes, value, { lease }))
        .else(op.get(keyBytes));
      const result = await withRetries(this.#space, () => transaction.commit(options), options.signal);
      if (result.succeeded) {
        this.#modRevision = result.header.revision;
        return;
      }
      const [own] = result.results;
      if (own?.createRevision !== revision)
        throw new EtcdError("LeaseLost", GrpcCode.FailedPrecondition, "this candidate does not lead any more");
      this.#modRevision = own.modRevision;
    }
  }

  /**
   * Gives up the leadership, so that the next candidate is elected. Safe to call again, including after a failed call.
   */
  async resign(): Promise<void> {
    await this.#queueLease.leave(this.#key);
  }

  /** The same as `resign()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.resign();
  }
}
