/** Requests another member's database. This is the client side of `database-copies.ts`. */

import { idHex, utf8Text } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Member } from "../../state/membership/member.ts";
import { DATABASE_PATH, DATABASE_STALL_MS } from "./database-copies.ts";
import { type DatabaseTickets, TICKET_HEADER } from "./database-tickets.ts";
import { DialError, type PeerDialer } from "./dialer.ts";
import { type LocalPeer, requestHeaders } from "./peer-headers.ts";
import { DATABASE_BYTES_HEADER } from "./snapshot-body.ts";
import { watchedChunks } from "./stall-watch.ts";

const REFUSAL_BYTES_MAX = 4096;

export interface DatabaseRequest {
  /** Closing the dialer aborts the transfer. */
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly local: LocalPeer;
  /** The tickets that this member's peer port shows. */
  readonly tickets: DatabaseTickets;
  readonly source: Pick<Member, "id" | "peerURLs">;
  /** The timeout for receiving the response headers. */
  readonly timeoutMs: number;
}

export interface ArrivingDatabase {
  /** The size of the database, without the checksum. */
  readonly sizeBytes: number;
  /** The database, followed by its SHA-256, which the caller must verify. */
  chunks(): AsyncIterable<Uint8Array>;
}

/**
 * Requests the database from the first peer URL that works. Resolves to undefined if the member, or a proxy in front of
 * it, does not offer the database to this caller. Rejects with DialError if the member refuses or is unreachable.
 */
export async function requestDatabase(request: DatabaseRequest): Promise<ArrivingDatabase | undefined> {
  let failure = new DialError("it has no peer URL");
  for (const url of request.source.peerURLs) {
    try {
      return await request.tickets.with(url, (ticket) => requestAt(url, { ...request, ticket }));
    } catch (error) {
      if (!(error instanceof DialError)) throw error;
      failure = error;
    }
  }
  throw failure;
}

async function requestAt(
  url: string,
  request: DatabaseRequest & { readonly ticket: string },
): Promise<ArrivingDatabase | undefined> {
  const { dialer, clock, local, source, ticket, timeoutMs } = request;
  const headers = { ...requestHeaders(local), "X-Raft-To": idHex(source.id), [TICKET_HEADER]: ticket };
  const dialed = dialer.dial({ method: "GET", url: url + DATABASE_PATH, headers, body: undefined });
  const timer = clock.setTimer(timeoutMs, () => dialed.abort("request timed out"));
  try {
    const response = await dialed.response;
    const size = response.header(DATABASE_BYTES_HEADER);
    const body = response.chunks?.();
    if (size === undefined || body === undefined) {
      dialed.abort("the request is unknown");
      return undefined;
    }
    if (response.status !== 200 || !/^[0-9]{1,15}$/.test(size))
      throw new DialError(`it refuses its database: ${utf8Text(await response.body(REFUSAL_BYTES_MAX)).trimEnd()}`);
    const onStall = (): void => dialed.abort("the transfer of the database has stalled");
    const chunks = watchedChunks(body, { clock, limitMs: DATABASE_STALL_MS, onStall });
    return { sizeBytes: Number(size), chunks: () => chunks };
  } finally {
    timer.cancel();
  }
}
