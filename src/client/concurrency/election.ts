/**
 * Elections: who is at the head of the line leads, and tells something with the value of its key (clientv3
 * concurrency.Election).
 */
import { equalBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallOptions } from "../connection/call-options.ts";
import { repeated, settledOrAborted, withTimeout } from "../connection/patience.ts";
import { EtcdError } from "../errors.ts";
import type { KeyAccess } from "../kv/key-access.ts";
import { type Bytes, type KeyValue, kept, toBytes } from "../kv/key-value.ts";
import { op } from "../kv/operation.ts";
import { compare } from "../kv/transaction.ts";
import type { Lease } from "../lease/lease.ts";
import { Queue, type QueueKey } from "./queue.ts";
import { QueueLease } from "./queue-lease.ts";

export interface CampaignOptions extends CallOptions {
  /** Of a lease of its own, in seconds; default 60. */
  readonly ttlSeconds?: number | undefined;
  readonly lease?: Lease | undefined;
}

/** An election by name: `client.election(name)`. */
export class Election {
  readonly #queue: Queue;

  /**
   * Use `client.election()`.
   * @internal
   */
  constructor(space: KeyAccess, name: Bytes) {
    this.#queue = new Queue(space, name);
  }

  /** Resolves when elected. Rejects with Aborted, CallTimeout or LeaseLost. */
  campaign(value: Bytes, options: CampaignOptions = {}): Promise<Leadership> {
    return withTimeout(options, (signal) => this.#campaign(kept(value), { ...options, signal }));
  }

  async #campaign(value: Bytes, options: CampaignOptions): Promise<Leadership> {
    const { signal } = options;
    const queueLease = await QueueLease.take(this.#queue, options);
    try {
      const key = await queueLease.join(value, signal);
      const leadership = new Leadership(this.#queue.space, key, queueLease);
      // The lease was a candidate before, with another value.
      if (!equalBytes(key.valueBytes, toBytes(value))) await leadership.proclaim(value, { signal });
      await queueLease.hold(key, false, signal);
      return leadership;
    } catch (error) {
      await queueLease.abandon();
      throw error;
    }
  }

  /** The leader's key with its value; undefined when there is none. */
  async leader(options: CallOptions = {}): Promise<KeyValue | undefined> {
    const { space, prefix } = this.#queue;
    const found = await space.range({ prefix }, { ...options, ...FIRST });
    return found.kvs[0];
  }

  /**
   * The leader's key now, and each time that another leads or says something else. Rejects with kind Aborted when the
   * signal fires.
   */
  async *observe(options: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<KeyValue, void, void> {
    const { space, prefix } = this.#queue;
    const { signal } = options;
    const watcherOptions = signal === undefined ? {} : { signal };
    for (;;) {
      const { kvs, header } = await space.range({ prefix }, { ...FIRST, signal });
      const leader = kvs[0];
      if (leader !== undefined) yield leader;
      // Without a leader anything under the prefix is news, with one only its own key.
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

/** What an elected candidate holds. */
export class Leadership {
  readonly keyBytes: Uint8Array;
  /** Greater than that of every leader before. */
  readonly revision: number;
  readonly lease: Lease;
  readonly #space: KeyAccess;
  readonly #key: QueueKey;
  readonly #queueLease: QueueLease;
  /** Of its key, as far as is known here. */
  #modRevision: number;
  /** Resolves when the proclamations that were asked for have ended. */
  #proclaimed: Promise<void>;

  /** @internal */
  constructor(space: KeyAccess, key: QueueKey, queueLease: QueueLease) {
    this.keyBytes = key.keyBytes;
    this.revision = key.revision;
    this.lease = queueLease.lease;
    this.#space = space;
    this.#key = key;
    this.#queueLease = queueLease;
    this.#modRevision = key.revision;
    this.#proclaimed = Promise.resolve();
  }

  /**
   * Aborts when the leader resigns, when its lease ends, and when the time of that passes without a renewal: then the
   * leadership is given up.
   */
  get signal(): AbortSignal {
    return this.#queueLease.signal;
  }

  /**
   * Says something else without another election, in the order of the calls. Rejects with LeaseLost when this one does
   * not lead any more.
   */
  async proclaim(value: Bytes, options: CallOptions = {}): Promise<void> {
    const said = kept(value);
    const earlier = this.#proclaimed;
    const writing = withTimeout(options, async (signal) => {
      await settledOrAborted(earlier, signal);
      await this.#write(said, { ...options, signal });
    });
    this.#proclaimed = Promise.allSettled([writing]).then(() => earlier);
    await writing;
  }

  /** Each request holds for one state of the key: one that got no answer may arrive after the next proclamation. */
  async #write(value: Bytes, options: CallOptions): Promise<void> {
    const { keyBytes, lease, revision } = this;
    for (;;) {
      // The key may outlive the leadership: on a lease that is not renewed any more, or for another call with the same
      // lease.
      this.signal.throwIfAborted();
      const transaction = this.#space
        .txn()
        .if(compare.createRevision(keyBytes, "=", revision), compare.modRevision(keyBytes, "=", this.#modRevision))
        .then(op.put(keyBytes, value, { lease }))
        .else(op.get(keyBytes));
      const result = await repeated(this.#space, () => transaction.commit(options), options.signal);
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

  /** Lets the next candidate lead. May be called more than once, also after a call that was rejected. */
  async resign(): Promise<void> {
    await this.#queueLease.leave(this.#key);
  }

  /** The same as `resign()`: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.resign();
  }
}
