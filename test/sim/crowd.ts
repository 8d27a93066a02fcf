/**
 * Runs all kinds of simulated clients at once. Each client checks its own responses, and this file checks the data that
 * they wrote.
 */
import { BulkClient } from "./bulk-client.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { KV_PREFIX, KvClient, storedValue } from "./kv-client.ts";
import { LeaseClient } from "./lease-client.ts";
import { LockClients } from "./lock-client.ts";
import { WatchClient } from "./watch-client.ts";

const LOCK_CLIENTS = 8;

export class Crowd {
  readonly #clients: readonly KvClient[];
  readonly watches: readonly WatchClient[];
  readonly leases: readonly LeaseClient[];
  readonly bulk: readonly BulkClient[];
  readonly locks: LockClients;

  constructor(cluster: SimulatedCluster) {
    const { random, shared, seed } = cluster;
    const many = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
    this.#clients = [
      ...many(4, (i) => new KvClient(`c${i}`, shared, random.fork())),
      ...many(2, (i) => new KvClient(`r${i}`, shared, random.fork(), { readsOnly: true })),
    ];
    this.watches = many(2, (i) => new WatchClient(`w${i}`, shared, random.fork()));
    // Keys of an earlier cluster may still be there.
    this.leases = many(2, (i) => new LeaseClient(`l${i}.${seed}`, shared, random.fork()));
    this.bulk = many(random.integer(3), (i) => new BulkClient(`b${i}`, shared, random.fork()));
    this.locks = new LockClients(shared, random.fork());
    this.#checkChanges(cluster);
  }

  #checkChanges({ revisions, findings }: SimulatedCluster): void {
    const written = new Map<string, number>();
    revisions.onChange = (change, atMs) => {
      if (!change.isDelete && change.key.startsWith(KV_PREFIX)) {
        // Each value is written by exactly one request.
        const value = storedValue(change.kv)!;
        const before = written.get(value);
        findings.check(
          before === undefined,
          () => `${value} was written at revisions ${before} and ${change.revision}`,
        );
        written.set(value, change.revision);
      }
      if (change.isDelete) for (const lease of this.leases) lease.deleted(change.key, atMs);
    };
  }

  start(): void {
    for (const each of [...this.#clients, ...this.watches, ...this.leases, ...this.bulk]) each.start();
    this.locks.start(LOCK_CLIENTS);
  }

  /** Stops the clients except for the watches, which must receive all events in the end. */
  stop(): void {
    for (const each of [...this.#clients, ...this.leases, ...this.bulk, this.locks]) each.stop();
  }
}
