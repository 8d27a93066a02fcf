/**
 * The field `origin` of a member's record, which says where its data came from. A restore needs only read
 * access to the archive, so it stores the origin here, and the member that starts the next backup history writes it to
 * the archive. etcd ignores the file.
 */

import type { FileSystem } from "../../../base/io/file-system.ts";
import type { Member } from "../../../etcd/state/membership/member.ts";
import { readMarker, writeMarker } from "../../markers/marker-file.ts";
import type { Point } from "../archive/object-names.ts";
import type { Parent } from "./note.ts";

/** The end of a backup history at the time of a restore. */
export interface Sighting {
  readonly history: string;
  readonly end: Point;
  /**
   * True if the operator deliberately discarded this history's latest changes. The restored cluster then supersedes
   * this history even if it grows further before that cluster starts.
   */
  readonly isDiscarded: boolean;
}

interface SourceAddresses {
  /** The peer and client URLs of the members that the restored data had. Absent or empty if they are not known. */
  readonly addresses?: readonly string[] | undefined;
}

export interface RestoreOrigin extends SourceAddresses {
  readonly kind: "restore";
  readonly parent: Parent;
  /**
   * The ends of the parent history, and of all histories that no other history supersedes. Empty if the archive was not
   * read, as in a recovery from data directories alone.
   */
  readonly sightings: readonly Sighting[];
  /**
   * The next sequence number for lineage notes (`note.ts`) at the time of the restore. If an operator chooses a backup
   * history later, that note has a higher number, and overrules the restore.
   */
  readonly sequence?: number | undefined;
}

export type Origin =
  /**
   * A new cluster, a cluster restored from a snapshot file, or the first copy that a standby made of its source
   * cluster.
   */
  | ({ readonly kind: "empty" | "snapshot" | "copy" } & SourceAddresses)
  | RestoreOrigin
  /**
   * The member has found its own Raft log in this backup history, in the archive at `url`. `isEnded` means that its
   * backup was ended on purpose.
   */
  | { readonly kind: "history"; readonly history: string; readonly url?: string | undefined; readonly isEnded?: true };

export function addressesOf(members: Iterable<Pick<Member, "peerURLs" | "clientURLs">>): string[] {
  return [...members].flatMap(({ peerURLs, clientURLs }) => [...peerURLs, ...clientURLs]);
}

export function saveOrigin(fileSystem: FileSystem, dataDir: string, origin: Origin): Promise<void> {
  return writeMarker({ fileSystem, dirs: { root: dataDir } }, "origin", JSON.stringify(origin));
}

/**
 * Reads the origin. A damaged one is treated as absent. That can cause a warning or an error, but the
 * member then never records as certain that its backup history supersedes another.
 */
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

/** Validates a parsed origin. May throw instead of returning false if fields are missing. */
function isWellFormed(origin: Origin): boolean {
  if (origin.kind === "history") return typeof origin.history === "string";
  if (origin.kind !== "restore") return ["empty", "snapshot", "copy"].includes(origin.kind);
  const points = [origin.parent, ...origin.sightings.map(({ end }) => end)];
  return points.every(({ index, revision }) => Number.isSafeInteger(index) && Number.isSafeInteger(revision));
}

/** Returns the ID of the backup history whose data the directory holds or continues. */
export function historyOfOrigin(origin: Origin | undefined): string | undefined {
  return origin?.kind === "restore" ? origin.parent.history : origin?.kind === "history" ? origin.history : undefined;
}
