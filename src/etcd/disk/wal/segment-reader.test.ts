import assert from "node:assert/strict";
import { test } from "node:test";
import { ALL, entry, METADATA, VOTE } from "../../../../test/support/simulated-wal.ts";
import type { Entry, HardState } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import { RecordType } from "./format/record.ts";
import { RecordEncoder } from "./format/record-encoder.ts";
import { readSegments } from "./segment-reader.ts";
import { ContentsCollector } from "./wal-reader.ts";

const LONG_STATE = { term: 2 ** 40, vote: VOTE, commit: 2 ** 40 };
const SHORT_STATE = { term: 2, vote: 0n, commit: 1 };

function segment(crc: number, state: HardState | undefined, ...entries: Entry[]) {
  const encoder = new RecordEncoder(crc32c, crc);
  encoder.crcRecord();
  encoder.data(RecordType.Metadata, METADATA);
  if (state !== undefined) encoder.hardState(state);
  for (const each of entries) encoder.entry(each);
  return Buffer.concat(encoder.take(undefined).parts);
}

/** Writes each layer over the one before, and reads the result. */
async function problemOf(layers: Buffer[], endsLog = true) {
  const bytes = Buffer.alloc(4096);
  for (const layer of layers) layer.copy(bytes);
  const file = {
    size: async () => bytes.length,
    read: async (into: Uint8Array, position: number) => bytes.copy(into, 0, position),
  };
  const { problem } = await readSegments([{ file, path: "1.wal" }], crc32c, new ContentsCollector(ALL), endsLog);
  return problem && [problem.kind, problem.offset];
}

test("the remains of a longer header after the last segment's header are a torn write", async () => {
  for (const crc of [1, 0xfedcba98])
    for (const state of [undefined, { ...SHORT_STATE, vote: VOTE }]) {
      const layers = [segment(0xabcdef01, LONG_STATE), segment(crc, state)];
      assert.deepEqual(await problemOf(layers), ["torn", layers[1]!.length]);
      assert.deepEqual(await problemOf(layers, false), ["damaged", layers[1]!.length]);
    }
});

test("a damaged first entry does not pass for the remains of a header, however short it is", async () => {
  for (const state of [undefined, SHORT_STATE]) {
    const bytes = segment(1, state, entry(1, 1, 0));
    bytes[bytes.findLastIndex((byte) => byte !== 0)]! ^= 2;
    assert.deepEqual(await problemOf([bytes]), ["damaged", segment(1, state).length]);
  }
});
