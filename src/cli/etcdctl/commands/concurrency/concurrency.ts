/**
 * A session (a lease kept alive) and what waits in line on it. Contenders put a key under a prefix with their lease;
 * the one with the smallest create revision has its turn. Source of behaviour: client/v3/concurrency (session, mutex,
 * election, key).
 */
import { prefixRangeEnd } from "../../../../base/bytes.ts";
import { GrpcCode } from "../../../../base/errors/grpc-code.ts";
import { settlement } from "../../../../base/settlement.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { EventType } from "../../../../proto/generated/kv.ts";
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
} from "../../../../proto/generated/rpc.ts";
import type { Init } from "../../../../proto/message-codec.ts";
import type { WatchResult } from "../../../print/results.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import type { Deadline } from "../../connection/deadline.ts";
import { keepLease } from "../../connection/lease-keeper.ts";
import { WatchStream } from "../../connection/watch-stream.ts";

export interface LeaseSession {
  readonly lease: bigint;
  readonly ttlMs: number;
  /** Resolves when the lease is gone. */
  readonly expired: Promise<void>;
}

export async function newLeaseSession(connection: Connection, ttlSeconds: number): Promise<LeaseSession> {
  const { id, ttl } = await connection.call(LeaseService.leaseGrant, { ttl: ttlSeconds }, undefined);
  return { lease: id, ttlMs: ttl * 1000, expired: keepLease(connection, id, () => undefined) };
}

/** One place in the line under `prefix`. When `stop` resolves, what it waits for rejects, and it leaves the line. */
export class Contender {
  readonly key: string;
  readonly #connection: Connection;
  readonly #prefix: string;
  readonly #lease: bigint;
  readonly #ttlMs: number;
  readonly #watches: WatchStream;
  readonly #stop: Promise<void>;
  /** Of our key; 0 before {@link join}. */
  createRevision: number;
  header: ResponseHeader | undefined;

  constructor(connection: Connection, name: string, { lease, ttlMs }: LeaseSession, stop: Promise<void>) {
    this.#connection = connection;
    this.#prefix = `${name}/`;
    this.#lease = lease;
    this.#ttlMs = ttlMs;
    this.key = `${this.#prefix}${lease.toString(16)}`;
    this.#watches = new WatchStream(connection);
    this.#stop = stop;
    this.createRevision = 0;
    this.header = undefined;
  }

  /** Puts our key unless it is there. True when it is our turn at once. */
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
    const reply = await this.#orLeave(joining);
    this.header = reply.header;
    const mine = reply.responses[0]?.responseRange?.kvs[0];
    this.createRevision = reply.succeeded ? (reply.header?.revision ?? 0) : (mine?.createRevision ?? 0);
    const first = reply.responses[1]?.responseRange?.kvs[0];
    return first === undefined || first.createRevision === this.createRevision;
  }

  /** Waits until all who came before us are gone. */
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
      const reply = await this.#orLeave(reading);
      const before = reply.kvs[0];
      if (before === undefined) return;
      const request = { key: before.key, startRevision: reply.header?.revision ?? 0 };
      const isGone = ({ events }: WatchResult): boolean => events.some(({ type }) => type === EventType.DELETE);
      await this.#orLeave(watchUntil(this.#watches, request, this.#stop, isGone));
    }
  }

  get(): Promise<RangeResponse> {
    return this.#orLeave(this.#connection.call(KVService.range, { key: rawBytes(this.key) }, undefined));
  }

  async #orLeave<T>(work: Promise<T>): Promise<T> {
    try {
      return await unlessStopped(work, this.#stop);
    } catch (error) {
      await this.leaveAfterFailure();
      throw error;
    }
  }

  /** Leaves the line. False if our key was gone already. */
  async leave(): Promise<boolean> {
    const reply = await this.#connection.call(KVService.deleteRange, { key: rawBytes(this.key) }, this.lastMoment());
    return reply.deleted > 0;
  }

  /** The first failure is the one to tell of, and a place that stays ends with the lease. */
  async leaveAfterFailure(): Promise<void> {
    await this.leave().catch(() => undefined);
  }

  /**
   * Who leaves waits no longer for a cluster that is away: without renewals the lease ends by itself, and the place
   * with it. The original waits for ever.
   */
  lastMoment(): Deadline {
    return this.#connection.clock.now() + this.#ttlMs;
  }

  #range(): { key: Uint8Array; rangeEnd: Uint8Array } {
    const key = rawBytes(this.#prefix);
    return { key, rangeEnd: prefixRangeEnd(key) };
  }
}

/** Watches until a result is the one that was waited for. Rejects when `stop` resolves first. */
export async function watchUntil(
  watches: WatchStream,
  request: Init<WatchCreateRequest>,
  stop: Promise<void>,
  isDone: (result: WatchResult) => boolean,
): Promise<void> {
  const { promise, resolve, reject } = settlement<void>();
  const end = watches.watch(request, {
    onResult: (result) => {
      if (!isDone(result)) return;
      // At once: more results may have come with this one.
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

/** Resolves at the first SIGINT or SIGTERM, which then no longer ends the process. */
export function firstSignal(): Promise<void> {
  return new Promise((resolve) => {
    for (const signal of ["SIGINT", "SIGTERM"] as const) process.on(signal, () => resolve());
  });
}
