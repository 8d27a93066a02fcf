/**
 * The contract between the console's page and its server. A call is `POST /api/NAME` with a JSON object. The response
 * is newline-delimited JSON, one {@link Line} per line. Keys are encoded with `rawText()`, which preserves binary keys.
 *
 * Over 500 lines because it is the whole contract, which both sides compile against. It has no logic.
 */

import type { ClusterLoad } from "../../base/client-load.ts";

/** All request parameters. A name has the same type and meaning in every call. */
export interface Params {
  key: string;
  prefix: string;
  namespace: string;
  /** The pagination cursor: the `next` field of the previous page. */
  cursor: string;
  /** A case-insensitive substring to search for in keys. */
  query: string;
  value: string;
  by: string;
  id: string;
  action: string;
  revision: number;
  /** A comma-separated list of revisions. */
  revisions: string;
  /**
   * Reads the backup archive's state at this time instead of the main source (the cluster or file that the console was
   * started on).
   */
  timeMs: number;
  history: string;
  /** As `history --since`. */
  since: string;
  /** The number of keys that the user confirmed. The write fails if the actual number differs. */
  count: number;
  /** How many parts of the backup to search for deleted keys, from the newest on. Each may replay a base. */
  depth: number;
  /**
   * How much of the listing is loaded so far, as computed by `listWeight()` in key-names.ts. It determines the size of
   * the next page of results.
   */
  loaded: number;
  ttlSeconds: number;
  user: string;
  role: string;
  password: string;
  access: string;
  /**
   * In a copy or import, `from` is the old name and `to` the new one. In a permission, they are the key range: `to` is
   * empty for a single key, and a zero byte for no upper bound.
   */
  from: string;
  to: string;
  allowLockOut: boolean;
  format: string;
  deletesNew: boolean;
  /** As `--controllers-restarted`. */
  isRestarted: boolean;
  detachesLeases: boolean;
  raw: boolean;
  reveal: boolean;
  managedFields: boolean;
}

type Optional<Name extends keyof Params> = { readonly [N in Name]?: Params[N] | undefined };
type Call<Needs extends keyof Params, Takes extends keyof Params, Result, Event = Progress> = {
  params: Pick<Params, Needs> & Optional<Takes>;
  result: Result;
  event: Event;
};
type At = "revision" | "timeMs" | "history";
type Shown = "reveal" | "managedFields" | "raw";
type Selected = "key" | "prefix" | "namespace";

/**
 * Selects which state to read: a revision, or a time in the backup archive. If empty, the newest state of the main
 * source is read.
 */
export type Moment = Optional<At>;
export type Display = Optional<Shown>;
export type Selection = Optional<Selected>;

export interface Calls {
  session: Call<never, never, Session>;
  overview: Call<never, never, Overview>;
  fullCheck: Call<never, never, Health>;
  clients: Call<never, never, ClusterLoad>;
  count: Call<never, "key" | "prefix", { count: number; revision: number }>;
  folder: Call<"prefix", At | "cursor" | "loaded", Listing>;
  search: Call<"query", At | "cursor" | "loaded", Listing>;
  deleted: Call<"query", At | "depth", DeletedKeys>;
  value: Call<"key", At | Shown, KeyDetail | null>;
  versions: Call<"key", At, Versions>;
  /**
   * Looks up the times of revisions in the backup archive. This is a separate call so that a slow archive does not
   * delay a key's history.
   */
  versionTimes: Call<"revisions", never, Record<number, number>>;
  /** Returns the diff that `revision` made to a key. */
  change: Call<"key" | "revision", "depth" | At | Shown, ValueDiff>;
  /** Compares the keys at an earlier moment with the newest state. */
  compare: Call<"prefix", At, Comparison>;
  compareKey: Call<"key", At | Shown, ValueDiff>;
  space: Call<"prefix" | "by", never, Space>;
  activity: Call<"query", never, null, ActivityBatch>;
  pastChanges: Call<"query" | "since", never, PastChanges>;
  backups: Call<never, never, Backups>;
  /** Returns the revision that a restore to this time ends at. It needs no private key. */
  backupRevision: Call<"timeMs" | "history", never, { revision: number; warnings: readonly string[] }>;
  leases: Call<"query", never, Capped<Lease>>;
  access: Call<never, never, Access>;
  undeletePlan: Call<never, At | Selected | "isRestarted", UndeletePreview>;
  /**
   * Writes a key. `revision` is the key's expected modification revision, or 0 for a new key. A new key may be given a
   * TTL or the `id` of a lease.
   */
  put: Call<"key" | "value" | "revision", "ttlSeconds" | "id", null>;
  /** Deletes a key or a prefix. `revision` is the revision that the `count` call returned. */
  delete: Call<"revision", "key" | "prefix", null>;
  /** Streams the export file's text as events. Secrets are not masked. */
  export: Call<"prefix" | "format", At, { revision: number; isPartial: boolean }, { text: string }>;
  /** Uploads a file to import. The request body is the file. */
  upload: Call<never, never, { id: string; count: number; prefix: string | undefined }>;
  importPlan: Call<"id", "from" | "to" | "detachesLeases" | "isRestarted", Preview>;
  revertPlan: Call<never, At | "key" | "prefix" | "deletesNew" | "isRestarted", Preview>;
  copyPlan: Call<"to" | "action", "key" | "prefix", Preview>;
  planDiff: Call<"id" | "key", Shown, ValueDiff>;
  applyPlan: Call<"id", never, { written: number }>;
  changeAccess: Call<"action", "user" | "role" | "password" | "access" | "from" | "to" | "allowLockOut", null>;
  /** Returns the new lease's ID. */
  grantLease: Call<"ttlSeconds", never, string>;
  /** Returns the lease's remaining TTL in seconds. */
  renewLease: Call<"id", never, number>;
  revokeLease: Call<"id" | "count", never, null>;
  controlMember: Call<"id" | "action", never, null>;
}

