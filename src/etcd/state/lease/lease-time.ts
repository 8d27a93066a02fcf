/**
 * Encodes the LeaseTimeToLive response. A lease may have 100,000 keys, and creating an object for each would take a
 * third of a second. So the keys are kept encoded, as the tail of the message, and are measured and encoded in slices,
 * over several turns.
 *
 *   LeaseTimeToLiveResponse := header ID TTL grantedTTL (0x2a length key)*
 */
import { assert } from "../../../base/assert.ts";
import { concatBytes, latin1 } from "../../../base/bytes.ts";
import { LeaseTimeToLiveResponse, ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { Reader } from "../../../base/proto/reader.ts";
import { putUint32, sizeOfDelimited, sizeOfUint32 } from "../../../base/proto/writer.ts";

const RESPONSE_TAG = 0x0a;
const KEYS_TAG = 0x2a;
const KEYS_PER_SLICE = 5000;

export interface LeaseTime {
  readonly id: bigint;
  /** The remaining TTL in seconds. */
  readonly ttl: number;
  /** The TTL that the lease was granted with. */
  readonly grantedTTL: number;
  /** The encoded `keys` fields of the response. Empty unless the request asked for keys. */
  readonly keys: Uint8Array;
}

export function encodeLeaseTime({ id, ttl, grantedTTL, keys }: LeaseTime, header: ResponseHeader): Uint8Array {
  return concatBytes([LeaseTimeToLiveResponse.encode({ header, id, ttl, grantedTTL }), keys]);
}

/**
 * Encodes a LeaseInternalResponse, which wraps the LeaseTimeToLiveResponse. The member that forwarded the request fills
 * in the header.
 */
export function encodeInternalLeaseTime(time: LeaseTime): Uint8Array {
  const response = encodeLeaseTime(time, ResponseHeader.create());
  const head = new Uint8Array(1 + sizeOfUint32(response.length));
  putUint32(head, head.length, response.length);
  head[0] = RESPONSE_TAG;
  return concatBytes([head, response]);
}

/** Returns undefined if the message contains no LeaseTimeToLiveResponse. Throws ProtoError if it is malformed. */
export function decodeInternalLeaseTime(bytes: Uint8Array): LeaseTime | undefined {
  const reader = new Reader(bytes, 0, bytes.length);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === RESPONSE_TAG) return decodeLeaseTime(reader.bytesView());
    reader.skip(tag);
  }
  return undefined;
}

function decodeLeaseTime(bytes: Uint8Array): LeaseTime {
  const reader = new Reader(bytes, 0, bytes.length);
  let keysAt = bytes.length;
  while (reader.at < reader.end) {
    const { at } = reader;
    const tag = reader.tag();
    if (tag === KEYS_TAG) keysAt = Math.min(keysAt, at);
    else if (keysAt < at) throw new ProtoError("the keys of a lease stand at the end");
    reader.skip(tag);
  }
  const { id, ttl, grantedTTL } = LeaseTimeToLiveResponse.decode(bytes, 0, keysAt);
  return { id, ttl, grantedTTL, keys: bytes.subarray(keysAt) };
}

/** Computes the size of {@link encodeLeaseKeys}'s output. Stops once `bytesMax` is exceeded. */
export function* measureLeaseKeys(keys: Iterable<string>, bytesMax: number): Generator<void, number, void> {
  let size = 0;
  let count = 0;
  for (const key of keys) {
    size += 1 + sizeOfDelimited(key.length);
    if (size > bytesMax) break;
    if (++count % KEYS_PER_SLICE === 0) yield;
  }
  return size;
}

/**
 * Encodes a lease's keys (latin1 strings) for {@link LeaseTime}. The keys must not have changed since `size` was
 * measured.
 */
export function* encodeLeaseKeys(keys: Iterable<string>, size: number): Generator<void, Uint8Array, void> {
  const bytes = new Uint8Array(size);
  let at = 0;
  let count = 0;
  for (const key of keys) {
    at = putKey(key, bytes, at);
    if (++count % KEYS_PER_SLICE === 0) yield;
  }
  assert(at === size, "the keys have the size that was measured");
  return bytes;
}

/** Decodes the keys lazily, one at a time. */
export function* decodeLeaseKeys(encoded: Uint8Array): Generator<string, void, void> {
  const reader = new Reader(encoded, 0, encoded.length);
  while (reader.at < reader.end) {
    reader.tag();
    yield latin1(reader.bytesView());
  }
}

/** Writes one key field, and returns the offset after it. */
function putKey(key: string, into: Uint8Array, start: number): number {
  into[start] = KEYS_TAG;
  let at = start + 1 + sizeOfUint32(key.length);
  putUint32(into, at, key.length);
  for (let i = 0; i < key.length; i++) into[at++] = key.charCodeAt(i);
  return at;
}
