/** Damages a WAL at every byte. The damage must be reported, and no record may be misread as different data. */

import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  ALL,
  DIRECTORY,
  entry,
  METADATA,
  optionsOf,
  plain,
  simulation,
  VOTE,
} from "../../../../test/support/simulated-wal.ts";
import type { File } from "../../../base/io/file-system.ts";
import { crc32c } from "../crc32c.ts";
import { RecordType, SECTOR_BYTES } from "./format/record.ts";
import { Decoded, RecordDecoder } from "./format/record-decoder.ts";
import { RecordEncoder } from "./format/record-encoder.ts";
import { readSegments } from "./segment-reader.ts";
import { readSpan } from "./span-reader.ts";
import { Wal } from "./wal.ts";
import { ContentsCollector, SnapshotCollector } from "./wal-reader.ts";

/** A file in memory whose operations complete at once. */
function memoryFile(bytes: Uint8Array): File {
  const read = (into: Uint8Array, position: number): number => {
    const part = bytes.subarray(position, position + into.length);
    into.set(part);
    return part.length;
  };
  return {
    path: "",
    read: (into, position) => Promise.resolve(read(into, position)),
    size: () => Promise.resolve(bytes.length),
  } as File;
}

interface SmallLog {
  readonly files: Uint8Array[];
  /** The start offset of each frame in the last file, and the end offset of the last frame. */
  readonly frames: number[];
  readonly contents: string;
}

interface Reading {
  readonly kind: string;
  readonly contents: string;
  readonly offset: number;
  readonly path: string;
}

async function readFiles(files: readonly Uint8Array[]): Promise<Reading> {
  const collector = new ContentsCollector(ALL);
  const segments = files.map((bytes, i) => ({ file: memoryFile(bytes), path: String(i) }));
  const end = await readSegments(segments, crc32c, collector);
  const { log, hardState } = collector.contents();
  const entries = (
    await Promise.all(log.spans.map((span) => readSpan(segments[Number(span.path)]!.file, span)))
  ).flat();
  return {
    kind: end.problem?.kind ?? "ok",
    contents: `${plain(entries).join()} ${hardState?.term} ${hardState?.commit}`,
    offset: end.offset,
    path: end.path,
  };
}

async function smallLog(): Promise<SmallLog> {
  const s = await simulation(7);
  const { clock, disk } = s;
  const files = await clock.runUntil(
    (async () => {
      const wal = await Wal.create(optionsOf(s, 1536), METADATA);
      for (let i = 1; i <= 14; i++)
        await wal.save({ term: 1, vote: VOTE, commit: i - 1 }, [entry(i, 1, i % 5 === 0 ? 300 : 40)]);
      await wal.close();
      return (await disk.list(DIRECTORY)).map((name) => disk.contents(`${DIRECTORY}/${name}`));
    })(),
  );
  assert.equal(files.length, 2);
  const frames: number[] = [];
  const last = files[1]!;
  const view = new DataView(last.buffer);
  let at = 0;
  for (;;) {
    frames.push(at);
    const length = view.getUint32(at, true);
    if (length === 0) break;
    at += 8 + length + (last[at + 7]! & 7);
  }
  return { files, frames, contents: (await readFiles(files)).contents };
}