export type CallName = keyof Calls;
export type ParamsOf<Name extends CallName> = Calls[Name]["params"];
export type ResultOf<Name extends CallName> = Calls[Name]["result"];
export type EventOf<Name extends CallName> = Calls[Name]["event"];
export type Line<Name extends CallName> = { event: EventOf<Name> } | { result: ResultOf<Name> } | { problem: Problem };

export interface Progress {
  keysRead: number;
}

export interface Problem {
  /**
   * `unreachable` means that the cluster does not respond. `disconnected` means that the console's own server does not
   * respond.
   */
  kind:
    | "token"
    | "forbidden"
    | "invalid"
    | "denied"
    | "compacted"
    | "conflict"
    | "lock-out"
    | "no-quorum"
    | "unreachable"
    | "disconnected"
    | "failed";
  message: string;
}

/** The first items of a possibly longer list, and the list's total length. */
export interface Capped<Item> {
  items: readonly Item[];
  total: number;
}

export interface Session {
  kind: "cluster" | "snapshot" | "data-dir" | "archive" | "export";
  /** Describes the source: its endpoints, path or URL. */
  label: string;
  warnings: readonly string[];
  backupUrl: string | undefined;
  /** True with --allow-writes, except on a standby, which never accepts writes. */
  allowWrites: boolean;
  /** True if the member is a standby, according to the last overview. */
  isStandby: boolean;
  /** The etcd user that the console logs in as. */
  user: string | undefined;
  isDemo: boolean;
  /** True under `etcd dev`, whose data is deleted when the console exits. */
  isDev: boolean;
}

/** The parts of doctor's report that the page shows. */
export interface Health {
  status: "healthy" | "warning" | "critical";
  clusterId: string | undefined;
  leaderId?: string | undefined;
  quorum: { voters: number; needed: number; available: number; tolerance: number } | undefined;
  members: readonly Member[];
  /** Starting members that are not in the member list. */
  unlisted?: readonly UnlistedMember[];
  findings: readonly Finding[];
  checks: readonly {
    name: string;
    status: "passed" | "failed" | "incomplete";
    skipped: readonly string[];
    notes?: readonly string[];
  }[];
}

export interface Member {
  id: string;
  name: string;
  role: "leader" | "follower" | "learner" | "leaderless" | "unreachable" | "unstarted";
  /** Whether the member takes part in Raft, even if the console cannot reach it. Undefined if unknown. */
  isAvailable?: boolean | undefined;
  endpoint: string | undefined;
  lagEntries: number | undefined;
  state:
    | { version: string; revision: number; sizeBytes: number; sizeInUseBytes: number; quotaBytes: number | undefined }
    | undefined;
  product?: "etcd" | "etcd-ts";
  release?: string;
  activity?: MemberActivity;
  catchUp?: { problem?: string | undefined };
  /** The replication status. Present only for a standby. */
  follow?: Follow;
}

export interface MemberActivity {
  kind: "starting" | "waiting" | "joining" | "repairing" | "restoring";
  step: string;
  isStuck: boolean;
}

export interface UnlistedMember {
  name: string;
  release: string;
  endpoint: string | undefined;
  activity: MemberActivity;
}

export interface Follow {
  state: "copying" | "following" | "connecting" | "stopped";
  source: readonly string[];
  /** The source URL that the standby is connected to. Empty if it is not connected. */
  endpoint: string;
  sourceClusterId: string;
  revision: number;
  /** The transfer progress. Present only while the standby is receiving a snapshot. */
  snapshot?: { receivedBytes: number; totalBytes: number };
  sourceRevision: number;
  lagSeconds: number;
  revisionsCopied: number;
  lastEqual?: { revision: number; timeMs: number; hash?: number | undefined };
}

