/**
 * What a source's history says about deleted keys, without their values. read-timeline.ts reads it; deletions.ts,
 * gaps.ts, members.ts and readings.ts interpret it without I/O.
 */
import type { ObjectKey } from "../../kubernetes/object-key.ts";
import { folderOf } from "../rewind/read-keys.ts";
import type { Owner } from "../rewind/stored-object.ts";

/** One key from its creation to its deletion. A key that is created again has another lifetime. */
export interface Lifetime {
  readonly key: string;
  /** Undefined if the key does not belong to Kubernetes. */
  readonly path: ObjectKey | undefined;
  readonly createRevision: number;
  /** The revision at which the deletion began: the first with a `deletionTimestamp`, or else `end`. */
  readonly start: number;
  /** The first revision without the key. Infinity if it is still terminating. */
  readonly end: number;
  /**
   * False if history lacks the deletion, as a snapshot from before it does. `end` is then the first revision missed.
   */
  readonly isObserved: boolean;
  /** True if the cluster has this key again, in a later lifetime. */
  readonly isBack: boolean;
  /** True if the cluster lacks the key or is about to, and this is its last lifetime. */
  readonly isMissing: boolean;
  /** Empty for a plain key or an unreadable object. */
  readonly uid: string;
  readonly isEncrypted: boolean;
  readonly owners: readonly Owner[];
  /** True if it has owners, and neither the cluster nor this history has any of them. */
  readonly isOrphan: boolean;
  /** For a claim, the key of its volume. */
  readonly volumeKey: string | undefined;
  /** True for a volume that Kubernetes deletes after its claim. */
  readonly isReclaimed: boolean;
  /** True if it is never restored, as an Event, a leased key or a controller's Pod. */
  readonly isTransient: boolean;
  readonly isSelected: boolean;
  readonly isExcluded: boolean;
  /** Why it is unknown whether the labels select it. */
  readonly undecided: string | undefined;
}

/** A range of revisions that the source can read, with both ends included. */
export interface Period {
  readonly from: number;
  readonly to: number;
}

export interface Timeline {
  readonly lifetimes: readonly Lifetime[];
  /** Newest first. */
  readonly periods: readonly Period[];
  /** The keys that the cluster has, each with the revision of its creation. */
  readonly current: ReadonlyMap<string, { readonly createRevision: number }>;
  /** The revisions that delete keys or prepare their deletion, in order. */
  readonly deleting: readonly number[];
  /** The revisions that a cluster writes without a user, such as Events and lease renewals, in order. */
  readonly background: readonly number[];
  /** The writes that someone who is deleting keys does not make, in order: creations, and updates of plain keys. */
  readonly edits: readonly { readonly revision: number; readonly key: string }[];
  /** Known times of revisions, in order. */
  readonly clock: readonly { readonly revision: number; readonly timeMs: number }[];
}

/** Returns the newest revision up to `revision` that the source can read. */
export function readableRevision({ periods }: Timeline, revision: number): number | undefined {
  const period = periods.find(({ from }) => from <= revision);
  return period && Math.min(revision, period.to);
}

/** Returns the deepest folder that contains all the keys. */
export function commonFolder(keys: readonly string[]): string {
  let folder = folderOf(keys[0]!);
  for (const key of keys) while (!key.startsWith(folder)) folder = folderOf(folder.slice(0, -1));
  return folder;
}
