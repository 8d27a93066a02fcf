/**
 * When raft hears that a snapshot has failed. It sends the next one right after that.
 *
 * DIVERGES: etcd tells it at once. A follower without room for the database would be sent it ten times a second, and
 * its disk would always be full.
 */

const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 8000;

export class SnapshotRetries {
  /** For each follower whose last snapshot failed: the pause after its next failure. */
  readonly #pausesMs: Map<bigint, number>;
  /** The clock time at which raft is to be told. */
  readonly #dueMs: Map<bigint, number>;

  constructor() {
    this.#pausesMs = new Map();
    this.#dueMs = new Map();
  }

  /** Raft sends another one, in a later term say: it no longer waits to hear of the last. */
  began(to: bigint): void {
    this.#dueMs.delete(to);
  }

  delivered(to: bigint): void {
    this.#pausesMs.delete(to);
  }

  /** The first failure is due at once; pauses double from then on. */
  failed(to: bigint, nowMs: number): void {
    const pauseMs = this.#pausesMs.get(to) ?? 0;
    this.#dueMs.set(to, nowMs + pauseMs);
    this.#pausesMs.set(to, Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, 2 * pauseMs)));
  }

  /** The followers of whose failures raft is to hear now. */
  takeDue(nowMs: number): bigint[] {
    const due: bigint[] = [];
    for (const [to, dueMs] of this.#dueMs) if (dueMs <= nowMs && this.#dueMs.delete(to)) due.push(to);
    return due;
  }
}
