/**
 * Sizes of entries, as they count against the limits of Config.
 *
 * Limits on uncommitted and in-flight data count payload bytes only, so that an empty entry is never refused.
 */
import { sizeOfEntry } from "../../proto/generated/raft.ts";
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
 * End (exclusive) of the longest run from `from` that stays within maxSize bytes; at least one entry when there is one.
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
