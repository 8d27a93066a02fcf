/**
 * Pages that transactions have replaced, until nobody needs them.
 *
 * A page that transaction B wrote and transaction N replaced belongs to the transactions B to N-1. It is needed while a
 * meta page names one below N, or a reader has one of those pinned. So a reader keeps what it sees and nothing else,
 * and a backup that stands still costs one more copy of the database at most.
 *
 *   transaction   4   5   6   7   8          a reader has 5
 *   page a        B-------N                  kept for the reader
 *   page b                B-------N          free once no meta page names 7
 *
 * DIVERGES: under such a backup etcd's file grows by all that is written, up to the quota
 * (docs/reference/compat/failures.md).
 */
import { assert } from "../../../base/assert.ts";

/** Later transactions count as this one, which keeps their pages for more readers than need them. */
const WRITER_MAX = 2 ** 32 - 1;

/** What a transaction has replaced, or a part of that. */
interface Replaced {
  readonly txid: number;
  /** Pairs of first page and page count. */
  readonly runs: number[];
}

/** A transaction that is pinned. */
interface Pinned {
  readonly txid: number;
  readers: number;
  /** What waits for nothing but readers, of which these are the oldest. */
  readonly kept: Replaced[];
}

export class PendingPages {
  /** For each page the transaction that wrote it; 0 for one that was there when the file was opened. */
  #writers: Uint32Array;
  /** What {@link release} has to look at. */
  #replaced: Replaced[];
  /** Oldest first. */
  readonly #pinned: Pinned[];
  #count: number;

  constructor() {
    this.#writers = new Uint32Array(0);
    this.#replaced = [];
    this.#pinned = [];
    this.#count = 0;
  }

  /** All pending pages, whoever needs them. */
  get count(): number {
    return this.#count;
  }

  /** That transaction writes these pages. */
  written(txid: number, first: number, count: number): void {
    if (first + count > this.#writers.length) {
      const writers = new Uint32Array(2 * (first + count));
      writers.set(this.#writers);
      this.#writers = writers;
    }
    this.#writers.fill(Math.min(txid, WRITER_MAX), first, first + count);
  }

  /** Notes what a transaction replaced, when its meta page is durable. Keeps `runs`. */
  add(txid: number, runs: number[]): void {
    if (runs.length > 0) this.#replaced.push({ txid, runs });
    for (let i = 1; i < runs.length; i += 2) this.#count += runs[i]!;
  }

  /** First page and count of each run; for the checker. */
  *runs(): Generator<readonly [number, number], void, void> {
    for (const { runs } of [...this.#replaced, ...this.#pinned.flatMap(({ kept }) => kept)])
      for (let i = 0; i < runs.length; i += 2) yield [runs[i]!, runs[i + 1]!];
  }

  /** Of the newest transaction. */
  addReader(txid: number): void {
    const newest = this.#pinned.at(-1);
    assert(newest === undefined || newest.txid <= txid, "a new reader has the newest transaction");
    if (newest?.txid === txid) newest.readers++;
    else this.#pinned.push({ txid, readers: 1, kept: [] });
  }

  removeReader(txid: number): void {
    const at = this.#pinned.findIndex((pinned) => pinned.txid === txid);
    assert(at >= 0, "a reader is released once");
    const pinned = this.#pinned[at]!;
    if (--pinned.readers > 0) return;
    this.#pinned.splice(at, 1);
    if (pinned.kept.length > 0) this.#replaced = this.#replaced.concat(pinned.kept);
  }

  get readerCount(): number {
    return this.#pinned.reduce((count, { readers }) => count + readers, 0);
  }

  /** Pages that no reader needs: pending only for the sake of an older meta page. */
  get spareCount(): number {
    let spare = 0;
    for (const replaced of this.#replaced)
      this.#divide(replaced, (_first, count, holder) => {
        if (holder === undefined) spare += count;
      });
    return spare;
  }

  /** Calls `free` for each run that neither the oldest transaction of a meta page nor a reader needs. */
  release(oldestTxid: number, free: (first: number, count: number) => void): void {
    const due = this.#replaced.filter(({ txid }) => txid <= oldestTxid);
    this.#replaced = this.#replaced.filter(({ txid }) => txid > oldestTxid);
    for (const replaced of due)
      this.#divide(replaced, (first, count, holder) => {
        if (holder === undefined) {
          this.#count -= count;
          return free(first, count);
        }
        if (holder.kept.at(-1)?.txid !== replaced.txid) holder.kept.push({ txid: replaced.txid, runs: [] });
        holder.kept.at(-1)!.runs.push(first, count);
      });
  }

  /** Cuts the runs where the oldest reader that needs their pages changes. */
  #divide({ txid, runs }: Replaced, visit: (first: number, count: number, holder: Pinned | undefined) => void): void {
    const earlier = this.#pinned.filter((pinned) => pinned.txid < txid);
    const holderOf = (id: number): Pinned | undefined => {
      const writer = this.#writers[id] ?? 0;
      return earlier.find((pinned) => pinned.txid >= writer);
    };
    for (let i = 0; i < runs.length; i += 2) {
      const end = runs[i]! + runs[i + 1]!;
      for (let first = runs[i]!; first < end; ) {
        const holder = holderOf(first);
        let next = earlier.length === 0 ? end : first + 1;
        while (next < end && holderOf(next) === holder) next++;
        visit(first, next - first, holder);
        first = next;
      }
    }
  }
}
