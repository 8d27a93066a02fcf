/**
 * The answer to LeaseTimeToLive. A lease may have 100,000 keys, and an object for each would take a third of a second:
 * so they are kept encoded, as the end of the message, and are measured and encoded in slices.
 *
 *   LeaseTimeToLiveResponse := header ID TTL grantedTTL (0x2a length key)*
 */
import { assert } from "../../base/assert.ts";
import { concatBytes, latin1 } from "../../base/bytes.ts";
import { LeaseTimeToLiveResponse, ResponseHeader } from "../../proto/generated/rpc.ts";
import { ProtoError } from "../../proto/proto-error.ts";
import { Reader } from "../../proto/reader.ts";
import { putUint32, sizeOfDelimited, sizeOfUint32 } from "../../proto/writer.ts";

const ANSWER_TAG = 0x0a;
const KEYS_TAG = 0x2a;
const KEYS_PER_SLICE = 5000;

export interface LeaseTime {
  readonly id: bigint;
  /** Seconds left, and as granted. */
  readonly ttl: number;
  readonly grantedTTL: number;
  /** As encoded; empty unless asked for. */
  readonly keys: Uint8Array;
}

export function encodeLeaseTime({ id, ttl, grantedTTL, keys }: LeaseTime, header: ResponseHeader): Uint8Array {
  return concatBytes([LeaseTimeToLiveResponse.encode({ header, id, ttl, grantedTTL }), keys]);
}

/** A LeaseInternalResponse, which is the answer within a message. The header is the asking member's to fill. */
export function encodeInternalLeaseTime(time: LeaseTime): Uint8Array {
  const answer = encodeLeaseTime(time, ResponseHeader.create());
  const head = new Uint8Array(1 + sizeOfUint32(answer.length));
  putUint32(head, head.length, answer.length);
  head[0] = ANSWER_TAG;
  return concatBytes([head, answer]);
}

/** Undefined when there is no answer inside. Throws ProtoError. */
export function decodeInternalLeaseTime(bytes: Uint8Array): LeaseTime | undefined {
  const reader = new Reader(bytes, 0, bytes.length);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === ANSWER_TAG) return decodeLeaseTime(reader.bytesView());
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

/** The length that {@link encodeLeaseKeys} gives. Stops once `bytesMax` is exceeded. */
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
 * Keys of a lease (a character a byte) as {@link LeaseTime} has them. They must not have changed since `size` was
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

/** One after another, as they are asked for. */
export function* decodeLeaseKeys(encoded: Uint8Array): Generator<string, void, void> {
  const reader = new Reader(encoded, 0, encoded.length);
  while (reader.at < reader.end) {
    reader.tag();
    yield latin1(reader.bytesView());
  }
}

/** Returns where it ends. */
function putKey(key: string, into: Uint8Array, start: number): number {
  into[start] = KEYS_TAG;
  let at = start + 1 + sizeOfUint32(key.length);
  putUint32(into, at, key.length);
  for (let i = 0; i < key.length; i++) into[at++] = key.charCodeAt(i);
  return at;
}
