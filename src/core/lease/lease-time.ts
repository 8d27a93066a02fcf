/**
 * The answer to LeaseTimeToLive. A lease may have 100,000 keys, and an object for each would take a third of a second: so they are kept encoded, as the
 * end of the message, and are sorted and encoded in slices.
 *
 *   LeaseTimeToLiveResponse := header ID TTL grantedTTL (0x2a length key)*
 */
import { concatBytes, latin1 } from "../../base/bytes.ts";
import { SlicedSort } from "../../base/collections/sliced-sort.ts";
import { commonLength } from "../../base/collections/sorted-keys.ts";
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

/**
 * Keys of a lease (a character a byte) as {@link LeaseTime} has them, in byte order. Gives way after each slice of about a millisecond.
 * `attached` must not change meanwhile.
 *
 * Most are told apart by the six bytes behind what all begin with: comparing these as numbers halves the time of the whole (100,000 keys: 400 ms to 200).
 */
export function* encodeLeaseKeys(attached: Iterable<string>): Generator<void, Uint8Array, void> {
  const keys: string[] = [];
  for (const key of attached) if (keys.push(key) % KEYS_PER_SLICE === 0) yield;
  let prefix = keys[0] ?? "";
  let size = 0;
  for (let i = 0; i < keys.length; i++) {
    const key = keys[i]!;
    if (!key.startsWith(prefix)) prefix = prefix.slice(0, commonLength(prefix, key));
    size += 1 + sizeOfDelimited(key.length);
    if (i % KEYS_PER_SLICE === KEYS_PER_SLICE - 1) yield;
  }
  const fronts = new Float64Array(keys.length);
  for (let i = 0; i < keys.length; i++) {
    fronts[i] = numberAt(keys[i]!, prefix.length);
    if (i % KEYS_PER_SLICE === KEYS_PER_SLICE - 1) yield;
  }
  const sort = new SlicedSort(keys.length, (a, b) => fronts[a]! - fronts[b]! || (keys[a]! < keys[b]! ? -1 : 1));
  while (!sort.step(KEYS_PER_SLICE)) yield;
  const bytes = new Uint8Array(size);
  let at = 0;
  for (let i = 0; i < keys.length; i++) {
    at = putKey(keys[sort.order[i]!]!, bytes, at);
    if (i % KEYS_PER_SLICE === KEYS_PER_SLICE - 1) yield;
  }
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

/** Six bytes from there on, with zeros behind the end. */
function numberAt(key: string, start: number): number {
  let number = 0;
  for (let at = start; at < start + 6; at++) number = number * 256 + (at < key.length ? key.charCodeAt(at) : 0);
  return number;
}

/** Returns where it ends. */
function putKey(key: string, into: Uint8Array, start: number): number {
  into[start] = KEYS_TAG;
  let at = start + 1 + sizeOfUint32(key.length);
  putUint32(into, at, key.length);
  for (let i = 0; i < key.length; i++) into[at++] = key.charCodeAt(i);
  return at;
}
