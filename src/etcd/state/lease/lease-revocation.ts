/**
 * Revokes a lease, deleting its keys in key order in one revision. With very many keys or large values, the revocation
 * takes several turns.
 */
import { Applied, type WriteInSteps } from "../kv/applied.ts";
import type { ResponseHeaderEncoder } from "../kv/response-header.ts";
import { liveAmong } from "../mvcc/live-entries.ts";
import { StagedRun } from "../mvcc/staged-run.ts";
import type { Store } from "../mvcc/store.ts";
import { NO_EVENTS, type WatchEvent } from "../mvcc/watch-event.ts";
import type { Lessor } from "./lessor.ts";

export class LeaseRevocation implements WriteInSteps {
  readonly #store: Store;
  readonly #lessor: Lessor;
  readonly #id: bigint;
  readonly #staged: StagedRun<number> | undefined;

  constructor(store: Store, lessor: Lessor, id: bigint, keysPerStep: number) {
    const keys = lessor.lookup(id)?.keys ?? [];
    this.#store = store;
    this.#lessor = lessor;
    this.#id = id;
    this.#staged = exceedsWeight(store, keys, keysPerStep)
      ? new StagedRun(store, (write) => write.delete(liveAmong(store.index, keys, keysPerStep), id))
      : undefined;
  }

  step(): boolean {
    return this.#staged?.step() ?? true;
  }

  takeNewEvents(): readonly WatchEvent[] {
    return this.#staged?.takeNewEvents() ?? NO_EVENTS;
  }

  /** Removes the lease and makes the deletion of its keys visible. Throws LeaseNotFound. */
  finish(header: ResponseHeaderEncoder | undefined): Applied {
    const keys = this.#lessor.revoke(this.#id);
    const events = this.#staged?.finish().events ?? this.#store.deleteKeys(keys);
    const { revision } = this.#store;
    return new Applied(header?.response(revision), events, revision);
  }
}

function exceedsWeight({ index }: Store, keys: Iterable<string>, weightMax: number): boolean {
  let weight = 0;
  for (const key of keys) {
    weight += index.get(key)?.weight ?? 1;
    if (weight > weightMax) return true;
  }
  return false;
}
