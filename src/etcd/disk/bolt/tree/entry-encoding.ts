/** Encodes a node's entries in bbolt's page layout: a table of elements, then their keys and values. */
import { ELEMENT_BYTES, LOW_WORD, PAGE_HEADER_BYTES } from "../format/layout.ts";
import type { NodeContent } from "./node-content.ts";
import { copyRange, lengthOfKey, lengthOfValue, type TreeOps, writeKey, writeValue } from "./tree-ops.ts";

interface EntryRange {
  readonly from: number;
  readonly count: number;
  readonly ops: TreeOps;
  /** The flags for the leaf elements that come from `ops`. */
  readonly elementFlags: number;
}

/**
 * Writes the element table and the data of a page whose header is already written. Returns the end offset of the data.
 */
export function encodeEntries(
  page: { readonly bytes: Uint8Array; readonly words: Uint32Array; readonly at: number; readonly isLeaf: boolean },
  content: NodeContent,
  range: EntryRange,
): number {
  const { bytes, words, isLeaf } = page;
  const { from, count, ops } = range;
  let element = (page.at + PAGE_HEADER_BYTES) >>> 2;
  let data = page.at + PAGE_HEADER_BYTES + count * ELEMENT_BYTES;
  for (let i = from; i < from + count; i++, element += ELEMENT_BYTES / 4) {
    const source = content.source[i];
    const index = content.index[i]!;
    if (source === undefined) {
      const key = ops.keys.at(index)!;
      const value = ops.values.at(index)!;
      const keyLength = lengthOfKey(key);
      const valueLength = lengthOfValue(value);
      words[element] = range.elementFlags;
      words[element + 1] = data - (element << 2);
      words[element + 2] = keyLength;
      words[element + 3] = valueLength;
      writeKey(bytes, data, key);
      writeValue(bytes, data + keyLength, value);
      data += keyLength + valueLength;
      continue;
    }
    const sourceElement = source.element(index);
    if (isLeaf) {
      const start = (sourceElement << 2) + source.words[sourceElement + 1]!;
      words[element] = source.words[sourceElement]!;
      words[element + 1] = data - (element << 2);
      words[element + 2] = source.words[sourceElement + 2]!;
      words[element + 3] = source.words[sourceElement + 3]!;
      data = copyRange(bytes, data, source.bytes, start, content.dataSize[i]!);
    } else {
      const start = source.keyStart(index);
      const length = source.keyLength(index);
      words[element] = data - (element << 2);
      words[element + 1] = length;
      putChild(words, element + 2, content.child[i]!);
      data = copyRange(bytes, data, source.bytes, start, length);
    }
  }
  return data;
}

function putChild(words: Uint32Array, at: number, id: number): void {
  words[at + LOW_WORD] = id;
  words[at + 1 - LOW_WORD] = 0;
}
