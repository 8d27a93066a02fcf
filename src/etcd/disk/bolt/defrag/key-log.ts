/** Records the keys that commits change during a defragmentation. They are packed: a 17-byte key takes 20 bytes. */

import type { Sequence } from "../../../../base/collections/sequence.ts";
import type { WriteBuffer } from "../commit/write-buffer.ts";
import { bytesOfKey, lengthOfKey, type OpKey, writeKey } from "../tree/tree-ops.ts";

interface PackedKeys {
  bytes: Uint8Array;
  length: number;
}

/** Length prefix of a key. */
const PREFIX_BYTES = 3;
const PACKED_KEYS_MAX = 200_000;

export class KeyLog {
  readonly #buckets = new Map<string, PackedKeys>();
  /**
   * The key lists of very large commits, kept unpacked. Such a list mostly creates its keys on demand
   * (`entry-runs.ts`), so packing it would use more memory.
   */
  readonly #long: { readonly bucket: string; readonly keys: Sequence<OpKey> }[] = [];
  /** The number of recorded keys, including duplicates. */
  count = 0;

  add(buffer: WriteBuffer): void {
    for (const [name, bucket] of buffer.buckets) {
      this.count += bucket.keys.length;
      if (bucket.keys.length > PACKED_KEYS_MAX) {
        this.#long.push({ bucket: name, keys: bucket.copy().keys });
        continue;
      }
      let packed = this.#buckets.get(name);
      if (packed === undefined) {
        packed = { bytes: new Uint8Array(4096), length: 0 };
        this.#buckets.set(name, packed);
      }
      const { keys } = bucket;
      for (let i = 0; i < keys.length; i++) append(packed, keys.at(i)!);
    }
  }

  /** Yields each key with its bucket name, mostly in the order recorded. The keys are views, not copies. */
  *entries(): Generator<{ readonly bucket: string; readonly key: Uint8Array }, void, void> {
    for (const { bucket, keys } of this.#long)
      for (let i = 0; i < keys.length; i++) yield { bucket, key: bytesOfKey(keys.at(i)!) };
    for (const [bucket, { bytes, length }] of this.#buckets) {
      for (let at = 0; at < length;) {
        const size = bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16);
        at += PREFIX_BYTES;
        yield { bucket, key: bytes.subarray(at, at + size) };
        at += size;
      }
    }
  }
}

function append(packed: PackedKeys, key: OpKey): void {
  const length = lengthOfKey(key);
  const needed = packed.length + PREFIX_BYTES + length;
  if (needed > packed.bytes.length) {
    const larger = new Uint8Array(Math.max(needed, packed.bytes.length * 2));
    larger.set(packed.bytes);
    packed.bytes = larger;
  }
  packed.bytes[packed.length] = length & 0xff;
  packed.bytes[packed.length + 1] = (length >>> 8) & 0xff;
  packed.bytes[packed.length + 2] = length >>> 16;
  writeKey(packed.bytes, packed.length + PREFIX_BYTES, key);
  packed.length = needed;
}
