/** Fake leases for tests of the store. They are kept in maps and sets, and never expire. */
import type { LeaseHooks } from "../../src/etcd/state/mvcc/lease-hooks.ts";

export class NoLeases implements LeaseHooks {
  has(): boolean {
    return false;
  }
  leaseOf(): bigint {
    return 0n;
  }
  hasKeysIn(): boolean {
    return false;
  }
  attach(): boolean {
    return false;
  }
  detach(): void {}
  detachPending(): void {}
  commitDetached(): void {}
  forget(): void {}
}

export class MapLeases implements LeaseHooks {
  readonly keys: Map<bigint, Set<string>> = new Map();
  readonly #leaseOf: Map<string, bigint> = new Map();
  readonly #detachedAhead: [lease: bigint, key: string][] = [];

  has(lease: bigint): boolean {
    return this.keys.has(lease);
  }
  leaseOf(key: string): bigint {
    return this.#leaseOf.get(key) ?? 0n;
  }
  hasKeysIn(key: string, end: string): boolean {
    return [...this.#leaseOf.keys()].some((each) => each >= key && (end === "\0" || each < end));
  }
  attach(lease: bigint, key: string): boolean {
    const keys = this.keys.get(lease);
    if (keys === undefined) return false;
    keys.add(key);
    this.#leaseOf.set(key, lease);
    return true;
  }
  detach(lease: bigint, key: string): void {
    if (!this.keys.get(lease)?.delete(key)) return;
    this.#leaseOf.delete(key);
  }
  detachPending(lease: bigint, key: string): void {
    this.#leaseOf.delete(key);
    this.#detachedAhead.push([lease, key]);
  }
  commitDetached(): void {
    for (const [lease, key] of this.#detachedAhead.splice(0)) this.keys.get(lease)?.delete(key);
  }
  forget(key: string): void {
    this.#leaseOf.delete(key);
  }
}

/** Calls `count` for each lookup of a key's lease, and for each key that is detached immediately. */
export class CountedLeases extends MapLeases {
  readonly #count: () => void;

  constructor(count: () => void) {
    super();
    this.#count = count;
  }
  override leaseOf(key: string): bigint {
    this.#count();
    return super.leaseOf(key);
  }
  override detach(lease: bigint, key: string): void {
    this.#count();
    super.detach(lease, key);
  }
}
