/**
 * The result of a survey, which reads a data directory without changing it (ADR 0061). For a damaged file, the facts
 * include whatever could still be read from it.
 */
import type { LogPosition } from "../../etcd/state/apply/log-outline.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import type { MarkerValues } from "./markers.ts";

/** `damaged`: the file's bytes differ from what was written. `unreadable`: the disk returns EIO. */
export type FileState = "absent" | "intact" | "damaged" | "unreadable";

export interface Owner {
  readonly memberId: bigint;
  readonly clusterId: bigint;
}

/**
 * What a survey found out about the WAL. Only `state`, `problem`, `owner` and `hasHole` are filled in for a WAL that is
 * not intact.
 */
export interface LogFacts {
  readonly state: FileState;
  /** Describes why the WAL is damaged or unreadable. */
  readonly problem: string | undefined;
  /** The member and cluster IDs from the start of any WAL segment. */
  readonly owner: Owner | undefined;
  /** The position of the newest committed snapshot record in the WAL. */
  readonly snapshot: LogPosition;
  readonly lastIndex: number;
  readonly commit: number;
  /** The segment file and byte offset at which the WAL ends, for error messages. */
  readonly end: string;
  /** The cluster's members after the last WAL entry, by ID. The value is true for a learner. */
  readonly roles: ReadonlyMap<bigint, boolean>;
  /** The first index at which the WAL shows its owner as a cluster member. Infinity if there is no such index. */
  readonly joinedIndex: number;
  /** True if a restore wrote the WAL, and the WAL records no election since. */
  readonly isRestored: boolean;
  /**
   * True if the WAL's last term contains a sync mark (`sync-mark.ts`). Only etcd-ts writes sync marks, so this shows
   * that etcd did not write last.
   */
  readonly isTermMarked: boolean;
  /** True if the damage is a hole: a run of zeros in the last WAL segment, followed by later writes. */
  readonly hasHole: boolean;
}

/** The position of a database's last applied entry, and the cluster membership at that position. */
export interface DatabaseContents extends LogPosition {
  readonly members: readonly Member[];
  readonly removedIds: ReadonlySet<bigint>;
}

/** What a survey found out about the database. An empty file counts as absent. */
export interface DatabaseFacts extends DatabaseContents {
  readonly state: FileState;
  readonly problem: string | undefined;
  /**
   * Normally `member/snap/db`. If a crash interrupted the installation of a snapshot, the path of the database received
   * from the leader.
   */
  readonly path: string;
  /** The reason why this release cannot open the database, even though the file is intact. */
  readonly unsupported: string | undefined;
  /** Describes the damage if one of the two bbolt meta pages is damaged. That page may have been the newer one. */
  readonly metaProblem: string | undefined;
  /** The IDs of the members for which the database records a CORRUPT alarm. */
  readonly corruptIds: readonly bigint[];
  /** True if the database has page checksums, which means that etcd-ts wrote to it last. */
  readonly isSealed: boolean;
  /** True if the file is only a partly written new, empty database. */
  readonly isUnfinished: boolean;
  /** The file's `FileStat.identity`. Empty if unknown. */
  readonly identity: string;
  readonly isAuthEnabled: boolean;
  /** True if a restore wrote the database, and no leader's entry has been applied to it since. */
  readonly isRestored: boolean;
}

export interface Marker<T> {
  readonly state: FileState;
  /** The parsed content. Undefined unless the marker (`markers.ts`) is intact. */
  readonly value: T | undefined;
}

export type Markers = { readonly [Name in keyof MarkerValues]: Marker<MarkerValues[Name]> };

export interface Facts {
  readonly dirs: Readonly<Record<"root" | "member" | "wal" | "snap" | "db", string>>;
  readonly log: LogFacts;
  readonly database: DatabaseFacts;
  readonly markers: Markers;
  /** The paths of the damaged or unreadable files that hold markers. */
  readonly faultyMarkerPaths: readonly string[];
  /** The file names in `member/snap`. Undefined if that directory does not exist. */
  readonly snapNames: readonly string[] | undefined;
  /** True if the operator has vouched for this data (`recovery/markers/vouch.ts`). */
  readonly isVouched: boolean;
  /** True if the file `restore.unfinished` exists. */
  readonly isRestoring: boolean;
  /**
   * True if `restore.unfinished` names a directory, which means that a restore has started to move the old data there.
   */
  readonly isReplacing: boolean;
  /** If there is no WAL and no data, a folder nearby that holds a member's data (`recovery/survey/nearby-data.ts`). */
  readonly nearbyData: string | undefined;
  /**
   * A WAL in `member/wal` that is not used because `--wal-dir` points elsewhere, with the index of its newest snapshot
   * record.
   */
  readonly hiddenLog: { readonly path: string; readonly snapshotIndex: number | undefined } | undefined;
}

export function isFaulty({ state }: { readonly state: FileState }): boolean {
  return state === "damaged" || state === "unreadable";
}
