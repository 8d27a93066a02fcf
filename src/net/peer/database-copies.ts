/**
 * `GET /raft/database`: the whole database and its SHA-256, for a member that repairs its own. etcd has no such path.
 * Each member has one transfer at most, so no more transactions are pinned than the cluster has members.
 */
import { idHex } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Clock } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import { httpError } from "../transport/http/http-answer.ts";
import type { HttpExchange } from "../transport/http/http-exchange.ts";
import type { DatabaseCopy, PeerServer } from "./peer-server.ts";
import { StallWatch } from "./stall-watch.ts";

export const DATABASE_PATH = "/raft/database";
/** In every response to that path: the size without the checksum, or `DATABASE_REFUSED`. */
export const DATABASE_BYTES_HEADER = "x-etcd-ts-database-bytes";
export const DATABASE_REFUSED = "refused";
/** The receiver's disk may be slow, and the sender walks its whole tree before the checksum. */
export const DATABASE_STALL_MS = 60_000;

interface CopyParts {
  readonly server: Pick<PeerServer, "openDatabase">;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class DatabaseCopies {
  readonly #parts: CopyParts;
  /** By receiver. */
  readonly #transfers: Map<bigint, HttpExchange>;

  constructor(parts: CopyParts) {
    this.#parts = parts;
    this.#transfers = new Map();
  }

  stop(): void {
    for (const exchange of this.#transfers.values()) exchange.abort();
  }

  /** Ends the transfer to this member, if there is one. */
  abort(id: bigint): void {
    this.#transfers.get(id)?.abort();
  }

  /** The caller has admitted member `to`. An earlier transfer to it is one that it has given up. */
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
