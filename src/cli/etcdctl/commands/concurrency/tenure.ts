/**
 * Detects the loss of a held lock or leadership. It is lost when its key is deleted. It also counts as lost when its
 * lease has not been renewed for a whole TTL, because another client may hold it from then on.
 */

import { sleep } from "../../../../base/io/clock.ts";
import { EventType } from "../../../../base/proto/generated/kv.ts";
import { KVService, LeaseService } from "../../../../base/proto/generated/rpc.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import type { WatchResult } from "../../../print/results.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { WatchStream } from "../../connection/watch-stream.ts";
import type { Contender, LeaseSession } from "./concurrency.ts";

const RETRY_MS = 500;
const LEASE_CHECK_TIMEOUT_MS = 1000;

export class Tenure {
  readonly lost: Promise<"expired" | "deleted">;
  readonly #connection: Connection;
  readonly #lease: bigint;
  readonly #end: () => void;
  #isOver = false;

  /**
   * The contender (this process's entry in the wait queue, see concurrency.ts) must already hold the lock or the
   * leadership.
   */
  constructor(connection: Connection, contender: Contender, { lease, expired }: LeaseSession) {
    const { promise: ended, resolve } = Promise.withResolvers<void>();
    this.#connection = connection;
    this.#lease = lease;
    this.#end = resolve;
    this.lost = Promise.race([expired.then(() => "expired" as const), this.#keyDeleted(contender, ended)]);
  }

  /** Resolves to undefined when `done` resolves, or to the reason if the lock or leadership is lost first. */
  async holdUntil(done: Promise<unknown>): Promise<string | undefined> {
    const loss = await Promise.race([this.lost, done.then(() => undefined)]);
    this.#isOver = true;
    this.#end();
    if (loss === undefined) return undefined;
    return loss === "deleted" && (await this.#hasLease()) ? "its key was deleted" : "session expired";
  }

  /**
   * Resolves when the contender's key is deleted. Restoring the cluster from a backup can remove the key without an
   * event and lower the revision, so a watch that resumed at its old revision would stay silent. Each watch therefore
   * starts at the current revision, and the key is read once the watch is created.
   */
  #keyDeleted({ key: text, createRevision }: Contender, ended: Promise<void>): Promise<"deleted"> {
    const key = rawBytes(text);
    const { promise, resolve, reject } = Promise.withResolvers<"deleted">();
    const watches = new WatchStream(this.#connection);
    void ended.then(() => watches.close());
    const retry = (action: () => void): void => {
      if (!this.#isOver) void sleep(this.#connection.clock, RETRY_MS).then(() => this.#isOver || action());
    };
    const read = (): void => {
      this.#connection.call(KVService.range, { key }, undefined).then(
        ({ kvs }) => {
          if (kvs[0]?.createRevision !== createRevision) resolve("deleted");
        },
        (error: Error) => (error instanceof ClientError ? retry(read) : reject(error)),
      );
    };
    const onResult = ({ events }: WatchResult): void => {
      if (events.some(({ type }) => type === EventType.DELETE)) resolve("deleted");
    };
    const watch = (): void => void watches.watch({ key }, { onCreated: read, onResult, onEnd: () => retry(watch) });
    watch();
    return promise;
  }

  #hasLease(): Promise<boolean> {
    const deadline = this.#connection.clock.now() + LEASE_CHECK_TIMEOUT_MS;
    return this.#connection.call(LeaseService.leaseTimeToLive, { id: this.#lease }, deadline).then(
      ({ ttl }) => ttl >= 0,
      () => true,
    );
  }
}
