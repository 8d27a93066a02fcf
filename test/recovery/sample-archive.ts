/** Archives that tests write without a server: every segment holds one put. */

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { utf8 } from "../../src/base/bytes.ts";
import { withTemporaryDirectory } from "../../src/base/io/node/temporary-directory.ts";
import { Entry } from "../../src/base/proto/generated/raft.ts";
import { CompactionRequest, PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { ReplayedDatabase } from "../../src/etcd/member/bootstrap/replayed-database.ts";
import { encodeRaftRequest, RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { anchorAfter, encodeEntries, UNKNOWN_ANCHOR } from "../../src/recovery/backup/archive/entries.ts";
import { prefetched } from "../../src/recovery/backup/store/object-store.ts";
import type { ArchiveWriter } from "../../src/recovery/backup/writer/archive-writer.ts";

export const HISTORY = "20270101T140000Z-c1-log-00000001";
const START_MS = Date.UTC(2027, 0, 1, 14);

/** Entry N makes revision N + 1, N seconds after 14:00 UTC. */
export function pointAt(index: number): { index: number; timeMs: number; revision: number } {
  return { index, timeMs: START_MS + 1000 * index, revision: index + 1 };
}

function putAt(index: number, value: Uint8Array = utf8("secret value")): Entry {
  const request = PutRequest.encode({ key: utf8(`key${index}`), value });
  return Entry.create({ index, term: 1, data: encodeRaftRequest(RequestField.Put, request, BigInt(index)) });
}

/** Writes a base backup after entry `index`. */
export function writeBase(writer: ArchiveWriter, index: number, value?: Uint8Array): Promise<void> {
  return withTemporaryDirectory(async (directory) => {
    const database = await ReplayedDatabase.open(processContext().environment, `${directory}/db`);
    await database.apply(Array.from({ length: index }, (_, i) => putAt(i + 1, value)));
    await database.close();
    const bytes = readFileSync(`${directory}/db`);
    await writer.beginBase(HISTORY, { ...pointAt(index), writer: "1.1", databaseBytes: bytes.length });
    await writer.appendBase(bytes);
    await writer.finishBase({ revision: index + 1, anchor: UNKNOWN_ANCHOR, etcdVersion: "3.7.1" });
  });
}

/** The segments with entries 2 to `lastIndex`. */
export async function writeLog(writer: ArchiveWriter, lastIndex: number): Promise<void> {
  const write = async ({ index }: { index: number }): Promise<void> => {
    const [previousAnchor, anchor] = [anchorAfter("", [putAt(index - 1)]), anchorAfter("", [putAt(index)])];
    const name = { ...pointAt(index), afterIndex: index - 1, startIndex: 1, anchor, writer: "1.1", isRestorable: true };
    const segment = { name, previousAnchor, marks: [pointAt(index)], hashes: [], minLeaseTtlSeconds: 2 };
    await writer.putSegment(HISTORY, segment, encodeEntries([putAt(index)]));
  };
  const segments = Array.from({ length: lastIndex - 1 }, (_, i) => ({ index: i + 2, bytes: 0 }));
  for await (const _ of prefetched(segments, write));
}

/** The segment after {@link writeLog}: a first compaction, for which the writer recorded `hash`. */
export async function writeCompaction(
  writer: ArchiveWriter,
  { index, revision, hash }: { index: number; revision: number; hash: number },
): Promise<void> {
  const request = CompactionRequest.encode({ revision, physical: false });
  const entry = Entry.create({
    index,
    term: 1,
    data: encodeRaftRequest(RequestField.Compaction, request, BigInt(index)),
  });
  const [previousAnchor, anchor] = [anchorAfter("", [putAt(index - 1)]), anchorAfter("", [entry])];
  const point = { ...pointAt(index), revision: index };
  const name = { ...point, afterIndex: index - 1, startIndex: 1, anchor, writer: "1.1", isRestorable: true };
  const hashes = [{ revision, compactRevision: -1, hash }];
  await writer.putSegment(
    HISTORY,
    { name, previousAnchor, marks: [point], hashes, minLeaseTtlSeconds: 2 },
    encodeEntries([entry]),
  );
}

/** Sorted paths. */
export function filesIn(folder: string, pattern: RegExp): string[] {
  const paths = readdirSync(folder, { recursive: true }).map((name) => join(folder, String(name)));
  return paths.filter((path) => pattern.test(path)).sort();
}
