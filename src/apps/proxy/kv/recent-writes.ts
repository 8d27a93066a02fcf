/**
 * Remembers recent writes through this proxy, with their revisions. A member that has not yet applied a write returns
 * the old value. Such a response must not be cached, because the write's invalidation has already happened.
 *
 * Writes are forgotten after one to two periods of {@link PERIOD_MS}. Otherwise, after the cluster is restored to an
 * earlier revision, every response would look stale.
 */
import type { Clock } from "../../../base/io/clock.ts";

/** A write to the keys in [start, end), which are latin1 strings. */
interface Write {
  readonly start: string;
  readonly end: string;
  readonly revision: number;
}

/** At least this many writes per period are remembered individually. */
const WRITES_MIN = 1000;
/**
 * A write whose start and end keys together exceed this size is not remembered individually. Clients control key
 * lengths, and 2000 keys of a megabyte would fill the heap.
 */
const KEY_BYTES_MAX = 8192;
/** The length of one period. It is far longer than the lag of any member that is connected to its peers. */
const PERIOD_MS = 30_000;

export class RecentWrites {
  readonly #clock: Clock;
  /** The number of the current period: the monotonic time divided by {@link PERIOD_MS}. */
  #period = 0;
  #current = new WritesOfPeriod();
  #previous = new WritesOfPeriod();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  note(start: string, end: string, revision: number): void {
    this.#age();
    this.#current.note(start, end, revision);
  }

  /** True if a read of the range at this revision may have missed a recent write. */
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
  /** The writes, in ascending order of revision. */
  readonly #writes: Write[] = [];
  /** The highest revision of a write that is not in the list. All reads older than this count as stale. */
  #forgottenRevision = 0;

  note(start: string, end: string, revision: number): void {
    if (start.length + end.length > KEY_BYTES_MAX) {
      this.#forget(revision);
      return;
    }
    const writes = this.#writes;
    // Insert in order, because responses can arrive out of order.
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
