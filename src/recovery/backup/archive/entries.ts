/**
 * Encodes consecutive Raft entries for a segment of a backup archive, and computes anchors. An anchor is a short hash
 * that identifies a Raft log at an index, and so links a segment to the one before it. Numbers are big-endian.
 *
 *   | type (1) | term (8) | length (8) | data |
 */
import { putUint64, uint64At } from "../../../base/uint64.ts";
import { type Entry, EntryType } from "../../../etcd/raft/types.ts";
import { RaftRequestReader } from "../../../etcd/state/apply/raft-request.ts";
import { sha256 } from "./envelope.ts";

const HEADER_BYTES = 17;

/** The anchor that is stored if the writer did not have the entries to compute one. */
export const UNKNOWN_ANCHOR = "0";

export function entryBytes(entry: Entry): number {
  return HEADER_BYTES + entry.data.length;
}

/** Encodes an entry at offset `at`, and returns the offset after it. */
export function writeEntry(into: Uint8Array, at: number, entry: Entry): number {
  into[at] = entry.type;
  putUint64(into, at + 1, entry.term);
  putUint64(into, at + 9, entry.data.length);
  into.set(entry.data, at + HEADER_BYTES);
  return at + entryBytes(entry);
}

export function encodeEntries(entries: readonly Entry[]): Uint8Array {
  const bytes = new Uint8Array(entries.reduce((sum, entry) => sum + entryBytes(entry), 0));
  let at = 0;
  for (const entry of entries) at = writeEntry(bytes, at, entry);
  return bytes;
}

/** Decodes the entries that follow `afterIndex`. Their `data` fields are views into `bytes`. */
export function decodeEntries(bytes: Uint8Array, afterIndex: number): Entry[] {
  const entries: Entry[] = [];
  for (let at = 0, index = afterIndex + 1; at < bytes.length; index++) {
    const end = at + HEADER_BYTES + uint64At(bytes, at + 9);
    const data = new Uint8Array(bytes.buffer, bytes.byteOffset + at + HEADER_BYTES, end - at - HEADER_BYTES);
    entries.push({ type: bytes[at] as EntryType, term: uint64At(bytes, at + 1), index, data });
    at = end;
  }
  return entries;
}

/**
 * Returns the anchor after `entries`, given the anchor before them. It hashes the last non-empty entry and the empty
 * entries after it, so it does not depend on how the log was split into segments. It includes the request ID, because
 * indexes and terms repeat after a restore. It excludes keys and values, because anchors are readable in an encrypted
 * archive.
 */
export function anchorAfter(previous: string, entries: readonly Entry[]): string {
  const last = entries.findLastIndex(({ data }) => data.length > 0);
  if (last < 0 && previous === UNKNOWN_ANCHOR) return UNKNOWN_ANCHOR;
  let anchor = last < 0 ? previous : identityOf(entries[last]!);
  for (const { index, term } of entries.slice(Math.max(last, 0)))
    anchor = sha256(`${anchor} ${index} ${term}`).slice(0, 16);
  return anchor;
}

function identityOf({ type, data }: Entry): string {
  if (type !== EntryType.EntryNormal) return sha256(data);
  const request = new RaftRequestReader();
  request.read(data);
  return `${request.idPrefix} ${request.idSuffix} ${data.length}`;
}

export function anchorsDiffer(a: string, b: string): boolean {
  return a !== b && a !== UNKNOWN_ANCHOR && b !== UNKNOWN_ANCHOR;
}
