/**
 * The contract between the console's page and its server. A call is `POST /api/NAME` with a JSON object, and its
 * response is one {@link Line} of JSON per line. Keys are text as `rawText()` makes it, so binary keys lose no byte.
 */

/** All request parameters. A name has the same type and meaning in every call. */
export interface Params {
  key: string;
  prefix: string;
  namespace: string;
  /** The `next` of the previous page. */
  cursor: string;
  /** A substring of keys; case is ignored. */
  query: string;
  value: string;
  by: string;
  id: string;
  action: string;
  revision: number;
  /** Separated by commas. */
  revisions: string;
  /** Selects the archive's state at this time instead of the main source. */
  timeMs: number;
  history: string;
  /** How many keys the user confirmed. */
  count: number;
  /** The `listWeight()` of the previous pages. */
  loaded: number;
  ttlSeconds: number;
  user: string;
  role: string;
  password: string;
  access: string;
  /** An old and a new name, or a permission's range: there `to` is empty for one key, and a zero byte for no end. */
  from: string;
  to: string;
  allowLockOut: boolean;
  format: string;
  deletesNew: boolean;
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

/** Which state to read. Empty: the newest state of the main source. */
export type Moment = Optional<At>;
export type Display = Optional<Shown>;
export type Selection = Optional<Selected>;

export interface Calls {
  session: Call<never, never, Session>;
  overview: Call<never, never, Overview>;
  fullCheck: Call<never, never, Health>;
  count: Call<never, "key" | "prefix", { count: number; revision: number }>;
  folder: Call<"prefix", At | "cursor" | "loaded", Listing>;
  search: Call<"query", At | "cursor" | "loaded", Listing>;
  deleted: Call<"query", At, Capped<{ key: string; revision: number }>>;
  value: Call<"key", At | Shown, KeyDetail | null>;
  versions: Call<"key", At, Versions>;
  /** From the archive, by revision. A call of its own, so that a slow archive does not hold up the history. */
  versionTimes: Call<"revisions", never, Record<number, number>>;
  /** What `revision` did to a key. */
  change: Call<"key" | "revision", At | Shown, ValueDiff>;
  /** From a moment to the newest state. */
  compare: Call<"prefix", At, Comparison>;
  compareKey: Call<"key", At | Shown, ValueDiff>;
  space: Call<"prefix" | "by", never, Space>;
  activity: Call<"query", never, null, ActivityBatch>;
  backups: Call<never, never, Backups>;
  leases: Call<"query", never, Capped<Lease>>;
  access: Call<never, never, Access>;
  undeletePlan: Call<never, At | Selected, UndeletePreview>;
  undelete: Call<"revision" | "count", At | Selected, { restored: number }>;
  /** `revision` is the key's modification revision, or 0 for a new key, which may take a TTL or a lease's `id`. */
  put: Call<"key" | "value" | "revision", "ttlSeconds" | "id", null>;
  /** `revision` is that of the count. */
  delete: Call<"revision", "key" | "prefix", null>;
  /** The events are the file. It is not masked. */
  export: Call<"prefix" | "format", At, { revision: number; isPartial: boolean }, { text: string }>;
  /** The request's body is a file to import. */
  upload: Call<never, never, { id: string; count: number; prefix: string | undefined }>;
  importPlan: Call<"id", "from" | "to" | "detachesLeases", Preview>;
  revertPlan: Call<never, At | "key" | "prefix" | "deletesNew", Preview>;
  copyPlan: Call<"to" | "action", "key" | "prefix", Preview>;
  planDiff: Call<"id" | "key", Shown, ValueDiff>;
  applyPlan: Call<"id", never, { written: number }>;
  changeAccess: Call<"action", "user" | "role" | "password" | "access" | "from" | "to" | "allowLockOut", null>;
  /** Returns the ID. */
  grantLease: Call<"ttlSeconds", never, string>;
  /** Returns the seconds left. */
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
  /** `unreachable` is about the cluster; `disconnected` is about the console's own process. */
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

/** The first items of a list that may be longer. */
export interface Capped<Item> {
  items: readonly Item[];
  total: number;
}

export interface Session {
  kind: "cluster" | "snapshot" | "data-dir" | "archive";
  /** The endpoints, path or URL. */
  label: string;
  warnings: readonly string[];
  backupUrl: string | undefined;
  /** False for a follower, whatever the flag says. */
  allowWrites: boolean;
  /** The member has --follow, as of the last overview. */
  isFollower: boolean;
  /** The console's own etcd user. */
  user: string | undefined;
  isDemo: boolean;
}

/** The parts of doctor's report that the page shows. */
export interface Health {
  status: "healthy" | "warning" | "critical";
  clusterId: string | undefined;
  leaderId?: string | undefined;
  quorum: { voters: number; needed: number; available: number; tolerance: number } | undefined;
  members: readonly Member[];
  /** Members that are starting, and that no member list has. */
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
  /** It takes part in Raft, even if it is not reachable from here. Undefined if nothing shows that. */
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
  /** Only with --follow. */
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
  /** The URL in use; empty without a connection. */
  endpoint: string;
  sourceClusterId: string;
  revision: number;
  /** While one is received. */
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
  remedy: readonly { text: string; command?: readonly string[]; settings?: readonly string[] }[];
}

/** Null where a member did not respond, lacks the metric, or had nothing to measure. Times are 99th percentiles. */
export type Readings = Record<"requestsPerSecond" | "latencyMs" | "applyMs" | "syncMs" | "sizeBytes", number | null>;

export interface Sample {
  timeMs: number;
  /** By member ID. */
  members: Record<string, Readings>;
}

export interface MemberProcess {
  name: string;
  state: "running" | "stopped" | "wiped";
  /** Why the process exited by itself. */
  failure: string | undefined;
}

export interface ClusterEvent {
  /** When the console saw it. */
  timeMs: number;
  type: "election" | "alarm" | "repair";
  tone: "good" | "info" | "warn" | "bad";
  text: string;
}

export interface Overview {
  health: Health;
  availability: "available" | "no-quorum" | "starting" | "unreachable";
  samples: readonly Sample[];
  /** Newest first. */
  events: readonly ClusterEvent[];
  /** Only under `etcd dev`. */
  processes: readonly MemberProcess[] | undefined;
}

export interface Child {
  key: string;
  /** Only a folder has it: the number of keys with this prefix. */
  count?: number;
}

export interface Listing {
  children: readonly Child[];
  next: string | undefined;
  revision: number;
  /** Permissions hide some keys. */
  isPartial: boolean;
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
  /** The exact stored text. Absent if the value is masked, or cannot be edited. */
  editable: string | undefined;
}

export interface Versions {
  /** Newest first. */
  items: readonly { revision: number; type: ChangeType; timeMs: number | undefined }[];
  hasMore: boolean;
  compactRevision: number;
}

export type ChangeType = "created" | "changed" | "deleted";

export interface ValueDiff {
  before: ShownValue | undefined;
  after: ShownValue | undefined;
  /** There was an earlier value, but the source no longer has it. */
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
  /** Only for all keys of a live cluster. */
  file?: DatabaseFile | undefined;
}

/** As `FileSpace` of doctor. */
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
  timeMs: number;
}
export interface Rate {
  name: string;
  writesPerSecond: number;
  bytesPerSecond: number;
}

export interface ActivityBatch {
  /** Oldest first, without values. */
  changes: readonly Change[];
  isPartial: boolean;
  /** Only when an interval has ended. */
  rates: { total: Rate; groups: readonly Rate[]; hottestKeys: readonly Rate[] } | undefined;
}

/** The page keeps so many changes, so the server never sends more at once. */
export const CHANGES_MAX = 1000;

export type Period = Record<"from" | "to", { timeMs: number; revision: number }>;

export interface BackupHistory {
  id: string;
  /** Scheduled snapshots have no log: each period is a single moment. */
  kind: "log" | "snapshots";
  bytes: number;
  bases: readonly { timeMs: number }[];
  periods: readonly Period[];
  gaps: readonly Period[];
  /** How it began, and what became of it. May be empty. */
  origin: string;
  problems: readonly string[];
}

export interface Backups {
  histories: readonly BackupHistory[];
  /** The ends of the lines of descent. With more than one, the user has to pick. */
  heads: readonly string[];
  problems: readonly string[];
  /** Unquoted words, without the moment and the destination. */
  restoreCommand: readonly string[];
  /** Unquoted words, without the history. */
  chooseCommand: readonly string[];
}

export interface Lease {
  id: string;
  /** Absent if the user may not read the lease's keys. */
  detail: { grantedTtlSeconds: number; ttlSeconds: number | undefined; keys: Capped<string> } | undefined;
}

export interface Access {
  isEnabled: boolean;
  users: readonly { name: string; roles: readonly string[] }[];
  roles: readonly { name: string; permissions: readonly Record<"access" | "keys" | "from" | "to", string>[] }[];
}

export interface UndeletePreview extends Capped<{ key: string; action: string; reason: string | undefined }> {
  revision: number;
  restorable: number;
  refused: number;
  existing: number;
  warnings: readonly string[];
}

export type PlanAction = "add" | "change" | "delete" | "skip" | "refuse";

/** The plan of a revert, an import or a copy. */
export interface Preview extends Capped<{ key: string; action: PlanAction; reason: string | undefined }> {
  id: string;
  counts: Record<PlanAction, number>;
  unchanged: number;
  warnings: readonly string[];
}

export const UPLOAD_LIMIT: { readonly bytes: number; readonly message: string } = {
  bytes: 64 << 20,
  message: "The console takes files of up to 64 MiB. Use etcdctl import for larger ones.",
};
