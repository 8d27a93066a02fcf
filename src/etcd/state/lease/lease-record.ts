/**
 * A lease on disk, as etcd keeps it (server/storage/schema/lease.go):
 *
 * ```
 *   bucket "lease"   key: 8 bytes, id big endian   value: leasepb.Lease {ID = 1, TTL = 2, RemainingTTL = 3}
 * ```
 */
import { EMPTY_BYTES, keyAfter } from "../../../base/bytes.ts";
import { Lease as LeaseMessage } from "../../../base/proto/generated/lease.ts";
import { type Backend, type BackendReader, Bucket } from "../mvcc/backend.ts";
import type { Lease } from "./lease.ts";

export interface LeaseRecord {
  readonly id: bigint;
  readonly ttlSeconds: number;
  readonly remainingTtlSeconds: number;
}

export function putLeaseRecord(backend: Backend, lease: Lease): void {
  const { id, ttlSeconds, remainingTtlSeconds } = lease;
  const value = LeaseMessage.encode({ id, ttl: ttlSeconds, remainingTTL: remainingTtlSeconds });
  backend.put(Bucket.Lease, recordKey(id), value);
}

export function deleteLeaseRecord(backend: Backend, id: bigint): void {
  backend.delete(Bucket.Lease, recordKey(id));
}

/**
 * Reads all lease records in bucket order, `perSlice` at a time. Throws ProtoError for a value that is not a lease;
 * etcd fails on it too.
 */
export function* readLeaseRecords(reader: BackendReader, perSlice: number): Generator<LeaseRecord[], void, void> {
  let from: Uint8Array = EMPTY_BYTES;
  for (let isEnd = false; !isEnd;) {
    const records: LeaseRecord[] = [];
    isEnd = reader.scan(Bucket.Lease, from, undefined, (key, value) => {
      const { id, ttl, remainingTTL } = LeaseMessage.decode(value);
      records.push({ id: BigInt.asIntN(64, id), ttlSeconds: ttl, remainingTtlSeconds: remainingTTL });
      if (records.length < perSlice) return true;
      from = keyAfter(key);
      return false;
    });
    yield records;
  }
}

function recordKey(id: bigint): Uint8Array {
  const key = new Uint8Array(8);
  new DataView(key.buffer).setBigInt64(0, id);
  return key;
}
