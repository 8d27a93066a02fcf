/**
 * Serves `GET /raft/database`: the whole database and its SHA-256, for a member that is repairing its own database.
 * etcd has no such endpoint. Each transfer keeps a read transaction open. A receiver may have only one transfer, so
 * there are never more such transactions than members.
 */
import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import type { DatabaseCopy, PeerServer } from "./peer-server.ts";
import { DATABASE_BYTES_HEADER } from "./snapshot-body.ts";
import { StallWatch } from "./stall-watch.ts";

export const DATABASE_PATH = "/raft/database";
/**
 * Every response to a caller that may use `/raft/database` has `DATABASE_BYTES_HEADER`. It holds the database size
 * without the checksum, or this value.
 */
export const DATABASE_REFUSED = "refused";
/**
 * The stall timeout of a transfer. It is long because the receiver's disk may be slow, and the sender walks its whole
 * B+ tree before sending the checksum.
 */
export const DATABASE_STALL_MS = 60_000;

interface CopyParts {
  readonly server: Pick<PeerServer, "openDatabase">;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class DatabaseCopies {
  readonly #parts: CopyParts;
  /** The transfers in progress, by the receiver's member ID. */
  readonly #transfers = new Map<bigint, HttpExchange>();

  constructor(parts: CopyParts) {
    this.#parts = parts;
  }

  stop(): void {
    for (const exchange of this.#transfers.values()) exchange.abort();
  }

  /** Aborts the transfer to member `id`, if there is one. */
  abort(id: bigint): void {
    this.#transfers.get(id)?.abort();
  }

  /**
   * Sends the database to member `to`, which the caller must have validated. An earlier transfer to that member is
   * considered abandoned, and is aborted.
   */
  async send(to: bigint, exchange: HttpExchange, headers: Readonly<Record<string, string>>): Promise<void> {
    const { server, logger } = this.#parts;
    const fields = { "remote-peer-id": idHex(to) };
    this.abort(to);
    this.#transfers.set(to, exchange);
    let copy: DatabaseCopy | undefined;
    try {
      copy = await server.openDatabase();
      logger.info("sending the database to a member that repairs its own", { ...fields, bytes: copy.sizeBytes });
      exchange.start(200, {
        ...headers,
        "content-type": "application/octet-stream",
        "cache-control": "no-store",
        [DATABASE_BYTES_HEADER]: String(copy.sizeBytes),
      });
      for await (const chunk of copy.chunks) await this.#write(exchange, chunk);
      exchange.end();
    } catch (error) {
      logger.warn("failed to send the database to a member", { ...fields, error: reasonOf(error) });
      if (copy === undefined) httpError(exchange, 503, reasonOf(error), headers);
      else exchange.abort();
    } finally {
      copy?.close();
      if (this.#transfers.get(to) === exchange) this.#transfers.delete(to);
    }
  }

  async #write(exchange: HttpExchange, chunk: Uint8Array): Promise<void> {
    const watch = new StallWatch(this.#parts.clock, DATABASE_STALL_MS, () => exchange.abort());
    await exchange.write(chunk).finally(() => watch.stop());
  }
}
