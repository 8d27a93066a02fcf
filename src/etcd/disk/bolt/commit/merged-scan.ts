/** Range scans that merge a B+ tree with the write buffers layered on top of it. */
import { compareBytes } from "../../../../base/bytes.ts";
import type { Pager } from "../cache/pager.ts";
import { bytesOfKey, bytesOfValue, compareKey } from "../tree/tree-ops.ts";
import { type TreeRoot, treeScan, type Visit } from "../tree/tree-read.ts";
import type { BucketBuffer } from "./write-buffer.ts";

/** Merges a buffer's entries into the sorted entries of the older layers. For equal keys, the buffer's entry wins. */
export class BufferLayer {
  readonly #buffer: BucketBuffer;
  readonly #visit: Visit;
  #at: number;

  constructor(buffer: BucketBuffer, from: Uint8Array, visit: Visit) {
    this.#buffer = buffer;
    this.#visit = visit;
    this.#at = buffer.lowerBound(from);
  }

  /**
   * Visits the buffer's remaining entries before `end`, or all of them if `end` is undefined. Returns false if the
   * visitor stopped the scan.
   */
  visitBefore(end: Uint8Array | undefined): boolean {
    const { keys, values } = this.#buffer;
    for (; this.#at < keys.length; this.#at++) {
      const key = bytesOfKey(keys.at(this.#at)!);
      if (end !== undefined && compareBytes(key, end) >= 0) break;
      const value = bytesOfValue(values.at(this.#at)!);
      if (value !== null && this.#visit(key, value) === false) return false;
    }
    return true;
  }

  /**
   * Visits the buffer's entries that precede `key`, and then this entry of an older layer unless the buffer overrides
   * it.
   */
  visitBelow(key: Uint8Array, value: Uint8Array): boolean {
    if (!this.visitBefore(key)) return false;
    const next = this.#buffer.keys.at(this.#at);
    const isHidden = next !== undefined && compareKey(next, key) === 0;
    return isHidden || this.#visit(key, value) !== false;
  }
}

export interface MergedSource {
  readonly pager: Pager;
  readonly tree: TreeRoot | undefined;
  /** The write buffers, newest first. */
  readonly buffers: readonly (BucketBuffer | undefined)[];
}

/**
 * Visits entries with from <= key < to in order. Returns true if the scan reached the end of the range. The visitor
 * must not write.
 */
export function mergedScan(source: MergedSource, from: Uint8Array, to: Uint8Array | undefined, visit: Visit): boolean {
  const { pager, tree, buffers } = source;
  const layers: BufferLayer[] = [];
  let below = visit;
  for (const buffer of buffers) {
    if (buffer === undefined || !buffer.hasKeyIn(from, to)) continue;
    const layer = new BufferLayer(buffer, from, below);
    layers.unshift(layer);
    below = (key, value) => layer.visitBelow(key, value);
  }
  if (tree !== undefined && !treeScan(pager, tree, from, to, below)) return false;
  return layers.every((layer) => layer.visitBefore(to));
}
