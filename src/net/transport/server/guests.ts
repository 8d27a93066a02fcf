/**
 * Connections that arrive when clients have used up the memory (ADR 0053). They share a reserve and may make calls, so
 * that probes and operators get through. One that asks for a stream, a watch or a lock is ended.
 */
import type { Clock } from "../../../io/clock.ts";

/** Of the bound for lasting bytes, which `client-memory.ts` keeps free. Half of it is not for gRPC, but for probes. */
const RESERVE_SHARE = 1 / 32;
const RESERVE_BYTES_MIN = 1 << 20;
/** After this time, a guest gives way to a newcomer. */
const STAY_MS = 2000;
/** A gRPC client whose connection has ended dials again within this time. */
const REDIAL_MS = 250;

export interface Guest {
  readonly host: string;
  readonly bytes: number;
  readonly sinceMs: number;
  isLeaving: boolean;
  /** Ends the connection. With HTTP/2, its open calls finish. */
  end(): void;
}

export class Guests {
  readonly #clock: Clock;
  readonly #bound: { readonly lastingBytesMax: number };
  /** The oldest is first. */
  readonly #guests: Set<Guest>;
  /** Of gRPC clients that were sent away, and have not dialed again. */
  #redials: { readonly host: string; readonly untilMs: number }[];
  #bytes: number;

  constructor(clock: Clock, bound: { readonly lastingBytesMax: number }) {
    this.#clock = clock;
    this.#bound = bound;
    this.#guests = new Set();
    this.#redials = [];
    this.#bytes = 0;
  }

  get #reserveBytes(): number {
    return Math.max(RESERVE_SHARE * this.#bound.lastingBytesMax, RESERVE_BYTES_MIN);
  }

  /** Undefined if the reserve is full. */
  enter(host: string, bytes: number, end: () => void): Guest | undefined {
    if (this.#bytes + bytes > this.#reserveBytes && !this.#displaceOldest()) return undefined;
    const guest: Guest = { host, bytes, sinceMs: this.#clock.now(), isLeaving: false, end };
    this.#guests.add(guest);
    this.#bytes += bytes;
    return guest;
  }

  /**
   * Whether a guest that turns out to speak gRPC may go on. A gRPC client backs off only when a dial fails, so the one
   * that follows {@link sendAway} must fail. Otherwise waiting clients would keep the server busy with handshakes.
   */
  takesGrpc({ host }: Guest): boolean {
    this.#forgetOldRedials();
    const redial = this.#redials.findIndex((each) => each.host === host);
    if (redial < 0) return this.#bytes <= this.#reserveBytes / 2 || this.#displaceOldest();
    this.#redials.splice(redial, 1);
    return false;
  }

  sendAway(guest: Guest): void {
    if (guest.isLeaving) return;
    guest.isLeaving = true;
    this.#forgetOldRedials();
    this.#redials.push({ host: guest.host, untilMs: this.#clock.now() + REDIAL_MS });
    guest.end();
  }

  /** Its connection has closed, or has been admitted. False if it was no guest any more. */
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
      if (this.#clock.now() - guest.sinceMs < STAY_MS) return false;
      this.sendAway(guest);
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
