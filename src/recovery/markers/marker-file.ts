/**
 * Reads and writes single markers (`recovery/rules/markers.ts`), whether they are fields of the member's record or
 * files.
 */
import { utf8 } from "../../base/bytes.ts";
import { withClosing } from "../../base/io/closing.ts";
import { removeSmallFile, writeSmallFile } from "../../etcd/disk/small-file.ts";
import type { Marker } from "../rules/facts.ts";
import { type FileValues, MARKER_FILES, type MarkerValues, RECORD_PATH } from "../rules/markers.ts";
import { readChecked, withChecksum } from "./checked-text.ts";
import { type MarkerLocation, markerOf, readRecord, updateRecord } from "./member-record.ts";

export type { MarkerLocation };

type Name = keyof MarkerValues;

/** The WAL mark is padded to this length, so that it can be overwritten in place. */
const PADDED_BYTES = 96;

export function markerPath({ dirs }: Pick<MarkerLocation, "dirs">, name: Name): string {
  return `${dirs.root}/${isFile(name) ? MARKER_FILES[name].path : RECORD_PATH}`;
}

/** Reads a marker. EIO results in the state `unreadable`; any other I/O error rejects with FileError. */
export async function readMarker<N extends Name>(location: MarkerLocation, name: N): Promise<Marker<MarkerValues[N]>> {
  const known: Name = name;
  const marker = isFile(known)
    ? await readChecked<unknown>(location.fileSystem, markerPath(location, known), MARKER_FILES[known].parse)
    : markerOf(await readRecord(location), known);
  return marker as Marker<MarkerValues[N]>;
}

/** Replaces a marker atomically and durably. */
export function writeMarker<N extends Name>(location: MarkerLocation, name: N, value: MarkerValues[N]): Promise<void> {
  if (!isFile(name)) return updateRecord(location, { [name]: value });
  return writeSmallFile(location.fileSystem, markerPath(location, name), storedText(name, value as never));
}

/**
 * Overwrites the `walMark` marker, which records how far the WAL has reached, with a single write inside its first
 * sector. {@link writeMarker} must have created the file. Without `syncs`, the update survives a killed process but not
 * a power failure.
 */
export async function overwriteWalMark(
  location: MarkerLocation,
  mark: MarkerValues["walMark"],
  { syncs }: { readonly syncs: boolean },
): Promise<void> {
  const file = await location.fileSystem.open(markerPath(location, "walMark"), "write");
  await withClosing(file, async () => {
    await file.writev([utf8(storedText("walMark", mark))], 0);
    if (syncs) await file.datasync();
  });
}

export function removeMarker(location: MarkerLocation, name: Name): Promise<void> {
  if (!isFile(name)) return updateRecord(location, { [name]: undefined });
  return removeSmallFile(location.fileSystem, markerPath(location, name));
}

function isFile(name: Name): name is keyof FileValues {
  return name in MARKER_FILES;
}

function storedText<N extends keyof FileValues>(name: N, value: FileValues[N]): string {
  const text = withChecksum(MARKER_FILES[name].format(value));
  return name === "walMark" ? text.padEnd(PADDED_BYTES) : text;
}
