/**
 * The last writes through this proxy and their revisions. A member that has yet to hear of a write gives what was there
 * before; such an answer must not be kept, since nothing would drop it before the next write.
 *
 * Writes are known for one or two periods and no longer: after a restore of the cluster to an earlier revision, all
 * answers seem to lack them.
 */
import type { Clock } from "../../io/clock.ts";

/** A key, or the keys in [start, end), as latin1. */
interface Write {
  readonly start: string;
  readonly end: string;
  readonly revision: number;
}

/** As many at least are known one by one. */
const WRITES_MIN = 1000;
/** Of both ends together. Clients choose the lengths, and 2000 keys of a megabyte would fill the heap. */
const KEY_BYTES_MAX = 8192;
/** Far more than a member lags that is in touch with the others. */
const PERIOD_MS = 30_000;

export class RecentWrites {
  readonly #clock: Clock;
  /** Counted from the clock's zero. */
  #period: number;
  #current: WritesOfPeriod;
  #previous: WritesOfPeriod;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#period = 0;
    this.#current = new WritesOfPeriod();
    this.#previous = new WritesOfPeriod();
  }

  note(start: string, end: string, revision: number): void {
    this.#age();
    this.#current.note(start, end, revision);
  }

  /** Whether the store may have lacked a write to the range when it was at this revision. */
  isBehind(start: string, end: string, revision: number): boolean {
    this.#age();
    return this.#current.isBehind(start, end, revision) || this.#previous.isBehind(start, end, revision);
  }

  #age(): void {
    const period = Math.floor(this.#clock.now() / PERIOD_MS);
    if (period === this.#period) return;
    this.#previous = period === this.#period + 1 ? this.#current : new WritesOfPeriod();
    this.#current = new WritesOfPeriod();
    this.#period = period;
  }
}

class WritesOfPeriod {
  /** Their revisions ascend. */
  readonly #writes: Write[];
  /** Of the newest one that is not among them any more. */
  #forgottenRevision: number;

  constructor() {
    this.#writes = [];
    this.#forgottenRevision = 0;
  }

  note(start: string, end: string, revision: number): void {
    if (start.length + end.length > KEY_BYTES_MAX) {
      this.#forget(revision);
      return;
    }
    const writes = this.#writes;
    // Answers may come in another order.
    let at = writes.length;
    while (at > 0 && writes[at - 1]!.revision > revision) at--;
    writes.splice(at, 0, { start, end, revision });
    if (writes.length > 2 * WRITES_MIN) this.#forget(writes.splice(0, WRITES_MIN).at(-1)!.revision);
  }

  #forget(revision: number): void {
    this.#forgottenRevision = Math.max(this.#forgottenRevision, revision);
  }

  isBehind(start: string, end: string, revision: number): boolean {
    if (revision < this.#forgottenRevision) return true;
    for (let at = this.#writes.length - 1; at >= 0; at--) {
      const write = this.#writes[at]!;
      if (write.revision <= revision) return false;
      if (write.start < end && start < write.end) return true;
    }
    return false;
  }
}
