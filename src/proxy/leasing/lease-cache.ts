/**
 * The keys that this proxy owns, with their present values. While a write of ours to an owned key is under way it is
 * read from the cluster.
 */
import { passesFilters } from "../../core/kv/range-order.ts";
import { KeyValue } from "../../proto/generated/kv.ts";
import { type PutRequest, type RangeRequest, RangeResponse, type ResponseHeader } from "../../proto/generated/rpc.ts";

/** An owned key. */
export interface OwnedKey {
  readonly key: string;
  /** Of the transaction that made it ours: the leasing key is not newer. */
  readonly revision: number;
  /** The client whose right to read it was checked. */
  readonly token: string;
  header: ResponseHeader;
  /** Undefined: the key does not exist. */
  kv: KeyValue | undefined;
  /** Writes of ours that are under way. */
  writers: number;
}

export class LeaseCache {
  readonly #owned: Map<string, OwnedKey>;

  constructor() {
    this.#owned = new Map();
  }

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

  /** Owned keys in [start, end). */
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
 * Takes over a put of ours that has been done. False when it came after the answer to a later one: what the key is now
 * is not known here.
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

/** A view would keep the request, or the slab of 64 KiB that the answer came in, for as long as the key is owned. */
function detached(kv: KeyValue): KeyValue {
  return KeyValue.create({ ...kv, key: new Uint8Array(kv.key), value: new Uint8Array(kv.value) });
}

/** The answer to a read of one key. */
export function answerFrom({ header, kv }: Pick<OwnedKey, "header" | "kv">, request: RangeRequest): RangeResponse {
  const count = kv === undefined ? 0 : 1;
  if (kv === undefined || request.countOnly || !passesFilters(request, kv.modRevision, kv.createRevision))
    return RangeResponse.create({ header, count });
  const shown = request.keysOnly ? KeyValue.create({ ...kv, value: new Uint8Array(0) }) : KeyValue.create({ ...kv });
  return RangeResponse.create({ header, kvs: [shown], count });
}
