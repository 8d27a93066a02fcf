/**
 * Reads committed entries back from the WAL of a running member. The WAL also holds entries that were never committed:
 * a later record can replace them, or a leader's snapshot can skip them. So an entry counts only once a later record
 * proves that it was committed.
 */

import type { FileSystem } from "../../base/io/file-system.ts";
import { crc32c } from "../../etcd/disk/crc32c.ts";
import { RecordType } from "../../etcd/disk/wal/format/record.ts";
import { decodeEntry, decodeHardState, decodeSnapshot } from "../../etcd/disk/wal/format/record-data.ts";
import { type RecordProblem, type RecordVisitor, readSegments } from "../../etcd/disk/wal/segment-reader.ts";
import { reading, selectSegments } from "../../etcd/disk/wal/wal-reader.ts";
import type { Entry } from "../../etcd/raft/types.ts";
import { entryBytes } from "../../recovery/backup/archive/entries.ts";

/** A sentinel that stops the scan. A record visitor can only stop reading by reporting a problem. */
const STOP: RecordProblem = { kind: "damaged", reason: "no more records are needed" };

/**
 * Returns about `bytesMax` of consecutive committed entries from `firstIndex` on, or none if the WAL does not have that
 * entry. Rejects with FileError.
 */
export async function readCommittedEntries(
  fileSystem: FileSystem,
  directory: string,
  range: { readonly firstIndex: number; readonly bytesMax: number },
): Promise<Entry[]> {
  const selected = await selectSegments(fileSystem, directory, range.firstIndex);
  if (!selected.ok) return [];
  const collector = new CommittedEntries(range);
  await reading(fileSystem, selected.paths, (segments) => readSegments(segments, crc32c, collector));
  return collector.committed();
}

class CommittedEntries implements RecordVisitor {
  readonly #firstIndex: number;
  readonly #entries: Entry[] = [];
  /** The index of the first entry of each term, among the entries read so far. */
  readonly #terms: { readonly index: number; readonly term: number }[] = [];
  #bytesLeft: number;
  #lastIndex = 0;
  #commit = 0;

  constructor({ firstIndex, bytesMax }: { readonly firstIndex: number; readonly bytesMax: number }) {
    this.#firstIndex = firstIndex;
    this.#bytesLeft = bytesMax;
  }

  committed(): Entry[] {
    return this.#entries.filter(({ index }) => index <= this.#commit);
  }

  record(type: number, bytes: Uint8Array, start: number, end: number): RecordProblem | undefined {
    if (type === RecordType.Entry) {
      const entry = decodeEntry(bytes, start, end);
      if (entry === undefined) return STOP;
      this.#add(entry);
    } else if (type === RecordType.State) {
      const commit = decodeHardState(bytes, start, end)?.commit ?? 0;
      if (commit <= this.#lastIndex) this.#commit = Math.max(this.#commit, commit);
    } else if (type === RecordType.Snapshot) {
      const snapshot = decodeSnapshot(bytes, start, end);
      if (snapshot === undefined) return STOP;
      if (this.#termAt(snapshot.index) === snapshot.term) this.#commit = Math.max(this.#commit, snapshot.index);
      else if (snapshot.index >= this.#firstIndex) return STOP;
    }
    return this.#bytesLeft <= 0 && this.#commit >= this.#entries.at(-1)!.index ? STOP : undefined;
  }

  #add(entry: Entry): void {
    const { index, term } = entry;
    while ((this.#entries.at(-1)?.index ?? 0) >= index) this.#bytesLeft += entryBytes(this.#entries.pop()!);
    while ((this.#terms.at(-1)?.index ?? 0) >= index) this.#terms.pop();
    if (this.#terms.at(-1)?.term !== term) this.#terms.push({ index, term });
    this.#lastIndex = index;
    if (this.#bytesLeft <= 0 || index !== this.#firstIndex + this.#entries.length) return;
    this.#entries.push(entry);
    this.#bytesLeft -= entryBytes(entry);
  }

  #termAt(index: number): number | undefined {
    return index > this.#lastIndex ? undefined : this.#terms.findLast((first) => first.index <= index)?.term;
  }
}
