/**
 * Reads and writes the marker files that `markers.ts` defines: small status files in the data directory. Each ends with
 * the CRC32C of its text:
 *
 *   8e9e05c52164694d 155 0 0 crc32c:1c291ca3
 *   {"kind":"empty","checksum":"crc32c:5d2b6f4a"}        earlier releases ignore the field
 *
 * A file from an earlier release contains neither "checksum" nor "crc32c", and counts as intact if it can be parsed.
 */
import { utf8 } from "../base/bytes.ts";
import type { Marker } from "../core/start/facts.ts";
import { MARKERS, type MarkerValues } from "../core/start/markers.ts";
import { withClosing } from "../io/closing.ts";
import type { FileSystem } from "../io/file-system.ts";
import { isUnreadable } from "../io/uncached.ts";
import { crc32c } from "./crc32c.ts";
import { dataDir } from "./data-dir.ts";
import { readSmallFile, removeSmallFile, writeSmallFile } from "./small-file.ts";

type Name = keyof MarkerValues;

export interface MarkerLocation {
  readonly fileSystem: FileSystem;
  readonly dirs: { readonly root: string };
}

/** A marker that is not JSON is padded to this length, so that it can be overwritten in place. */
const PADDED_BYTES = 96;

export function markerPath({ dirs }: Pick<MarkerLocation, "dirs">, name: Name): string {
  return `${dirs.root}/${MARKERS[name].path}`;
}

/** Reads a marker file. EIO results in the state `unreadable`; any other I/O error rejects with FileError. */
export async function readMarker<N extends Name>(location: MarkerLocation, name: N): Promise<Marker<MarkerValues[N]>> {
  try {
    const stored = await readSmallFile(location.fileSystem, markerPath(location, name));
    if (stored === undefined) return { state: "absent", value: undefined };
    const text = verified(stored.trimEnd());
    const value = text === undefined ? undefined : MARKERS[name].parse(text);
    return { state: value === undefined ? "damaged" : "intact", value };
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return { state: "unreadable", value: undefined };
  }
}

/** Replaces a marker file atomically and durably. */
export function writeMarker<N extends Name>(location: MarkerLocation, name: N, value: MarkerValues[N]): Promise<void> {
  return writeSmallFile(location.fileSystem, markerPath(location, name), storedText(name, value));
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

/**
 * Returns the current file-system identities (inode numbers and creation times) of the `identity` marker file and the
 * snap directory, or undefined if they are unavailable. If they differ from those that the marker stores, the data
 * directory is a copy.
 */
export async function presentIdentity(
  location: MarkerLocation,
  path: string = markerPath(location, "identity"),
): Promise<string | undefined> {
  const { fileSystem, dirs } = location;
  const file = (await fileSystem.stat(path))?.identity;
  const folder = file && (await fileSystem.stat(dataDir(dirs.root, "").snap))?.identity;
  return folder && `${file} ${folder}`;
}

/**
 * Records that the directory belongs to this member. The marker is a new file, so an earlier copy of the directory that
 * is restored over it will not match.
 */
export function claimDirectory(location: MarkerLocation): Promise<void> {
  return writeSmallFile(location.fileSystem, markerPath(location, "identity"), async (newPath) =>
    storedText("identity", (await presentIdentity(location, newPath)) ?? "unknown unknown"),
  );
}

export function removeMarker(location: MarkerLocation, name: Name): Promise<void> {
  return removeSmallFile(location.fileSystem, markerPath(location, name));
}

function storedText<N extends Name>(name: N, value: MarkerValues[N]): string {
  const text = withChecksum(MARKERS[name].format(value));
  return text.endsWith("}") ? text : text.padEnd(PADDED_BYTES);
}

function withChecksum(text: string): string {
  const sum = `crc32c:${crc32c(utf8(text), 0).toString(16).padStart(8, "0")}`;
  return text.endsWith("}") ? `${text.slice(0, -1)},"checksum":"${sum}"}` : `${text} ${sum}`;
}

/** Returns the text without its checksum, or undefined if the checksum is wrong. */
function verified(stored: string): string | undefined {
  if (!/"checksum":|[ "]crc32c:/.test(stored)) return stored;
  const text = stored.replace(/,"checksum":"crc32c:\w{8}"(})$| crc32c:\w{8}$/, "$1");
  return withChecksum(text) === stored ? text : undefined;
}
