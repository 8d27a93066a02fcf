/**
 * The interface through which the inspection commands and the console read data. A source is a live cluster, a snapshot
 * file, a stopped data directory, a backup archive or an export. A source never modifies its data.
 *
 * All sources reject with the client's EtcdError for `Compacted`, `FutureRev`, `PermissionDenied` and `Aborted`, and
 * with ToolError for a file or archive that cannot be used. Calls may run concurrently.
 */

import type { KeyValue } from "../../../base/proto/generated/kv.ts";
import type { Permission } from "../../../client/admin/auth-client.ts";
import type { Point } from "../../../recovery/backup/archive/object-names.ts";
import type { KeySpan } from "./key-span.ts";

/** One version of a key. In a deletion, `version` is 0 and only `key` and `modRevision` are set. */
export type Entry = Readonly<KeyValue>;

export interface Cancellable {
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends Cancellable {
  /** The revision to read. Default: the source's newest revision. */
  readonly revision?: number | undefined;
}

export interface EntriesOptions extends ReadOptions {
  /**
   * The maximum number of entries; 0 or absent means all. To read the next page, start at `keyAfter()` of the last key,
   * at the same revision.
   */
  readonly limit?: number | undefined;
  /** If true, values are left empty and lease IDs may be missing. */
  readonly keysOnly?: boolean | undefined;
}

export interface SourceView {
  /** The source's newest revision. */
  readonly revision: number;
  /** The parts of the requested span (key range) that the user may read, in order. */
  readonly spans: readonly KeySpan[];
  /** True if permissions hide part of the requested span. */
  readonly isPartial: boolean;
}

/** How far back in history one call of {@link Source.changes} reached. */
export interface Retention {
  /** Changes before this revision were not reported. 0 if no changes are missing. */
  readonly compactRevision: number;
  /** Set if a backup archive has older changes. To get them, call `changes()` again with this revision. */
  readonly earlierRevision?: number | undefined;
}

/** The revisions `from` to `revision`, including both. */
export interface ReplayRange extends Cancellable {
  readonly from: number;
  readonly revision: number;
}

/** Reads the version that a change replaced. Undefined for a creation, and if that version was compacted. */
export type Previous = () => Entry | undefined;
export type ReplayVisitor = (change: Entry, previous: Previous) => void;

/**
 * A restore that ended a continuous backup at revision `to`. A key that was created at `from` or later, and is missing
 * after `to`, was discarded by that restore.
 */
export interface Discarded {
  readonly from: number;
  readonly to: number;
}

/** When the revisions after the previous stamp, up to this one, were applied. */
export interface Stamp {
  readonly revision: number;
  readonly timeMs: number;
  /** If false, `timeMs` is only an upper bound. */
  readonly isExact: boolean;
}

export interface Restore {
  /** The revision whose data was restored. */
  readonly revision: number;
  /** The end of the earlier backup history, and the start of the restored cluster's. */
  readonly end: Point;
  readonly start: Point;
}

export interface WindowTimes {
  /** The last revision that is known to be older than the window. Undefined if the backup begins later. */
  readonly before: number | undefined;
  /** In order of revision. */
  readonly stamps: readonly Stamp[];
  /** The restores in the window, newest first. */
  readonly restores: readonly Restore[];
  readonly end: Point;
  /** False if revisions after `end` may have been applied before its time. */
  readonly isEndExact: boolean;
}

/** Where a source's history ends. */
export interface HistoryLimit {
  /** A clause such as `history before revision 812 was compacted`. */
  readonly message: string;
  /** Where older revisions may be, and how to read them. */
  readonly hint: string;
  /** The URL of a live cluster's backup, if it is known. */
  readonly backupUrl?: string | undefined;
}

/** The size of one key and its values, without the database's overhead. */
export interface KeySize {
  readonly key: Uint8Array;
  /** The size of the key and its current value. 0 for a deleted key. */
  readonly bytes: number;
  /** The size of the key's older versions and deletions that are still stored. 0 if the source cannot determine it. */
  readonly historyBytes: number;
}

export interface LeaseInfo {
  readonly id: bigint;
  readonly grantedTtlSeconds: number;
  /** The remaining TTL. Undefined unless the source is a live cluster. */
  readonly ttlSeconds: number | undefined;
  readonly keys: readonly Uint8Array[];
}

/** The authentication state, users and roles. Never includes password hashes. */
export interface AccessInfo {
  readonly isEnabled: boolean;
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
}

export interface Source {
  readonly kind: "cluster" | "snapshot" | "data-dir" | "archive" | "export";
  /** Warnings to show the user about this source, such as a damaged WAL. Reading an archive can add some. */
  readonly warnings: readonly string[];
  /**
   * Describes the damage if a checksum or record is invalid. Values from a damaged source may be wrong, so they are
   * never written back to a cluster.
   */
  readonly damage?: string | undefined;
  /**
   * Returns the newest revision and the readable parts of the span; call it before a scan. Rejects with
   * `PermissionDenied` only if no part of the span is readable.
   */
  view(span: KeySpan, options?: Cancellable): Promise<SourceView>;
  /** Yields the entries in key order, all at one revision. Pages are fetched as the caller iterates. */
  entries(span: KeySpan, options?: EntriesOptions): AsyncIterable<Entry>;
  count(span: KeySpan, options?: ReadOptions): Promise<number>;
  /**
   * Yields the keys' sizes in key order. Offline sources also report history sizes, and deleted keys that still have
   * history.
   */
  sizes(span: KeySpan, options?: ReadOptions): AsyncIterable<KeySize>;
  /** Visits the retained puts and deletions up to a revision. The changes of each key are visited oldest first. */
  changes(span: KeySpan, options: ReadOptions, visit: (change: Entry) => void): Promise<Retention>;
  /**
   * Visits the puts and deletions of a range in order of revision. Returns the last revision that it covered, which is
   * lower than the range's end if the next one is compacted. `replayRange()` then continues in older history.
   */
  replay(spans: readonly KeySpan[], range: ReplayRange, visit: ReplayVisitor): Promise<number>;
  leaseIds(options?: Cancellable): Promise<readonly bigint[]>;
  lease(id: bigint, options?: Cancellable): Promise<LeaseInfo | undefined>;
  access(options?: Cancellable): Promise<AccessInfo>;
  /**
   * Returns when the revisions were applied, in Unix milliseconds, omitting unknown ones. Only sources with a
   * backup archive implement this.
   */
  timesOf?(revisions: readonly number[]): Promise<ReadonlyMap<number, number>>;
  /**
   * Returns the times of the revisions from a moment up to `revision`, or the reason why the backup cannot be used.
   * Only sources with a backup archive implement this.
   */
  timesSince?(sinceMs: number, revision: number): Promise<WindowTimes | string>;
  /** Only sources with a backup archive implement this. */
  discarded?(): Promise<readonly Discarded[]>;
  /** Implemented by sources whose history does not end at a compaction. Call it through `historyLimit()`. */
  historyLimit?(): Promise<HistoryLimit | undefined>;
  /**
   * Names the changes in a cluster's backup that its own history cannot reach, even if that is complete. A restore that
   * keeps the revision leaves such changes behind.
   */
  otherHistories?(): Promise<HistoryLimit | undefined>;
  close(): Promise<void>;
}
