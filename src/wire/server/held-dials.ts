/**
 * Keeps Go clients that were sent away from using this member again (ADR 0069). grpc-go redials at once after a GOAWAY,
 * but picks the new connection only when the server's SETTINGS have arrived. Those are held back here.
 *
 * A new connection shows nothing but its host and its SETTINGS. So each GOAWAY issues one ticket for one connection
 * from that host. If more connections come than there are tickets, one that is held may be a stranger's, and all of
 * them are served.
 */
import type { Socket } from "node:net";
import { concatBytes } from "../../base/bytes.ts";
import type { Clock } from "../../base/io/clock.ts";
import { CONNECTION_PREFACE, FRAME_HEADER_BYTES, FrameType } from "../http2/format/frame.ts";
import { applySettings, defaultSettings } from "../http2/format/settings.ts";

/** Enough for a TLS handshake at a starved member. */
const TICKET_MS = 3000;
/** Less than the 20 s after which grpc-go gives up a dial. The client is then served, and tested again. */
const HOLD_MS_MAX = 18_000;
/**
 * A held client may lose its other endpoints. It renews a lease after a third of the TTL, so a hold of another third
 * leaves it the last third to renew the lease here.
 */
const HOLD_TTL_SHARE = 1 / 3;
/** The preface, SETTINGS, a WINDOW_UPDATE and keepalive PINGs. A client that sends more is not waiting. */
const WAITING_BYTES_MAX = 256;

/** Judges the bytes of a new connection: does it look like grpc-go, waiting for the server's SETTINGS? */
function waitsLikeGo(bytes: Uint8Array): boolean | undefined {
  if (bytes.length > WAITING_BYTES_MAX) return false;
  const settings = defaultSettings();
  let waits: boolean | undefined;
  for (let at = CONNECTION_PREFACE.length; at + FRAME_HEADER_BYTES <= bytes.length;) {
    const start = at + FRAME_HEADER_BYTES;
    const end = start + ((bytes[at]! << 16) | (bytes[at + 1]! << 8) | bytes[at + 2]!);
    const type = bytes[at + 3];
    if (type !== FrameType.Settings && type !== FrameType.WindowUpdate && type !== FrameType.Ping) return false;
    if (end > bytes.length) break;
    if (type === FrameType.Settings) {
      if ((end - start) % 6 !== 0) return false;
      applySettings(settings, bytes, start, end);
      waits = settings.enablePush;
    }
    at = end;
  }
  return waits;
}

interface Tickets {
  left: number;
  untilMs: number;
  /** Each function serves a connection that took one of these tickets. */
  readonly taken: (() => void)[];
}

export class HeldDials {
  readonly #clock: Clock;
  readonly #shortestTtlSeconds: () => number;
  readonly #tickets = new Map<string, Tickets>();
  /** Each function serves one held connection. */
  readonly #held = new Set<() => void>();

  constructor(clock: Clock, shortestTtlSeconds: () => number) {
    this.#clock = clock;
    this.#shortestTtlSeconds = shortestTtlSeconds;
  }

  /** Expects one redial from this host. */
  expect(host: string): void {
    const tickets = this.#ticketsOf(host) ?? { left: 0, untilMs: 0, taken: [] };
    tickets.left++;
    tickets.untilMs = this.#clock.now() + TICKET_MS;
    this.#tickets.set(host, tickets);
  }

  #ticketsOf(host: string): Tickets | undefined {
    const tickets = this.#tickets.get(host);
    if (tickets === undefined || this.#clock.now() < tickets.untilMs) return tickets;
    this.#tickets.delete(host);
    return undefined;
  }

  /** Takes a socket that has sent the HTTP/2 preface. Calls `serve` with all its bytes, at once or after the hold. */
  admit(socket: Socket, host: string, first: Uint8Array, serve: (bytes: Uint8Array) => void): void {
    const tickets = this.#ticketsOf(host);
    if (tickets === undefined) {
      serve(first);
      return;
    }
    let bytes = first;
    let hasTicket = false;
    const release = (): void => {
      if (!this.#held.delete(release)) return;
      timer.cancel();
      socket.off("data", onData).off("close", release);
      if (!socket.destroyed) serve(bytes);
    };
    const judge = (): void => {
      const waits = waitsLikeGo(bytes);
      if (waits === false) release();
      if (waits !== true || hasTicket) return;
      hasTicket = true;
      tickets.taken.push(release);
      if (--tickets.left >= 0) return;
      if (this.#tickets.get(host) === tickets) this.#tickets.delete(host);
      for (const each of tickets.taken.splice(0)) each();
    };
    const onData = (chunk: Uint8Array): void => {
      bytes = concatBytes([bytes, chunk]);
      judge();
    };
    const holdMs = Math.min(HOLD_MS_MAX, Math.floor(HOLD_TTL_SHARE * 1000 * this.#shortestTtlSeconds()));
    const timer = this.#clock.setTimer(holdMs, release);
    this.#held.add(release);
    socket.on("data", onData).on("close", release);
    judge();
  }

  /** Serves all held connections, and expects no more. */
  releaseAll(): void {
    this.#tickets.clear();
    for (const release of this.#held) release();
  }
}
