/**
 * The session (a lease that is kept alive) and the wait queue behind `lock` and `elect`. Each contender puts a key with
 * its lease under a prefix. The key with the lowest create revision holds the lock or the leadership.
 * Source of behaviour: client/v3/concurrency (session, mutex, election, key).
 */
import { prefixRangeEnd } from "../../../../base/bytes.ts";
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import { EventType } from "../../../../base/proto/generated/kv.ts";
import {
  CompareResult,
  CompareTarget,
  KVService,
  LeaseService,
  type RangeResponse,
  type ResponseHeader,
  SortOrder,
  SortTarget,
  type WatchCreateRequest,
} from "../../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../../base/proto/message-codec.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import type { WatchResult } from "../../../print/results.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import type { Deadline } from "../../connection/deadline.ts";
import { keepLease } from "../../connection/lease-keeper.ts";
import { WatchStream } from "../../connection/watch-stream.ts";

export interface LeaseSession {
  readonly lease: bigint;
  readonly ttlMs: number;
  /** Resolves when the lease has expired or been revoked. */
  readonly expired: Promise<unknown>;
}

export async function newLeaseSession(connection: Connection, ttlSeconds: number): Promise<LeaseSession> {
  const { id, ttl } = await connection.call(LeaseService.leaseGrant, { ttl: ttlSeconds }, undefined);
  return { lease: id, ttlMs: ttl * 1000, expired: keepLease(connection, id, () => undefined) };
}

/**
 * One entry in the wait queue of a lock or an election. When `stop` resolves, pending waits reject and the contender
 * deletes its key.
 */
export class Contender {
  readonly key: string;
  readonly #connection: Connection;
  readonly #prefix: string;
  readonly #lease: bigint;
  readonly #ttlMs: number;
  readonly #watches: WatchStream;
  readonly #stop: Promise<void>;
  /** The create revision of this contender's key; 0 before {@link join}. */
  createRevision = 0;
  header: ResponseHeader | undefined;

  constructor(connection: Connection, name: string, { lease, ttlMs }: LeaseSession, stop: Promise<void>) {
    this.#connection = connection;
    this.#prefix = `${name}/`;
    this.#lease = lease;
    this.#ttlMs = ttlMs;
    this.key = `${this.#prefix}${lease.toString(16)}`;
    this.#watches = new WatchStream(connection);
    this.#stop = stop;
  }

  /** Creates this contender's key unless it exists. Returns true if the contender is first in the queue. */
  async join(value: string): Promise<boolean> {
    const key = rawBytes(this.key);
    const owner = {
      requestRange: { ...this.#range(), sortOrder: SortOrder.ASCEND, sortTarget: SortTarget.CREATE, limit: 1 },
    };
    const joining = this.#connection.call(
      KVService.txn,
      {
        compare: [{ key, target: CompareTarget.CREATE, result: CompareResult.EQUAL, createRevision: 0 }],
        success: [{ requestPut: { key, value: rawBytes(value), lease: this.#lease } }, owner],
        failure: [{ requestRange: { key } }, owner],
      },
      undefined,
      { repeatable: true },
    );
    const reply = await this.#leaveOnError(joining);
    this.header = reply.header;
    const mine = reply.responses[0]?.responseRange?.kvs[0];
    this.createRevision = reply.succeeded ? (reply.header?.revision ?? 0) : (mine?.createRevision ?? 0);
    const first = reply.responses[1]?.responseRange?.kvs[0];
    return first === undefined || first.createRevision === this.createRevision;
  }

  /** Waits until all keys with a lower create revision have been deleted. */
  async waitForTurn(): Promise<void> {
    for (;;) {
      const reading = this.#connection.call(
        KVService.range,
        {
          ...this.#range(),
          sortOrder: SortOrder.DESCEND,
          sortTarget: SortTarget.CREATE,
          limit: 1,
          maxCreateRevision: this.createRevision - 1,
        },
        undefined,
      );
      const reply = await this.#leaveOnError(reading);
      const before = reply.kvs[0];
      if (before === undefined) return;
      const request = { key: before.key, startRevision: reply.header?.revision ?? 0 };
      const isGone = ({ events }: WatchResult): boolean => events.some(({ type }) => type === EventType.DELETE);
      await this.#leaveOnError(watchUntil(this.#watches, request, this.#stop, isGone));
    }
  }

  get(): Promise<RangeResponse> {
    return this.#leaveOnError(this.#connection.call(KVService.range, { key: rawBytes(this.key) }, undefined));
  }

  async #leaveOnError<T>(work: Promise<T>): Promise<T> {
    try {
      return await unlessStopped(work, this.#stop);
    } catch (error) {
      await this.leaveAfterFailure();
      throw error;
    }
  }

  /** Leaves the queue by deleting the key. Returns false if the key was already gone. */
  async leave(): Promise<boolean> {
    const reply = await this.#connection.call(KVService.deleteRange, { key: rawBytes(this.key) }, this.leaveDeadline());
    return reply.deleted > 0;
  }

  /**
   * Leaves the queue and ignores errors. The earlier failure is the one to report, and a leftover key expires with its
   * lease.
   */
  async leaveAfterFailure(): Promise<void> {
    await this.leave().catch(() => undefined);
  }

  /**
   * The deadline for leaving the queue: one TTL from now. Waiting longer for an unreachable cluster is pointless,
   * because the lease then expires and deletes the key. etcd's etcdctl waits forever.
   */
  leaveDeadline(): Deadline {
    return this.#connection.clock.now() + this.#ttlMs;
  }

  #range(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const key = rawBytes(this.#prefix);
    return { key, rangeEnd: prefixRangeEnd(key) };
  }
}

/** Watches until `isDone` accepts a result. Rejects if `stop` resolves first. */
export async function watchUntil(
  watches: WatchStream,
  request: Init<WatchCreateRequest>,
  stop: Promise<void>,
  isDone: (result: WatchResult) => boolean,
): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const end = watches.watch(request, {
    onResult: (result) => {
      if (!isDone(result)) return;
      // Cancel the watch synchronously: further results may already have arrived, and must not reach `isDone`.
      end();
      resolve();
    },
    onEnd: (reason) =>
      reject(new ClientError(reason ?? "lost watcher waiting for delete", GrpcCode.Unknown, undefined)),
  });
  try {
    await unlessStopped(promise, stop);
  } finally {
    end();
  }
}

/** Settles as `work` does, but rejects when `stop` resolves first. */
export function unlessStopped<T>(work: Promise<T>, stop: Promise<void>): Promise<T> {
  return new Promise((resolve, reject) => {
    void stop.then(() => reject(new ClientError("context canceled", GrpcCode.Canceled, undefined)));
    work.then(resolve, reject);
  });
}

/** Resolves on the first SIGINT or SIGTERM. After this call, those signals no longer terminate the process. */
export function firstSignal(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => resolve());
  });
}