export interface Finding {
  code: string;
  memberId?: string;
  severity: "critical" | "warning";
  summary: string;
  evidence: readonly string[];
  remedy: readonly { text: string; command?: readonly string[] }[];
}

/**
 * One member's chart values. A value is null if the member did not respond, lacks the metric, or had nothing to
 * measure. Latencies are 99th percentiles.
 */
export type Readings = Record<"requestsPerSecond" | "latencyMs" | "applyMs" | "syncMs" | "sizeBytes", number | null>;

export interface Sample {
  timeMs: number;
  /** The readings, by member ID. */
  members: Record<string, Readings>;
}

export interface MemberProcess {
  name: string;
  state: "running" | "stopped" | "wiped";
  /** Why the process exited, if it exited unexpectedly. */
  failure: string | undefined;
}

export interface ClusterEvent {
  /** When the console observed the event. */
  timeMs: number;
  type: "election" | "alarm" | "repair";
  tone: "good" | "info" | "warn" | "bad";
  text: string;
}

export interface Overview {
  health: Health;
  availability: "available" | "no-quorum" | "starting" | "unreachable";
  samples: readonly Sample[];
  /** The observed cluster events, newest first. */
  events: readonly ClusterEvent[];
  /** How long ago the survey began. A slow survey may report what members said at its start. */
  ageMs: number;
  /** The member processes. Defined only under `etcd dev`. */
  processes: readonly MemberProcess[] | undefined;
}

export interface Child {
  key: string;
  /** The number of keys with this prefix. Present only for a folder. */
  count?: number;
}

export interface Listing {
  children: readonly Child[];
  next: string | undefined;
  revision: number;
  /** True if permissions hide some keys. */
  isPartial: boolean;
}

/** A key's `revision` is that of its deletion, which a backup may not have recorded. */
export interface DeletedKeys extends Capped<{ key: string; revision: number | undefined }> {
  /** The oldest revision that was searched. */
  compactRevision: number;
  /** True if a greater `depth` may find more. */
  hasOlder: boolean;
  /** Set if a search of the backup has ended before the start of history. */
  limit: HistoryLimit | undefined;
}

/** Where the readable history ends, and where older revisions may be. */
export interface HistoryLimit {
  message: string;
  hint: string;
}

export interface ShownValue {
  text: string;
  language: "yaml" | "json" | "text";
  format: string;
  isSecret: boolean;
  hasManagedFields: boolean;
}

export interface KeyDetail extends ShownValue {
  bytes: number;
  version: number;
  createRevision: number;
  modRevision: number;
  lease: string | undefined;
  /** True for a Kubernetes object whose deletion has begun, which an undelete can cancel. */
  isTerminating: boolean;
  /** The exact stored text, for the editor. Absent if the value is masked or cannot be edited. */
  editable: string | undefined;
}

export interface Versions {
  /** The key's versions, newest first. */
  items: readonly { revision: number; type: ChangeType; timeMs: number | undefined }[];
  hasMore: boolean;
  compactRevision: number;
}

export type ChangeType = "created" | "changed" | "deleted";

export interface ValueDiff {
  before: ShownValue | undefined;
  after: ShownValue | undefined;
  /** True if there was an earlier value, but it has been compacted. */
  isBeforeCompacted: boolean;
  isIdentical: boolean;
}

export type DifferenceType = "added" | "changed" | "removed";
export type Comparison = Record<DifferenceType, Capped<string>> & { isPartial: boolean };

export interface Usage {
  name: string;
  keys: number;
  bytes: number;
  historyBytes: number;
}

export interface Space {
  revision: number;
  isPartial: boolean;
  hasHistory: boolean;
  total: Usage;
  groups: readonly Usage[];
  others: Usage;
  largestKeys: readonly Usage[];
  /** The breakdown of the database file. Present only when all keys of a live cluster were measured. */
  file?: DatabaseFile | undefined;
}

/** Mirrors doctor's `FileSpace`. */
export interface DatabaseFile {
  endpoint: string;
  sizeBytes: number;
  liveBytes: number;
  historyBytes: number | undefined;
  overheadBytes: number;
  freeBytes: number;
  quotaBytes: number | undefined;
  resources: readonly {
    name: string;
    liveBytes: number;
    historyBytes: number;
    growthBytesPerSecond: number;
    isRefused: boolean;
  }[];
}

export interface Change {
  key: string;
  type: ChangeType;
  revision: number;
  bytes: number;
  /** When the change arrived. Absent if it was made while no page listened. */
  timeMs?: number;
}

/**
 * Marks where a list of changes is incomplete. `limit`: the list is full. `dropped`: the console's log is full.
 * `missed`: the watch could not resume where it stopped.
 */
export interface ChangeGap {
  gap: "limit" | "dropped" | "missed";
}

