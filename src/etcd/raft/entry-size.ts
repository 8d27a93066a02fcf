/**
 * Sizes of entries, as they count against the limits of Config.
 *
 * Limits on uncommitted and in-flight data count payload bytes only, so that an empty entry is never dropped.
 */
import { sizeOfEntry } from "../../base/proto/generated/raft.ts";
import type { Entry } from "./types.ts";

/** Bytes of the encoded entry. */
export function entrySize(entry: Entry): number {
  return sizeOfEntry(entry);
}

/** Bytes of all encoded entries. */
export function entriesSize(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entrySize(entries[i]!);
  return size;
}

/** Bytes of all payloads. */
export function payloadsSize(entries: readonly Entry[]): number {
  let size = 0;
  for (let i = 0; i < entries.length; i++) size += entries[i]!.data.length;
  return size;
}

/**
 * Returns the exclusive end of the longest prefix of entries[from, to) that fits in maxSize bytes. The prefix has at
 * least one entry unless the range is empty.
 */
export function limitedEnd(entries: readonly Entry[], from: number, to: number, maxSize: number): number {
  if (from >= to) return from;
  let size = entrySize(entries[from]!);
  for (let end = from + 1; end < to; end++) {
    size += entrySize(entries[end]!);
    if (size > maxSize) return end;
  }
  return to;
}