describe("a small WAL of two segments", () => {
  it("truncated in its last file is torn within a record, intact between two, and damaged within the header", async () => {
    const { files, frames, contents } = await smallLog();
    const last = files[1]!;
    for (let cut = 0; cut < last.length; cut++) {
      const read = await readFiles([files[0]!, last.subarray(0, cut)]);
      if (cut < frames[2]!) assert.equal(read.kind, "damaged", `cut at ${cut}`);
      else if (frames.includes(cut)) assert.equal(read.kind, "ok", `cut at ${cut}`);
      else if (cut < frames.at(-1)!) assert.equal(read.kind, "torn", `cut at ${cut}`);
      else {
        // The cut is in the zeros after the last record. Fewer than 8 zero bytes look like a partial frame.
        assert.equal(read.kind, cut - frames.at(-1)! < 8 ? "torn" : "ok", `cut at ${cut}`);
        assert.equal(read.contents, contents);
      }
      if (read.kind === "torn")
        assert.equal(
          read.offset,
          frames.findLast((frame) => frame <= cut),
        );
    }
  });

  it("truncated at any byte of its first file is damaged", async () => {
    const { files } = await smallLog();
    for (let cut = 0; cut < files[0]!.length; cut++) {
      const read = await readFiles([files[0]!.subarray(0, cut), files[1]!]);
      assert.equal(read.kind, "damaged", `cut at ${cut}`);
    }
  });

  it("with any byte changed is damaged, never read as something else, and torn only where a sector is all zeros", async () => {
    const { files, frames, contents } = await smallLog();
    let damaged = 0;
    for (const f of [0, 1]) {
      const end = f === 1 ? frames.at(-1)! : files[0]!.length;
      for (let at = 0; at < end; at++) {
        for (const change of [0x01, 0x80, 0xff, files[f]![at]!]) {
          if (change === 0) continue;
          const copy = Uint8Array.from(files[f]!);
          copy[at]! ^= change;
          const read = await readFiles(f === 0 ? [copy, files[1]!] : [files[0]!, copy]);
          const where = `file ${f}, byte ${at} ^ ${change.toString(16)}: ${read.kind}`;
          assert.notEqual(read.kind, "ok", where);
          if (read.kind === "torn") {
            assert.equal(f, 1, where);
            assert.ok(frameHasZeroSector(copy, frames.findLast((frame) => frame <= at)!), where);
          } else damaged++;
        }
      }
    }
    assert.ok(damaged > 5000);
    assert.equal((await readFiles(files)).contents, contents);
  });

  it("with a missing or empty first file reports that file", async () => {
    const { files } = await smallLog();
    assert.equal((await readFiles([files[0]!, new Uint8Array(0)])).kind, "damaged");
    assert.equal((await readFiles([files[0]!, new Uint8Array(4096)])).kind, "damaged");
    assert.deepEqual((await readFiles([new Uint8Array(0), files[1]!])).path, "0");
    // With only the second file, the first file's entries are missing.
    assert.equal((await readFiles([files[1]!])).kind, "entryGap");
  });

  it("continued by a file without a metadata record is damaged", async () => {
    const { files } = await smallLog();
    const first = files[0]!;
    const { crc } = await readSegments([{ file: memoryFile(first), path: "0" }], crc32c, new ContentsCollector(ALL));
    const encoder = new RecordEncoder(crc32c, crc);
    encoder.crcRecord();
    encoder.hardState({ term: 1, vote: VOTE, commit: 1 });
    const read = await readFiles([first, encoder.take(undefined).parts[0]!]);
    assert.deepEqual([read.kind, read.path], ["damaged", "1"]);
  });

  it("continued by a file of another member is a metadata conflict", async () => {
    const { files } = await smallLog();
    const decoder = new RecordDecoder(crc32c);
    const first = files[0]!;
    decoder.beginFile(first.length, false);
    for (let at = 0; decoder.step(first, at, first.length) === Decoded.Record;) at = decoder.next;
    const encoder = new RecordEncoder(crc32c, decoder.crc);
    encoder.crcRecord();
    encoder.data(RecordType.Metadata, Buffer.from("another member"));
    const foreign = encoder.take(undefined).parts[0]!;
    const read = await readFiles([first, foreign]);
    assert.deepEqual([read.kind, read.path], ["metadataConflict", "1"]);
  });

  it("with a malformed hard state or snapshot under a valid checksum is damaged, not torn", async () => {
    for (const type of [RecordType.State, RecordType.Snapshot]) {
      const encoder = new RecordEncoder(crc32c, 0);
      encoder.crcRecord();
      encoder.data(RecordType.Metadata, METADATA);
      encoder.data(type, Uint8Array.of(0x08, 0x80));
      const segments = [{ file: memoryFile(Buffer.concat(encoder.take(undefined).parts)), path: "" }];
      for (const collector of [new ContentsCollector(ALL), new SnapshotCollector()]) {
        const { problem } = await readSegments(segments, crc32c, collector);
        assert.match(`${problem?.kind}: ${problem?.reason}`, /^damaged: .*malformed/);
      }
    }
  });
});

function frameHasZeroSector(bytes: Uint8Array, frame: number): boolean {
  const recordBytes = bytes[frame]! + bytes[frame + 1]! * 256;
  const end = frame + 8 + ((recordBytes + 7) & ~7);
  for (let at = frame + 8; at < end;) {
    const stop = Math.min(end, (Math.floor(at / SECTOR_BYTES) + 1) * SECTOR_BYTES);
    if (bytes.subarray(at, stop).every((byte) => byte === 0)) return true;
    at = stop;
  }
  return false;
}
