/**
 * What a store counts of its operations, as plain numbers (etcd server/storage/mvcc/metrics_txn.go). Read at scrape
 * time.
 */
export class StoreCounts {
  puts: number;
  /** Key and value bytes of all puts. */
  putBytes: number;
  /** Deletions asked for; each may take many keys or none. */
  deletes: number;
  /** Also for conditions of transactions and for what a write replaces. */
  ranges: number;
  /** Reading or writing parts of transactions, and writes, that took more than one operation. */
  txns: number;
  #operationsBefore: number;

  constructor() {
    this.puts = 0;
    this.putBytes = 0;
    this.deletes = 0;
    this.ranges = 0;
    this.txns = 0;
    this.#operationsBefore = 0;
  }

  /** `counted`: its operations that are in the counts already. */
  begin(counted = 0): void {
    this.#operationsBefore = this.puts + this.deletes + this.ranges - counted;
  }

  /** Operations of the present transaction that were counted apart. */
  add(other: StoreCounts): void {
    this.puts += other.puts;
    this.putBytes += other.putBytes;
    this.deletes += other.deletes;
    this.ranges += other.ranges;
  }

  end(): void {
    if (this.puts + this.deletes + this.ranges - this.#operationsBefore > 1) this.txns++;
  }
}
