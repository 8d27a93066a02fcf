/** What a survey of a data directory returns (ADR 0061). A damaged file comes with all that it still proves. */
import type { Member } from "../membership/member.ts";
import type { MarkerValues } from "./markers.ts";

/** `damaged`: it has other bytes than were written. `unreadable`: the disk returns EIO. */
export type FileState = "absent" | "intact" | "damaged" | "unreadable";

export interface LogPosition {
  readonly index: number;
  /** 0 if unknown. */
  readonly term: number;
}

export interface Owner {
  readonly memberId: bigint;
  readonly clusterId: bigint;
}

export interface LogFacts {
  readonly state: FileState;
  /** Why it is damaged or unreadable. */
  readonly problem: string | undefined;
  /** From the head of any segment. The fields below are empty unless the log is intact. */
  readonly owner: Owner | undefined;
  /** Its newest committed snapshot record. */
  readonly snapshot: LogPosition;
  readonly lastIndex: number;
  readonly commit: number;
  /** The segment and the offset at which it ends. */
  readonly end: string;
  /** The members after its last entry: true for a learner. */
  readonly roles: ReadonlyMap<bigint, boolean>;
  /** The first index at which it has its owner as a member; infinite if there is none. */
  readonly joinedIndex: number;
  /** A restore wrote it, and it has seen no election since. */
  readonly isRestored: boolean;
  /** Its last term has a sync mark, which only this server writes. */
  readonly isTermMarked: boolean;
  /** Its damage is a run of zeros in the last segment, with later writes after it. */
  readonly hasHole: boolean;
}

/** A database's last applied entry, and its members there. */
export interface DatabaseContents extends LogPosition {
  readonly members: readonly Member[];
  readonly removedIds: ReadonlySet<bigint>;
}

/** An empty file counts as absent. */
export interface DatabaseFacts extends DatabaseContents {
  readonly state: FileState;
  readonly problem: string | undefined;
  /** `member/snap/db`, or a database from the leader that a crash kept from replacing it. */
  readonly path: string;
  /** Why this release cannot open it, although it is intact. */
  readonly unsupported: string | undefined;
  /** What is wrong with its other meta page, which may have been the newer one. */
  readonly metaProblem: string | undefined;
  /** The members for which it records a CORRUPT alarm. */
  readonly corruptIds: readonly bigint[];
  /** This server wrote it last. */
  readonly isSealed: boolean;
  /** It is no more than a part of a new, empty database. */
  readonly isUnfinished: boolean;
}

export interface Marker<T> {
  readonly state: FileState;
  /** Undefined unless it is intact. */
  readonly value: T | undefined;
}

export type Markers = { readonly [Name in keyof MarkerValues]: Marker<MarkerValues[Name]> };

export interface Facts {
  readonly dirs: Readonly<Record<"root" | "member" | "wal" | "snap" | "db", string>>;
  readonly log: LogFacts;
  readonly database: DatabaseFacts;
  readonly markers: Markers;
  /**
   * The files were copied or restored, and the member has not caught up since: the marker `identity` is another file's.
   */
  readonly isCopy: boolean;
  /** The names in `member/snap`; undefined if that folder is absent. */
  readonly snapNames: readonly string[] | undefined;
  /** `restore.unfinished` exists. */
  readonly isRestoring: boolean;
  /** It names a folder: a restore has begun to move the old data there. */
  readonly isReplacing: boolean;
  /** There is no log, and `member` holds a data directory of its own, as after a restore into that folder. */
  readonly isNested: boolean;
  /** A log in `member/wal` that `--wal-dir` hides, with the index of its newest snapshot record. */
  readonly hiddenLog: { readonly path: string; readonly snapshotIndex: number | undefined } | undefined;
}

export function isFaulty({ state }: { readonly state: FileState }): boolean {
  return state === "damaged" || state === "unreadable";
}
