/**
 * A *guest* is a connection that arrives after clients have used up the memory budget (ADR 0053). Guests share a small
 * reserve and may make unary calls, so that health probes and operators get through. A guest that asks for a stream, a
 * watch or a lock is disconnected.
 */
import type { Clock } from "../../base/io/clock.ts";

/**
 * The size of the guests' reserve, as a fraction of the memory limit for connections, streams and watches.
 * It comes on top of that limit. gRPC guests may use only half of the reserve, which leaves the rest for HTTP probes.
 */
const RESERVE_SHARE = 1 / 32;
const RESERVE_BYTES_MIN = 1 << 20;
/** A guest older than this may be disconnected to make space for a new one. */
const STAY_MIN_MS = 2000;
/** A gRPC client reconnects within this time after its connection was closed. */
const REDIAL_MS = 250;

export interface Guest {
  readonly host: string;
  readonly bytes: number;
  readonly sinceMs: number;
  isLeaving: boolean;
  /** Closes the connection. On HTTP/2, open calls finish first. */
  end(): void;
}

export class Guests {
  readonly #clock: Clock;
  readonly #bound: { readonly lastingBytesMax: number };
  /** The current guests, oldest first. */
  readonly #guests = new Set<Guest>();
  /** The reconnects expected from gRPC clients that were just disconnected. */
  #redials: { readonly host: string; readonly untilMs: number }[] = [];
  #bytes = 0;

  constructor(clock: Clock, bound: { readonly lastingBytesMax: number }) {
    this.#clock = clock;
    this.#bound = bound;
  }

  get #reserveBytes(): number {
    return Math.max(RESERVE_SHARE * this.#bound.lastingBytesMax, RESERVE_BYTES_MIN);
  }

  /** Registers a new guest. Returns undefined if the reserve is full. */
  enter(host: string, bytes: number, end: () => void): Guest | undefined {
    if (this.#bytes + bytes > this.#reserveBytes && !this.#displaceOldest()) return undefined;
    const guest: Guest = { host, bytes, sinceMs: this.#clock.now(), isLeaving: false, end };
    this.#guests.add(guest);
    this.#bytes += bytes;
    return guest;
  }

  /**
   * Whether a guest that turns out to speak gRPC may stay. A disconnected gRPC client reconnects immediately, and backs
   * off only when a dial fails. So its first reconnect after {@link disconnect} must fail. Otherwise waiting clients
   * would keep the server busy with handshakes.
   */
  takesGrpc({ host }: Guest): boolean {
    this.#forgetOldRedials();
    const redial = this.#redials.findIndex((each) => each.host === host);
    if (redial < 0) return this.#bytes <= this.#reserveBytes / 2 || this.#displaceOldest();
    this.#redials.splice(redial, 1);
    return false;
  }

  disconnect(guest: Guest): void {
    if (guest.isLeaving) return;
    guest.isLeaving = true;
    this.#forgetOldRedials();
    this.#redials.push({ host: guest.host, untilMs: this.#clock.now() + REDIAL_MS });
    guest.end();
  }

  /**
   * Removes a guest whose connection has closed or was admitted as a regular one. Returns false if it was already
   * removed.
   */
  remove(guest: Guest): boolean {
    if (!this.#guests.delete(guest)) return false;
    this.#bytes -= guest.bytes;
    return true;
  }

  #forgetOldRedials(): void {
    const nowMs = this.#clock.now();
    this.#redials = this.#redials.filter(({ untilMs }) => untilMs > nowMs);
  }

  #displaceOldest(): boolean {
    for (const guest of this.#guests) {
      if (guest.isLeaving) continue;
      if (this.#clock.now() - guest.sinceMs < STAY_MIN_MS) return false;
      this.disconnect(guest);
      return true;
    }
    return false;
  }
}

/** Whether the first bytes of a connection are HTTP/2's preface, or a TLS hello that offers HTTP/2 without HTTP/1.1. */
export function looksLikeGrpc(first: Uint8Array): boolean {
  const bytes = Buffer.from(first.buffer, first.byteOffset, first.length);
  return bytes.includes("PRI * HTTP/2") || (bytes.includes("\x02h2") && !bytes.includes("\x08http/1.1"));
}