export interface Rate {
  name: string;
  writesPerSecond: number;
  bytesPerSecond: number;
}

export interface PastChange {
  key: string;
  type: ChangeType | "deleting";
  revision: number;
  /** The sign is empty for an exact time. */
  time: { sign: string; timeMs: number } | undefined;
  manager: string;
}

export interface PastChanges {
  /** The newest changes, oldest first. */
  changes: readonly PastChange[];
  events: number;
  renewals: number;
  isPartial: boolean;
  warnings: readonly string[];
  /** What the signs at times and managers mean. */
  legend: readonly string[];
}

export interface ActivityBatch {
  /** The changes since the previous batch, oldest first and without values. */
  changes: readonly (Change | ChangeGap)[];
  /** True for the first batch of a call, which has the earlier changes too and replaces the page's list. */
  isFirst: boolean;
  isPartial: boolean;
  /** The write rates. Defined only in a batch that completes a measuring interval. */
  rates: { total: Rate; groups: readonly Rate[]; hottestKeys: readonly Rate[] } | undefined;
}

/** The number of changes that the page keeps. The server never sends more in one batch. */
export const CHANGES_MAX = 1000;

export type Period = Record<"from" | "to", { timeMs: number; revision: number }>;

export interface BackupHistory {
  id: string;
  /**
   * The kind of a backup history. `log` is a continuous backup. `snapshots` are scheduled snapshots without a Raft log,
   * so each restorable period is a single point in time.
   */
  kind: "log" | "snapshots";
  /** The IDs of this backup history, of those that it continues, and of the other kind of backup of each. */
  lineage: readonly string[];
  encryption: "all" | "partial" | "none";
  bytes: number;
  bases: readonly { timeMs: number }[];
  periods: readonly Period[];
  gaps: readonly Period[];
  /** Describes where this backup history came from, and what happened to it. May be empty. */
  origin: string;
  problems: readonly string[];
}

export interface Backups {
  histories: readonly BackupHistory[];
  /**
   * The IDs of the backup histories that no other one continues or replaces. If there are several, the user has to pick
   * one.
   */
  heads: readonly string[];
  problems: readonly string[];
  /** The unquoted words of the restore command. The page appends the point in time and the destination. */
  restoreCommand: readonly string[];
  /** The unquoted words of the `backup choose` command. The page appends the backup history's ID. */
  chooseCommand: readonly string[];
}

export interface Lease {
  id: string;
  /** The lease's TTLs and keys. Absent if the lease has expired or the user may not read its keys. */
  detail: { grantedTtlSeconds: number; ttlSeconds: number | undefined; keys: Capped<string> } | undefined;
}

export interface Access {
  isEnabled: boolean;
  users: readonly { name: string; roles: readonly string[] }[];
  roles: readonly { name: string; permissions: readonly Record<"access" | "keys" | "from" | "to", string>[] }[];
}

/** A pause of Kubernetes' controllers that a plan needs. A plan with an impossible one is not written. */
export interface PauseNote {
  text: string;
  isPossible: boolean;
}

export interface UndeletePreview extends Capped<{ key: string; action: string; reason: string | undefined }> {
  /** The plan's ID, for `applyPlan`. */
  id: string;
  /** Only `found` has items. `ambiguous` has readings, and `compacted` may have a limit. */
  outcome: "found" | "ambiguous" | "compacted" | "nothing";
  /** What the plan restores, which may be more than was selected. */
  selection: Selection;
  revision: number;
  timeMs: number | undefined;
  /** To choose a reading, plan again with its selection and revision. */
  readings: readonly {
    selection: Selection;
    revision: number;
    timeMs: number | undefined;
    count: number;
    examples: readonly string[];
  }[];
  /** The keys of a restored namespace or definition that stay missing. Each entry has a reading that gets `count`. */
  leftOut: readonly { text: string; selection: Selection; revision: number; count: number }[];
  /** Counts the skipped Events and Pods, which are not among the items. */
  skipped: string | undefined;
  limit: HistoryLimit | undefined;
  restorable: number;
  /** The number of keys that would stay missing or terminating. Such a plan is not written. */
  refused: number;
  pauses: readonly PauseNote[];
  existing: number;
  warnings: readonly string[];
}

export type PlanAction = "add" | "change" | "delete" | "skip" | "refuse";

/** The plan of a revert, an import or a copy: the writes that it would make. */
export interface Preview extends Capped<{ key: string; action: PlanAction; reason: string | undefined }> {
  id: string;
  counts: Record<PlanAction, number>;
  unchanged: number;
  pauses: readonly PauseNote[];
  warnings: readonly string[];
}

export const UPLOAD_LIMIT: { readonly bytes: number; readonly message: string } = {
  bytes: 64 << 20,
  message: "The console takes files of up to 64 MiB. Use etcdctl import for larger ones.",
};
