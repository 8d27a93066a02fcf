/**
 * Where the data of a data directory came from, in `member/backup-origin`. A restore needs only read access to the
 * archive, so the member that begins the next history carries this knowledge there. etcd ignores the file.
 */
import type { FileSystem } from "../../io/file-system.ts";
import { readMarker, writeMarker } from "../../storage/marker-file.ts";
import type { Point } from "../archive/object-names.ts";
import type { Parent } from "./note.ts";

/** The end of a history, as a restore saw it. */
export interface Sighting {
  readonly history: string;
  readonly end: Point;
  /** The operator has set its last changes aside, so further ones do not matter until the new cluster runs. */
  readonly isDiscarded: boolean;
}

export interface RestoreOrigin {
  readonly kind: "restore";
  readonly parent: Parent;
  /** Empty if the archive was not read, as in a recovery from data directories alone. */
  readonly sightings: readonly Sighting[];
  /** A choice that is made after the restore overrules it. */
  readonly sequence?: number | undefined;
}

export type Origin =
  /** A new cluster, one that was restored from a snapshot file, or a follower's first copy of its source. */
  | { readonly kind: "empty" | "snapshot" | "copy" }
  | RestoreOrigin
  /** The member has found its own log in this history. */
  | { readonly kind: "history"; readonly history: string };

export function saveOrigin(fileSystem: FileSystem, dataDir: string, origin: Origin): Promise<void> {
  return writeMarker({ fileSystem, dirs: { root: dataDir } }, "origin", JSON.stringify(origin));
}

/** A damaged file counts as none, which leads to a warning or a refusal but never to a certain claim. */
export async function loadOrigin(fileSystem: FileSystem, dataDir: string): Promise<Origin | undefined> {
  return parseOrigin((await readMarker({ fileSystem, dirs: { root: dataDir } }, "origin")).value);
}

export function parseOrigin(text: string | undefined): Origin | undefined {
  try {
    const origin = JSON.parse(text ?? "null") as Origin | null;
    return origin !== null && isWellFormed(origin) ? origin : undefined;
  } catch {
    return undefined;
  }
}

/** May throw for a value of another shape. */
function isWellFormed(origin: Origin): boolean {
  if (origin.kind === "history") return typeof origin.history === "string";
  if (origin.kind !== "restore") return ["empty", "snapshot", "copy"].includes(origin.kind);
  const points = [origin.parent, ...origin.sightings.map(({ end }) => end)];
  return points.every(({ index, revision }) => Number.isSafeInteger(index) && Number.isSafeInteger(revision));
}

/** The history whose data the directory holds or continues. */
export function historyOfOrigin(origin: Origin | undefined): string | undefined {
  return origin?.kind === "restore" ? origin.parent.history : origin?.kind === "history" ? origin.history : undefined;
}
