/**
 * The load of the last seconds, by client. All connections of an active client count in one tally, so a client with a
 * new connection for each call adds up. Once a period, the ledger keeps the counts of the larger clients and sums up
 * the rest. No number of small clients displaces a large one, and idle ones cost nothing.
 */
import { Tally, tallyOfOthers } from "./tally.ts";

export const PERIOD_MS = 1000;
/** The number of complete periods that are kept. */
export const PERIODS = 5;
/** If a period has more clients, it keeps only those that took more than one part in so many of its load. */
export const CLIENTS_PER_PERIOD_MAX = 1000;
/** With so many active clients, the counts are collected before the period ends. */
export const ACTIVE_MAX = 16_384;

export interface Period {
  readonly startMs: number;
  readonly clients: Map<string, Tally>;
  readonly others: Tally;
}

export class Ledger {
  /** The oldest first. The last one is still running. */
  readonly #periods: Period[] = [];
  /** The tallies that count now, or did before the last collection, by key. */
  #active = new Map<string, Tally>();

  constructor(nowMs: number) {
    this.#periods.push(newPeriod(nowMs));
  }

  /** Returns the tally in which to count for the client of an inactive one. That may be the same tally. */
  activate(tally: Tally): Tally {
    const known = this.#active.get(tally.key);
    if (known !== undefined) return known;
    if (this.#active.size >= ACTIVE_MAX) {
      this.#collect();
      for (const each of this.#active.values()) each.isActive = false;
      this.#active = new Map();
    }
    this.#active.set(tally.key, tally);
    tally.isActive = true;
    return tally;
  }

  beginPeriod(nowMs: number): void {
    this.#collect();
    this.#periods.push(newPeriod(nowMs));
    if (this.#periods.length > PERIODS + 1) this.#periods.shift();
  }

  periods(): readonly Period[] {
    this.#collect();
    return this.#periods;
  }

  #collect(): void {
    const { clients, others } = this.#periods.at(-1)!;
    const hasKept = clients.size > 0;
    let totalMs = others.busyMs;
    let count = clients.size;
    for (const kept of clients.values()) totalMs += kept.busyMs;
    for (const tally of this.#active.values()) {
      totalMs += tally.busyMs;
      if (tally.busyMs > 0 && !(hasKept && clients.has(tally.key))) count++;
    }
    const smallMs = count > CLIENTS_PER_PERIOD_MAX ? totalMs / CLIENTS_PER_PERIOD_MAX : 0;
    for (const tally of this.#active.values()) {
      if (tally.busyMs === 0) {
        tally.isActive = false;
        this.#active.delete(tally.key);
        continue;
      }
      let sum = hasKept ? clients.get(tally.key) : undefined;
      if (sum === undefined && tally.busyMs > smallMs)
        clients.set(tally.key, (sum = new Tally(tally.identity, tally.key)));
      (sum ?? others).add(tally);
      tally.clear();
    }
    for (const kept of clients.values()) {
      if (kept.busyMs > smallMs) continue;
      others.add(kept);
      clients.delete(kept.key);
    }
  }
}

function newPeriod(startMs: number): Period {
  return { startMs, clients: new Map(), others: tallyOfOthers() };
}
