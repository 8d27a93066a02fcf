/**
 * Holds the pages that transactions have replaced, until no reader or meta page needs them.
 *
 * A page that transaction B wrote and transaction N replaced belongs to transactions B to N-1. It is needed while a
 * meta page points to a transaction below N, or a reader has pinned one of B to N-1. So a reader retains only the pages
 * that it can see, and a stalled backup costs at most one extra copy of the database.
 *
 *   transaction   4   5   6   7   8          a reader has pinned 5
 *   page a        B-------N                  kept for the reader
 *   page b                B-------N          free once no meta page points to 7
 *
 * DIVERGES: during a stalled backup, etcd's file grows by everything that is written, up to the quota
 * (docs/reference/compat/failures.md).
 */
import { assert } from "../../../../base/assert.ts";

/**
 * The highest transaction ID that `#writers` can store. Later ones are clamped to it, which is safe: their pages are
 * just kept for more readers than necessary.
 */
const WRITER_MAX = 2 ** 32 - 1;

/** Some or all of the pages that transaction `txid` replaced. */
interface Replaced {
  readonly txid: number;
  /** Pairs of first page and page count. */
  readonly runs: number[];
}

/** A transaction that readers have pinned. */
interface Pinned {
  readonly txid: number;
  readers: number;
  /** Replaced pages that only readers still need, and for which this is the oldest such reader's transaction. */
  readonly kept: Replaced[];
}

export class PendingPages {
  /** For each page, the ID of the transaction that wrote it, or 0 if the page existed when the file was opened. */
  #writers: Uint32Array = new Uint32Array(0);
  /** Replaced pages that are not in any reader's `kept` list. {@link release} examines these. */
  #replaced: Replaced[] = [];
  /** The pinned transactions, oldest first. */
  readonly #pinned: Pinned[] = [];
  #count = 0;

  /** The number of pending pages, whether a reader or a meta page needs them. */
  get count(): number {
    return this.#count;
  }

  /** Records that transaction `txid` writes these pages. */
  written(txid: number, first: number, count: number): void {
    if (first + count > this.#writers.length) {
      const writers = new Uint32Array(2 * (first + count));
      writers.set(this.#writers);
      this.#writers = writers;
    }
    this.#writers.fill(Math.min(txid, WRITER_MAX), first, first + count);
  }

  /** Records the pages that a transaction replaced. Call once its meta page is durable. Takes ownership of `runs`. */
  add(txid: number, runs: number[]): void {
    if (runs.length > 0) this.#replaced.push({ txid, runs });
    for (let i = 1; i < runs.length; i += 2) this.#count += runs[i]!;
  }

  /** Yields the first page and the page count of each pending range. */
  *runs(): Generator<readonly [number, number], void, void> {
    for (const { runs } of [...this.#replaced, ...this.#pinned.flatMap(({ kept }) => kept)])
      for (let i = 0; i < runs.length; i += 2) yield [runs[i]!, runs[i + 1]!];
  }

  /** Registers a reader. `txid` must be the newest transaction. */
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

  /** The number of pages that no reader needs, and that are pending only because of the older meta page. */
  get spareCount(): number {
    let spare = 0;
    for (const replaced of this.#replaced)
      this.#divide(replaced, (_first, count, holder) => {
        if (holder === undefined) spare += count;
      });
    return spare;
  }

  /**
   * Calls `free` for each range of pages that no reader and no meta page needs. `oldestTxid` is the oldest transaction
   * that a meta page points to.
   */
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

  /** Splits the page ranges by the oldest pinned transaction that needs them (`holder`), and visits each part. */
  #divide({ txid, runs }: Replaced, visit: (first: number, count: number, holder: Pinned | undefined) => void): void {
    const earlier = this.#pinned.filter((pinned) => pinned.txid < txid);
    const holderOf = (id: number): Pinned | undefined => {
      const writer = this.#writers[id] ?? 0;
      return earlier.find((pinned) => pinned.txid >= writer);
    };
    for (let i = 0; i < runs.length; i += 2) {
      const end = runs[i]! + runs[i + 1]!;
      for (let first = runs[i]!; first < end;) {
        const holder = holderOf(first);
        let next = earlier.length === 0 ? end : first + 1;
        while (next < end && holderOf(next) === holder) next++;
        visit(first, next - first, holder);
        first = next;
      }
    }
  }
}
