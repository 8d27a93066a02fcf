/**
 * Configuration changes inside log entries: the entry's type says whether its data is a ConfChange or a ConfChangeV2.
 * An entry without data is the empty V2 change, which leaves a joint configuration.
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { decodeIfValid } from "../../base/proto/proto-error.ts";
import { isConfChangeV2 } from "./conf-change.ts";
import { ConfChange, ConfChangeV2, type Entry, EntryType, newEntry } from "./types.ts";

/** Returns the entry that carries `change`. Without a change, returns the entry that leaves a joint configuration. */
export function confChangeEntry(change: ConfChange | ConfChangeV2 | undefined): Entry {
  if (change === undefined) return newEntry(EMPTY_BYTES, EntryType.EntryConfChangeV2);
  if (isConfChangeV2(change)) return newEntry(ConfChangeV2.encode(change), EntryType.EntryConfChangeV2);
  return newEntry(ConfChange.encode(change), EntryType.EntryConfChange);
}

/** The change in an entry of type EntryConfChange or EntryConfChangeV2, or undefined when its bytes are malformed. */
export function entryConfChange(entry: Entry): ConfChange | ConfChangeV2 | undefined {
  return entry.type === EntryType.EntryConfChange
    ? decodeIfValid(ConfChange, entry.data)
    : decodeIfValid(ConfChangeV2, entry.data);
}
