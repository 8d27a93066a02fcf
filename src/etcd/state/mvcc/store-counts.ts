/**
 * The store's operation counters, as plain numbers that are read when metrics are scraped (etcd
 * server/storage/mvcc/metrics_txn.go).
 */
export class StoreCounts {
  puts = 0;
  /** Key and value bytes of all puts. */
  putBytes = 0;
  /** Number of delete operations. Each may remove many keys or none. */
  deletes = 0;
  /** Number of reads, including transaction compares and reads of previous values by writes. */
  ranges = 0;
  /**
   * Number of transactions with more than one operation. A request's read phase and write phase count
   * separately.
   */
  txns = 0;
  #operationsBefore = 0;

  /** Starts counting a transaction. `counted` is the number of its operations that are already in the counters. */
  begin(counted = 0): void {
    this.#operationsBefore = this.puts + this.deletes + this.ranges - counted;
  }

  /** Adds operations of the current transaction that were counted separately. */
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
