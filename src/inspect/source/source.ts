/**
 * The one interface through which the inspection commands and the console read: a live cluster, a snapshot file, a
 * stopped data directory or a backup archive. A source never changes what it reads.
 *
 * All sources reject with the client's EtcdError for `Compacted`, `FutureRev`, `PermissionDenied` and `Aborted`, and
 * with ToolError for a file or archive that cannot be used. Calls may run concurrently.
 */
import type { Permission } from "../../client/admin/auth-client.ts";
import type { KeyValue } from "../../proto/generated/kv.ts";
import type { KeySpan } from "./key-span.ts";

/** One version of a key. In a deletion, `version` is 0 and only `key` and `modRevision` are set. */
export type Entry = Readonly<KeyValue>;

export interface Cancellable {
  readonly signal?: AbortSignal | undefined;
}

export interface ReadOptions extends Cancellable {
  /** Default: the source's newest. */
  readonly revision?: number | undefined;
}

export interface EntriesOptions extends ReadOptions {
  /** 0 or absent: all. The next page starts at `keyAfter()` of the last key, at the same revision. */
  readonly limit?: number | undefined;
  /** Values stay empty, and leases may be missing. */
  readonly keysOnly?: boolean | undefined;
}

export interface SourceView {
  /** The newest revision. */
  readonly revision: number;
  /** The parts of the requested span that the user may read, in order. */
  readonly spans: readonly KeySpan[];
  /** Permissions hide a part of the requested span. */
  readonly isPartial: boolean;
}

/** How far back one call of {@link Source.changes} reached. */
export interface Retention {
  /** Changes before this revision were not reported; 0 if none is missing. */
  readonly compactRevision: number;
  /** An archive has older history: ask again with this revision. */
  readonly earlierRevision?: number | undefined;
}

/** Bytes of keys and values, without the database's overhead. */
export interface KeySize {
  readonly key: Uint8Array;
  /** 0 for a deleted key. */
  readonly bytes: number;
  /** Of the older versions and deletions that are still stored; 0 if the source cannot tell. */
  readonly historyBytes: number;
}

export interface LeaseInfo {
  readonly id: bigint;
  readonly grantedTtlSeconds: number;
  /** Only a live cluster knows how long a lease has left. */
  readonly ttlSeconds: number | undefined;
  readonly keys: readonly Uint8Array[];
}

/** Never includes password hashes. */
export interface AccessInfo {
  readonly isEnabled: boolean;
  readonly users: readonly { readonly name: string; readonly roles: readonly string[] }[];
  readonly roles: readonly { readonly name: string; readonly permissions: readonly Permission[] }[];
}

export interface Source {
  readonly kind: "cluster" | "snapshot" | "data-dir" | "archive";
  /** What the user should know about this source, such as a damaged WAL. */
  readonly warnings: readonly string[];
  /** Set if a checksum or a record is wrong. Values may be wrong too, so they are never written back. */
  readonly damage?: string | undefined;
  /** The start of a scan. Rejects with `PermissionDenied` only if no part of the span may be read. */
  view(span: KeySpan, options?: Cancellable): Promise<SourceView>;
  /** In key order and at one revision, fetched in pages as the caller reads. */
  entries(span: KeySpan, options?: EntriesOptions): AsyncIterable<Entry>;
  count(span: KeySpan, options?: ReadOptions): Promise<number>;
  /** In key order. Sources other than a cluster also report history, and keys that have nothing else. */
  sizes(span: KeySpan, options?: ReadOptions): AsyncIterable<KeySize>;
  /** Visits the retained puts and deletions up to a revision. The changes of each key come oldest first. */
  changes(span: KeySpan, options: ReadOptions, visit: (change: Entry) => void): Promise<Retention>;
  leaseIds(options?: Cancellable): Promise<readonly bigint[]>;
  lease(id: bigint, options?: Cancellable): Promise<LeaseInfo | undefined>;
  access(options?: Cancellable): Promise<AccessInfo>;
  /** Archives only: when revisions were applied, in Unix milliseconds. Unknown ones are left out. */
  timesOf?(revisions: readonly number[]): Promise<ReadonlyMap<number, number>>;
  close(): Promise<void>;
}
