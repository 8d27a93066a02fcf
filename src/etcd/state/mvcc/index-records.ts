/**
 * Serializes the key index as records, block by block in key order (docs/internals/saved-index.md). Reading them back
 * compares no keys, and allocates each block once.
 */
import type { ChunkSteps, RecordReader, RecordWriter } from "../../../base/chunked-records.ts";
import { BlockRevisions, TOMBSTONE } from "./block-revisions.ts";
import { KeyBlock } from "./key-block.ts";
import { FoundRevision } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";

/** Totals over the written index, which the caller checks against the store. */
export interface IndexTotals {
  revisions: number;
  mainMax: number;
}

/** Writes the index in steps. The index must not change until the last step. */
export function* writeIndex(index: KeyIndex, out: RecordWriter): ChunkSteps<IndexTotals> {
  const totals: IndexTotals = { revisions: 0, mainMax: 0 };
  const revision = new FoundRevision();
  if (out.isFull) yield;
  out.number(index.size);
  for (const { bound, block } of index.size === 0 ? [] : index.blocks()) {
    if (out.isFull) yield;
    const slots = block.slots();
    const { values } = block;
    out.text(bound);
    writeKeys(block, slots, out);
    for (let position = 0; position < slots.length; position++) {
      const slot = slots[position]!;
      const count = values.revisionCount(slot);
      values.revisionAt(slot, 0, revision);
      out.number(count);
      out.number(values.newestBytes(slot));
      out.number(revision.main);
      out.number(revision.sub);
      out.number(revision.created);
      out.number(revision.version - TOMBSTONE);
      for (let i = 1; i < count; i++) {
        // A single key may have tens of millions of revisions.
        if (out.isFull) yield;
        const { main } = revision;
        values.revisionAt(slot, i, revision);
        out.number(revision.main - main);
        out.number(2 * revision.sub + Number(revision.version === TOMBSTONE));
      }
      totals.revisions += count;
      totals.mainMax = Math.max(totals.mainMax, revision.main);
    }
  }
  return totals;
}

function writeKeys(block: KeyBlock, slots: Uint8Array, out: RecordWriter): void {
  const { prefixLength } = block;
  out.text(block.prefix);
  out.number(slots.length);
  out.number(slots.reduce((bytes, slot) => bytes + block.keyLength(slot) - prefixLength, 0));
  for (let position = 0; position < slots.length; position++) {
    const slot = slots[position]!;
    const length = block.keyLength(slot) - prefixLength;
    out.number(length);
    const at = out.extend(length);
    block.writeSuffix(slot, out.view, at);
  }
}

export function* readIndex(input: RecordReader): ChunkSteps<KeyIndex> {
  const index = new KeyIndex();
  const revision = new FoundRevision();
  if (input.isEmpty) yield;
  for (const size = input.number(); index.size < size;) {
    if (input.isEmpty) yield;
    const bound = input.text();
    const block = readKeys(input);
    const { values } = block;
    for (let slot = 0; slot < block.size; slot++) {
      const count = input.number();
      const newestBytes = input.number();
      revision.main = input.number();
      revision.sub = input.number();
      revision.created = input.number();
      revision.version = input.number() + TOMBSTONE;
      values.push(revision, newestBytes);
      for (let i = 1, { main } = revision; i < count; i++) {
        if (input.isEmpty) yield;
        main += input.number();
        const marked = input.number();
        if (marked % 2 === 1) values.tombstone(slot, main, (marked - 1) / 2);
        else values.put(slot, main, marked / 2, newestBytes);
      }
    }
    index.appendBlock(block, bound);
  }
  return index;
}

function readKeys(input: RecordReader): KeyBlock<BlockRevisions> {
  const shape = { prefix: input.text(), slots: input.number(), suffixBytes: input.number() };
  const block = new KeyBlock(shape, new BlockRevisions(shape.slots));
  for (let slot = 0; slot < shape.slots; slot++) {
    const length = input.number();
    block.pushSuffix(input.view, input.skip(length), length);
  }
  return block;
}
