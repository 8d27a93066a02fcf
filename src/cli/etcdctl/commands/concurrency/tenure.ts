/**
 * The time during which a lock or a leadership is held. It is lost when its key is deleted, and counts as lost when its
 * lease has not been renewed for a whole TTL: from then on somebody else may hold it.
 */
import { settlement } from "../../../../base/settlement.ts";
import { rawBytes } from "../../../../base/text/raw-text.ts";
import { sleep } from "../../../../io/clock.ts";
import { EventType } from "../../../../proto/generated/kv.ts";
import { KVService, LeaseService } from "../../../../proto/generated/rpc.ts";
import { ClientError } from "../../connection/client-error.ts";
import type { Connection } from "../../connection/connection.ts";
import { WatchStream } from "../../connection/watch-stream.ts";
import { type Contender, type LeaseSession, watchUntil } from "./concurrency.ts";

const RETRY_MS = 500;
const EXPLAIN_MS = 1000;

export class Tenure {
  readonly lost: Promise<"expired" | "deleted">;
  readonly #connection: Connection;
  readonly #lease: bigint;
  readonly #end: () => void;
  #isOver: boolean;

  /** The contender has its turn. */
  constructor(connection: Connection, contender: Contender, { lease, expired }: LeaseSession) {
    const { promise: ended, resolve } = settlement<void>();
    this.#connection = connection;
    this.#lease = lease;
    this.#end = resolve;
    this.#isOver = false;
    this.lost = Promise.race([expired.then(() => "expired" as const), this.#keyDeleted(contender, ended)]);
  }

  /** Resolves to undefined when `done` does, or to the reason if it is lost before. */
  async holdUntil(done: Promise<unknown>): Promise<string | undefined> {
    const loss = await Promise.race([this.lost, done.then(() => undefined)]);
    this.#isOver = true;
    this.#end();
    if (loss === undefined) return undefined;
    return loss === "deleted" && (await this.#hasLease()) ? "its key was deleted" : "session expired";
  }

  /** A watch ends when its revision is compacted, so each begins with a read. */
  async #keyDeleted({ key: text, createRevision }: Contender, ended: Promise<void>): Promise<"deleted"> {
    const key = rawBytes(text);
    const watches = new WatchStream(this.#connection);
    void ended.then(() => watches.close());
    while (!this.#isOver) {
      try {
        const { header, kvs } = await this.#connection.call(KVService.range, { key }, undefined);
        if (kvs[0]?.createRevision !== createRevision) return "deleted";
        const request = { key, startRevision: (header?.revision ?? 0) + 1 };
        await watchUntil(watches, request, ended, ({ events }) => events.some(({ type }) => type === EventType.DELETE));
        return "deleted";
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (!this.#isOver) await sleep(this.#connection.clock, RETRY_MS);
      }
    }
    return new Promise<never>(() => undefined);
  }

  #hasLease(): Promise<boolean> {
    const deadline = this.#connection.clock.now() + EXPLAIN_MS;
    return this.#connection.call(LeaseService.leaseTimeToLive, { id: this.#lease }, deadline).then(
      ({ ttl }) => ttl >= 0,
      () => true,
    );
  }
}
