/**
 * The keys that this proxy owns, with their current values. The proxy owns a key, and may serve it from memory, while
 * it holds the corresponding "leasing key" in the cluster (see leasing-kv.ts). While one of the proxy's writes to an
 * owned key is in flight, reads of that key go to the cluster.
 */

import { KeyValue } from "../../../base/proto/generated/kv.ts";
import {
  type PutRequest,
  type RangeRequest,
  RangeResponse,
  type ResponseHeader,
} from "../../../base/proto/generated/rpc.ts";
import { passesFilters } from "../../../etcd/state/kv/range-order.ts";

export interface OwnedKey {
  readonly key: string;
  /** The revision of the transaction that acquired the key. The leasing key is no newer than this. */
  readonly revision: number;
  /** The auth token of the client whose read permission the cluster checked. */
  readonly token: string;
  header: ResponseHeader;
  /** Undefined if the key does not exist. */
  kv: KeyValue | undefined;
  /** The number of this proxy's writes to the key that are in flight. */
  writers: number;
}

export class LeaseCache {
  readonly #owned = new Map<string, OwnedKey>();

  get(key: string): OwnedKey | undefined {
    return this.#owned.get(key);
  }

  add(key: string, token: string, header: ResponseHeader, kv: KeyValue | undefined): OwnedKey {
    const owned: OwnedKey = { key, revision: header.revision, token, header, kv: kv && detached(kv), writers: 0 };
    this.#owned.set(key, owned);
    return owned;
  }

  evict(key: string): void {
    this.#owned.delete(key);
  }

  clear(): void {
    this.#owned.clear();
  }

  /** Returns the owned keys in [start, end). */
  within(start: string, end: string): OwnedKey[] {
    return [...this.#owned.values()].filter(({ key }) => key >= start && key < end);
  }
}

export function lock(owned: OwnedKey): void {
  owned.writers++;
}

export function unlock(owned: OwnedKey): void {
  owned.writers--;
}

/**
 * Applies a completed put to the cached value. Returns false if the response to a later write has already arrived, in
 * which case the key's current state is unknown.
 */
export function noteWrite(owned: OwnedKey, header: ResponseHeader, put: PutRequest): boolean {
  if (header.revision <= owned.header.revision) return false;
  owned.header = header;
  const { revision } = header;
  owned.kv = detached({
    key: put.key,
    value: put.value,
    createRevision: owned.kv?.createRevision ?? revision,
    modRevision: revision,
    version: (owned.kv?.version ?? 0) + 1,
    lease: 0n,
  });
  return true;
}

/**
 * Copies the key and value. A view would retain the request, or the 64 KiB slab that held the response, for as long as
 * the key is owned.
 */
function detached(kv: KeyValue): KeyValue {
  return KeyValue.create({ ...kv, key: new Uint8Array(kv.key), value: new Uint8Array(kv.value) });
}

/** Builds the response to a single-key read from the cached value. */
export function responseFrom({ header, kv }: Pick<OwnedKey, "header" | "kv">, request: RangeRequest): RangeResponse {
  const count = kv === undefined ? 0 : 1;
  if (kv === undefined || request.countOnly || !passesFilters(request, kv.modRevision, kv.createRevision))
    return RangeResponse.create({ header, count });
  const shown = request.keysOnly ? KeyValue.create({ ...kv, value: new Uint8Array(0) }) : KeyValue.create({ ...kv });
  return RangeResponse.create({ header, kvs: [shown], count });
}
