/**
 * Lets a member show that a request for `/raft/database` is its own, without a login, which would need a quorum
 * (ADR 0060). It sends a random ticket with the request, and meanwhile shows the ticket's digest at its own peer port.
 * The source fetches that digest from the URL in its member list. So the database goes only to the process that Raft
 * would send a snapshot to.
 *
 * The digest also covers the URL that the ticket was sent to. Its receiver cannot use it at another member.
 */
import { createHash, randomBytes } from "node:crypto";
import { utf8Text } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { DialError, type PeerDialer } from "./dialer.ts";

export const TICKET_HEADER = "x-etcd-ts-ticket";
/** Responds with the digests of the tickets in use, one on each line. */
export const TICKETS_PATH = "/members/tickets";
const TICKET_BYTES = 32;
const FETCH_TIMEOUT_MS = 3000;
const RESPONSE_BYTES_MAX = 4096;

export class DatabaseTickets {
  readonly #digests = new Set<string>();

  /** Calls `use` with a ticket for a request to `url`. The ticket is valid until `use` has finished. */
  async with<T>(url: string, use: (ticket: string) => Promise<T>): Promise<T> {
    const ticket = randomBytes(TICKET_BYTES).toString("hex");
    const digest = ticketDigest({ ticket, url });
    this.#digests.add(digest);
    return await use(ticket).finally(() => this.#digests.delete(digest));
  }

  serve(exchange: HttpExchange): void {
    const headers = { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" };
    exchange.respond(200, headers, [...this.#digests].join("\n"));
  }
}

export interface TicketCheck {
  readonly ticket: string;
  /** The peer URLs of the member that the caller claims to be, and of this member, both from the member list. */
  readonly callerUrls: readonly string[];
  readonly ownUrls: readonly string[];
}

interface Dialing {
  readonly dialer: PeerDialer;
  readonly clock: Clock;
}

/** Whether the process at one of the caller's URLs has issued the ticket for this member. */
export async function isTicketGenuine(parts: Dialing, { ticket, callerUrls, ownUrls }: TicketCheck): Promise<boolean> {
  const shown = (await Promise.all(callerUrls.map((url) => digestsAt(parts, url)))).flat();
  return ownUrls.some((url) => shown.includes(ticketDigest({ ticket, url })));
}

async function digestsAt({ dialer, clock }: Dialing, url: string): Promise<string[]> {
  const dialed = dialer.dial({ method: "GET", url: url + TICKETS_PATH, headers: {}, body: undefined });
  const timer = clock.setTimer(FETCH_TIMEOUT_MS, () => dialed.abort("request timed out"));
  try {
    return utf8Text(await (await dialed.response).body(RESPONSE_BYTES_MAX)).split("\n");
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    return [];
  } finally {
    timer.cancel();
  }
}

function ticketDigest({ ticket, url }: { readonly ticket: string; readonly url: string }): string {
  return createHash("sha256")
    .update(JSON.stringify([ticket, url]))
    .digest("hex");
}
