/**
 * Compares the facts from a survey of the data directory with each other, and reduces them to the findings that
 * `start-table.ts` decides on. Evidence read from a damaged file counts as much as evidence from an intact file.
 *
 * `markers.ts` defines the markers, including the WAL mark.
 */

import { idHex } from "../../base/bytes.ts";
import type { DamagedPart } from "../../base/errors/damage-error.ts";
import type { WalMark } from "../../etcd/state/apply/log-outline.ts";
import { RESTORE_TERM } from "../../etcd/state/apply/log-outline.ts";
import { hasSameUrls, type Member, sortedIds } from "../../etcd/state/membership/member.ts";
import { type Facts, isFaulty } from "./facts.ts";
import { LOST, MARKER_FILES, RECORD_PATH } from "./markers.ts";
import type { Mode } from "./mode.ts";
import { repeatRefusal } from "./repair-plan.ts";
import { addressChange, newlyListed } from "./site.ts";

export const FINDINGS = {
  /**
   * The operation that is not complete: setting data aside (`move`), a restore by this member (`own-restore`), or a
   * restore by `etcdutl` (`restore`). `backup`: the data was set aside to restore the backup, and that has not begun.
   */
  pending: ["none", "move", "own-restore", "restore", "backup"],
  /**
   * The state of the WAL.
   * - `none`: there is no WAL, no data, and no sign that a member has run here.
   * - `erased`: there is no WAL and no data, but another file shows that a member has run here, or nearby.
   * - `whole`: nothing suggests that entries are missing.
   * - `behind`: in a copied data directory, the WAL ends before entries that other files show, as when a running member
   *   is copied.
   * - `doubtful`: the WAL may have lost entries, or may only lag behind the database, which is normal for an etcd
   *   follower.
   * - `short`: the WAL is readable, but has lost entries.
   * - `lost`: the WAL cannot be used at all.
   * - `misplaced`: `--wal-dir` points to a WAL that is not the database's.
   */
  log: ["none", "erased", "whole", "behind", "doubtful", "short", "lost", "misplaced"],
  /**
   * The state of the database.
   * - `missing`: the file is absent or empty, and the WAL starts at the first entry.
   * - `damaged`: the file is damaged, unreadable, or older than the WAL's newest snapshot record.
   * - `unfinished`: a power loss during the first start left the file partly written.
   * - `unsupported`: the file is intact, but this release cannot open it.
   */
  database: ["intact", "missing", "damaged", "unfinished", "unsupported"],
  /**
   * Where the data came from.
   * - `own`: this member wrote the files in place.
   * - `copied`: the files are this member's, but were copied, or put back from a file backup.
   * - `rewound`: a copy of the only member, whose clients may have seen later revisions (`isRewound()`).
   * - `restored`: a restore wrote the files, and the member has not run since.
   * - `earlier`: the database of the only voter dates from before an earlier start.
   * - `foreign`: the database belongs to a different cluster than the WAL, or the only voter's is from a later restore.
   * - `overwritten`: the database of one of several voters is from a later restore than its WAL.
   * - `swapped`: the data is one member's, but the configured name and peer URLs are another member's.
   * - `unflagged`: the data is a standby's replica of another cluster, but --follow is not set.
   * - `uncopied`: --follow is set, but the data is not a standby's replica.
   * - `discarded`: the data is a standby's replica that the operator has discarded.
   */
  origin: [
    "own",
    "copied",
    "rewound",
    "restored",
    "earlier",
    "foreign",
    "overwritten",
    "swapped",
    "unflagged",
    "uncopied",
    "discarded",
  ],
  /**
   * The member's status in its cluster.
   * - `member`: it is not known to be the only voter.
   * - `alone`: it is the only voter.
   * - `removed`: the cluster has removed it.
   * - `readmitted`: the cluster has removed it, but --join-incarnation has changed since, so it may join again.
   */
  standing: ["member", "alone", "removed", "readmitted"],
  /**
   * `changed`: the files are a copy, or the member's peer addresses have changed, or the only voter has signs of
   * members that it does not know, in --initial-cluster or from its last run. `rebound`: the member advertises the
   * URLs that its cluster has on record, and only listens elsewhere, as a new pod does.
   */
  site: ["same", "rebound", "changed"],
} as const;

export type Findings = { readonly [Name in keyof typeof FINDINGS]: (typeof FINDINGS)[Name][number] };

export interface Problem {
  readonly part: DamagedPart;
  readonly text: string;
}

/** What this process has observed that the files do not show. */
export interface Observed {
  /**
   * Damage that was detected by a read that bypassed the page cache, by the member's peers, or by a comparison with the
   * backup archive.
   */
  readonly damage?: Problem | undefined;
  readonly isRemoved?: boolean;
}

export interface Assessment extends Findings {
  /** The most serious problem, or undefined if there is none. */
  readonly problem: Problem | undefined;
  readonly logProblem: string | undefined;
  readonly databaseProblem: string | undefined;
  /** The WAL mark to use if the member continues with this WAL. Undefined if no WAL identifies the member. */
  readonly mark: WalMark | undefined;
}

export function assess(facts: Facts, mode: Mode, observed: Observed = {}): Assessment {
  const standing = standingOf(facts, mode, observed);
  const mark = ownMark(facts);
  const [database, databaseText] = assessDatabase(facts, observed);
  const stated = followMismatch(facts, mode) ?? (findSwappedMembers(facts, mode) ? "swapped" : originOf(facts, mode));
  // With the operator's word, a member goes on as a copy does, and takes the entries that it lacks from its peers.
  const isVouched = facts.isVouched && standing === "member" && facts.log.state === "intact";
  const origin = isVouched && stated === "own" ? "copied" : stated;
  // New inode numbers alone do not explain why a WAL lacks entries.
  const isExplained = isVouched || facts.markers.copy.value === "created";
  const isCopy = origin === "copied" && isExplained && observed.damage?.part !== "wal";
  const lack = isCopy ? entriesMissingFromCopy(facts, mark, { database, standing }) : undefined;
  const [log, logText] = lack === undefined ? assessLog(facts, mode, observed, mark) : (["behind", lack] as const);
  const databaseProblem = origin === "foreign" ? foreignText(facts) : databaseText;
  const isLogProblemFirst = log !== "doubtful" && logText !== undefined;
  // If there is neither a WAL nor data, the problem is attributed to the database.
  const hasNoData = log === "erased" || (facts.log.state === "absent" && facts.database.index === 0);
  const part = isLogProblemFirst && (!hasNoData || observed.damage?.part === "wal") ? "wal" : "database";
  const text = isLogProblemFirst ? logText : databaseProblem;
  const memberId = facts.log.owner?.memberId;
  const doubtIndex = Math.max(mark?.doubtIndex ?? 0, facts.database.index, 1);
  return {
    pending: pendingOf(facts),
    log,
    database,
    origin:
      origin === "copied" && log === "whole" && database === "intact" && isRewound(facts, mode) ? "rewound" : origin,
    standing,
    site: origin === "copied" ? "changed" : siteChange(facts, mode, standing),
    problem: text === undefined ? undefined : { part, text },
    logProblem: logText,
    databaseProblem,
    mark:
      memberId === undefined
        ? undefined
        : { heldIndex: 0, receivedIndex: 0, ...mark, memberId, doubtIndex: log === "doubtful" ? doubtIndex : 0 },
  };
}

/** Returns how many voters the member's own files list. A database of another cluster is ignored. */
export function knownVoters(facts: Facts, { origin }: Pick<Findings, "origin">): "one" | "several" | "unknown" {
  // Only another member can have shown that entries are lost.
  if (facts.markers.walMark.value?.heldIndex === LOST) return "several";
  const members = origin === "foreign" ? [] : facts.database.members;
  if (members.length === 0 && facts.log.roles.size === 0) return "unknown";
  return isAlone({ ...facts, database: { ...facts.database, members } }) ? "one" : "several";
}

/**
 * Detects that the data belongs to one member (`owner`) while the flags describe another member of the cluster
 * (`described`). Both the name and the peer URLs must match, because ordinary procedures change one or the other. The
 * default name never matches, because a restart needs neither flag.
 */
export function findSwappedMembers(
  { log, database }: Facts,
  { self, force }: Mode,
): { readonly owner: Member; readonly described: Member } | undefined {
  if (self === undefined || self.name === "default" || force) return undefined;
  // The WAL may contain member removals that the database has not applied yet.
  const members = database.members.filter(({ id }) => log.state !== "intact" || log.roles.has(id));
  const owner = members.find(({ id }) => id === log.owner?.memberId);
  const described = members.find((member) => member.name === self.name && hasSameUrls(self, member));
  return owner === undefined || described === undefined || owner === described ? undefined : { owner, described };
}

/**
 * Returns whether another repair is allowed today. A damaged repair record counts as `spent`, because it may have
 * recorded the last allowed repair.
 */
export function repairsLeft(record: Facts["markers"]["repairs"], nowMs: number): "on" | "spent" {
  return isFaulty(record) || repeatRefusal(record.value?.repairs ?? [], nowMs) !== undefined ? "spent" : "on";
}

function pendingOf({ markers, isRestoring, isReplacing, log, database }: Facts): Findings["pending"] {
  const [aside, accepted] = [markers.aside.value, markers.bootstrap.value];
  if (isReplacing) return "restore";
  if (aside?.isMoving === true) return "move";
  const hasNoLog = log.state === "absent";
  const isOwn = accepted?.hasRun === false && accepted.proposal.restorePoint !== "";
  if (isOwn && (isRestoring || (hasNoLog && database.state !== "absent"))) return "own-restore";
  if (!hasNoLog) return "none";
  return isRestoring ? "restore" : aside?.cause === "restore" ? "backup" : "none";
}

function siteChange(facts: Facts, { self }: Mode, standing: Findings["standing"]): Findings["site"] {
  if (self === undefined) return "same";
  if (standing !== "alone") return addressChange(facts, self);
  return facts.markers.walMark.value?.heldIndex === LOST || newlyListed(facts, self).length > 0 ? "changed" : "same";
}

/**
 * Returns the WAL mark if it applies to this WAL. It does not if it belongs to another member, or if etcd or a restore
 * has rewritten the files since the mark was written.
 */
function ownMark({ markers: { walMark }, log, database }: Facts): WalMark | undefined {
  const mark = walMark.value;
  if (mark === undefined || mark.memberId !== log.owner?.memberId) return undefined;
  const hasEtcdRun = log.state === "intact" && !log.isTermMarked && database.state === "intact" && !database.isSealed;
  if (hasEtcdRun && mark.heldIndex > log.lastIndex) return undefined;
  const isReplaced = log.isRestored && database.state === "intact" && database.index === log.lastIndex;
  return isReplaced && mark.heldIndex > log.lastIndex ? undefined : mark;
}

/**
 * For a copied data directory, describes the entries that the other files show but the WAL lacks. This is not damage,
 * because the files were copied at different times. Returns undefined if the WAL lacks nothing.
 */
function entriesMissingFromCopy(
  { dirs, log, database }: Facts,
  mark: WalMark | undefined,
  found: Pick<Findings, "database" | "standing">,
): string | undefined {
  // Reporting it here makes the start truncate the WAL at the hole. Do not do that if the database is damaged too:
  // `etcdutl recover` can use the records after the hole.
  if (log.hasHole) return found.database === "intact" ? log.problem : undefined;
  if (log.state !== "intact") return undefined;
  const end = `wal: ${dirs.wal}: the log ends with entry ${log.lastIndex}`;
  const hasDatabase = found.database === "intact" && database.term > 0 && database.index > log.lastIndex;
  const lastIndex = hasDatabase ? database.index : log.lastIndex;
  const ends = hasDatabase ? `${end} and the database with entry ${lastIndex}` : end;
  const knownIndex = Math.max(mark?.heldIndex ?? 0, mark?.doubtIndex ?? 0);
  if (knownIndex === LOST) return `${ends}, but the leader has counted on later ones`;
  if (knownIndex > Math.max(1, lastIndex)) return `${ends}, but the original had reached entry ${knownIndex}`;
  const isDoubted = found.standing === "alone" && (mark?.doubtIndex ?? 0) > 0;
  return hasDatabase || isDoubted ? `${ends}; the original may have had later ones` : undefined;
}

function assessLog(
  facts: Facts,
  mode: Mode,
  { damage }: Observed,
  mark: WalMark | undefined,
): [Findings["log"], string?] {
  const { dirs, log, database, markers, hiddenLog } = facts;
  if (log.state === "absent" && damage?.part !== "wal") return assessAbsentLog(facts, mode);
  if (log.state !== "intact") return ["lost", log.problem ?? damage!.text];
  // DIVERGES: etcd applies the old WAL to the restored data, which undoes the restore.
  const isRestored = database.term === RESTORE_TERM && database.index !== log.snapshot.index;
  if (isRestored && hiddenLog?.snapshotIndex === database.index)
    return [
      "misplaced",
      `wal: ${dirs.wal} is from before the restore of ${dirs.root}, and would undo it: ` +
        `move its files aside, and put those of ${hiddenLog.path} there`,
    ];
  // etcd applies the entries that add a new cluster's initial members while it is still writing them to the WAL. No
  // write has been acknowledged by then, so such a database may be ahead of the WAL.
  const hasOnlyMembers = database.index <= database.members.length && database.term <= RESTORE_TERM;
  // An earlier start may have seen a database with a higher index, and recorded that index in the WAL mark.
  const appliedIndex = Math.max(hasOnlyMembers ? 0 : database.index, mark?.doubtIndex ?? 0);
  const isAhead = appliedIndex > log.lastIndex;
  // Without peers, the missing entries cannot be fetched, and new entries would be mistaken for entries that the
  // database has already applied.
  const hasNoPeer = isAlone(facts) || mode.force;
  if (isAhead && hasNoPeer)
    return ["lost", `wal: ${log.end}: the log ends here with entry ${log.lastIndex}, entry ${appliedIndex} was in it`];
  if (damage?.part === "wal") return ["short", damage.text];
  const end = `wal: ${dirs.wal}: the log ends with entry ${log.lastIndex}`;
  if (mark?.heldIndex === LOST) return ["short", `${end}, but the leader has counted on later ones`];
  if (mark !== undefined && mark.heldIndex > log.lastIndex)
    return ["short", `${end}, but entry ${mark.heldIndex} was in it`];
  if (isAhead && appliedIndex > (mark?.receivedIndex ?? 0))
    return ["doubtful", `${end}, but the database has applied entry ${appliedIndex}`];
  if (mark !== undefined && mark.doubtIndex > 0)
    return [hasNoPeer ? "short" : "doubtful", `${end}, and an earlier start found that it may have lost later ones`];
  // If the WAL mark or the member's record is damaged, it may have recorded that entries are lost, and the WAL
  // cannot show that by itself. Only the database can then confirm that the WAL is complete: it must have data, and
  // must have reached the WAL's newest snapshot record. (It is not unexpectedly ahead of the WAL; see above.) A WAL
  // without committed entries needs no confirmation.
  if (
    ![markers.walMark, markers.rejoin].some(isFaulty) ||
    log.commit === 0 ||
    database.index >= Math.max(1, log.snapshot.index)
  )
    return ["whole"];
  const text = `${end}, and neither the database nor the damaged ${facts.faultyMarkerPaths[0]} shows that this was the last`;
  return [hasNoPeer ? "short" : "doubtful", text];
}

function assessAbsentLog(facts: Facts, mode: Mode): [Findings["log"], string?] {
  const { dirs, database, hiddenLog } = facts;
  if (database.index > 0 && hiddenLog !== undefined)
    return [
      "misplaced",
      `wal: ${dirs.wal}: no segment file, but ${hiddenLog.path} has a log: if it was just restored, move its files there`,
    ];
  const trace = evidenceOfRun(facts);
  if (isFaulty(database) && !(database.isUnfinished && trace === undefined)) return ["lost", database.problem!];
  if (database.index > 0)
    return [
      "lost",
      `wal: ${dirs.wal}: no segment file, but the database (${dirs.db}) holds what was in the log up to entry ${database.index}`,
    ];
  // DIVERGES: in both cases etcd starts an empty cluster, and its clients conclude that all their keys were deleted.
  if (facts.nearbyData !== undefined) return ["erased", nearbyText(dirs, facts.nearbyData)];
  if (trace === undefined) return ["none"];
  const text =
    `the data is lost: ${dirs.wal} has no segment file and ${dirs.db} has no data, but ${trace} shows that this member has run. ` +
    `To begin an empty cluster, remove ${trace.startsWith(dirs.member) ? dirs.member : trace}`;
  return [mode.renews !== "never" && mode.listsOnlyItself ? "lost" : "erased", text];
}

function nearbyText(dirs: Facts["dirs"], folder: string): string {
  const use = /[/\\]member$/.test(folder) ? `set --data-dir=${folder.slice(0, -"/member".length)}, or ` : "";
  return (
    `${dirs.member} has no data, but ${folder} has. To use that data, ${use}put its contents into the folder ` +
    `"member" of the data directory. To begin an empty cluster, move it elsewhere, or choose another --data-dir`
  );
}

/** Looks for evidence that a member has run here. Returns the path of a file that is only written once a WAL exists. */
function evidenceOfRun({ dirs, markers, snapNames, faultyMarkerPaths }: Facts): string | undefined {
  const snapshot = snapNames?.find((name) => name.endsWith(".snap"));
  if (snapshot !== undefined) return `${dirs.snap}/${snapshot}`;
  // If the WAL mark records no entry, deleting etcd's two directories (`wal` and `snap`) is enough to reset a member.
  const isReset = markers.walMark.value?.heldIndex === 0 && snapNames === undefined;
  const isMarked = markers.walMark.state !== "absent" && !isReset;
  if ([markers.origin, markers.rejoin].some(isFaulty)) return faultyMarkerPaths[0];
  if (markers.origin.state === "intact") return `${dirs.root}/${RECORD_PATH}`;
  return isMarked ? `${dirs.root}/${MARKER_FILES.walMark.path}` : undefined;
}

function assessDatabase({ dirs, log, database }: Facts, { damage }: Observed): [Findings["database"], string?] {
  if (isFaulty(database))
    return [log.state === "absent" && database.isUnfinished ? "unfinished" : "damaged", database.problem!];
  if (database.unsupported !== undefined) return ["unsupported", `cannot open ${dirs.db}: ${database.unsupported}`];
  if (damage?.part === "database" && log.state !== "absent") return ["damaged", damage.text];
  const missing =
    `database file (${dirs.db}) of the backend is missing: put it back, ` +
    `or remove this member from the cluster, empty ${dirs.root} and add it again`;
  if (database.index >= log.snapshot.index)
    return database.state === "absent" && log.commit > 0 ? ["missing", missing] : ["intact"];
  if (database.index === 0 && database.members.length === 0 && database.metaProblem === undefined)
    return ["damaged", missing];
  const cause =
    database.metaProblem === undefined
      ? "failed to find database snapshot file (snap: snapshot file doesn't exist)"
      : `${database.metaProblem}, and the other one names an older transaction`;
  const file = `database file (${dirs.db} index ${database.index})`;
  return ["damaged", `${file} does not match with snapshot (index ${log.snapshot.index}): ${cause}`];
}

/**
 * Returns the mismatch between the files and --follow, or undefined if they agree. If the `follow` marker is damaged,
 * the data still counts as a standby's, unless other members have joined, or its ID is the one that the flags give.
 */
function followMismatch(
  { markers: { follow }, log, database }: Facts,
  { state, self }: Mode,
): Findings["origin"] | undefined {
  if (follow.value?.phase === "promoted") return undefined;
  const isCopy = follow.state !== "absent" && database.members.length <= 1;
  const isOrdinary =
    self?.foundingId === undefined || log.owner === undefined || self.foundingId === log.owner.memberId;
  if (state !== "follow") return isCopy && !(isFaulty(follow) && isOrdinary) ? "unflagged" : undefined;
  if (isCopy) return follow.value?.phase === "discarded" ? "discarded" : undefined;
  return log.state === "absent" && database.index === 0 ? undefined : "uncopied";
}

function originOf(facts: Facts, { hasBackup }: Mode): Findings["origin"] {
  const { log, database, markers } = facts;
  const memberId = log.owner?.memberId;
  const own = markers.copy.value !== undefined && memberId !== undefined ? "copied" : "own";
  if (log.state !== "intact" || memberId === undefined || database.index === 0) return own;
  if (isFromOtherRestore(facts))
    return isAlone(facts) || !database.members.some(({ id }) => id === memberId) ? "foreign" : "overwritten";
  if (database.index < log.snapshot.index)
    // This database dates from before an earlier start. A failing disk loses recent commits, not such old ones. So an
    // operator may have put this database here in an attempt to restore, and replaying the WAL would undo that.
    return isAlone(facts) && !hasBackup && database.term < log.snapshot.term ? "earlier" : own;
  const isKnown = database.members.some(({ id }) => id === memberId) || database.removedIds.has(memberId);
  // A joining member is missing from its own database until it has applied the entry that added it. A damaged database
  // may have lost its member list.
  const mustKnow = log.joinedIndex <= database.index && (database.state === "intact" || database.members.length > 0);
  if (!isKnown && mustKnow) return "foreign";
  return log.isRestored && markers.bootstrap.state === "absent" ? "restored" : own;
}

/**
 * True if the database is fresh from a restore, but the WAL is of a member that has run on another one. A restore often
 * gives the same IDs as before, so they do not show it. DIVERGES: etcd applies the old entries to the restored keys.
 */
function isFromOtherRestore({ log, database, markers }: Facts): boolean {
  if (!database.isRestored || log.isRestored) return false;
  // A restored member commits its database before it first claims its directory.
  const hasRun = markers.claim.value !== undefined && markers.copy.value === undefined;
  return hasRun || log.snapshot.term !== RESTORE_TERM || log.snapshot.index !== database.index;
}

/**
 * True if the only member runs on a copy. Nothing tells an old copy from a move, so its clients may have seen later
 * revisions. A backup shows by itself whether a copy is old, and a standby has its source's revisions.
 */
function isRewound({ dirs, log, database, markers }: Facts, { hasBackup, state }: Mode): boolean {
  const isOnlyMember = log.roles.size === 1 && database.members.length === 1 && database.path === dirs.db;
  return isOnlyMember && markers.copy.value === "created" && !hasBackup && state !== "follow";
}

export function foreignText(facts: Facts): string {
  const { dirs, log, database } = facts;
  if (isFromOtherRestore(facts))
    return `database file (${dirs.db}) is from a restore, but the WAL (${dirs.wal}) is from before it, and would undo it`;
  const known = sortedIds(database.members.map(({ id }) => id)).map(idHex);
  return (
    `database file (${dirs.db}) is of another cluster: its members are ${known.join(", ") || "none"}, ` +
    `and by the log this is member ${idHex(log.owner!.memberId)}`
  );
}

function standingOf(facts: Facts, mode: Mode, observed: Observed): Findings["standing"] {
  const { log, database, markers } = facts;
  const record = markers.incarnation;
  const isRemoved =
    observed.isRemoved === true || (log.owner !== undefined && database.removedIds.has(log.owner.memberId));
  const isOtherIncarnation = !isFaulty(record) && (record.value?.incarnation ?? "") !== mode.incarnation;
  if (mode.incarnation !== undefined && isOtherIncarnation && (isRemoved || record.value?.isRemoved === true))
    return "readmitted";
  if (isRemoved) return "removed";
  return isAlone(facts) && (log.state === "intact" || mode.listsOnlyItself) ? "alone" : "member";
}

/** Returns true if no file lists a voter other than this member. */
function isAlone({ log, database, markers }: Facts): boolean {
  const stored = database.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  const logged = [...log.roles].flatMap(([id, isLearner]) => (isLearner ? [] : id));
  const isCurrent = stored.length > 0 && database.index >= log.snapshot.index;
  // A member that has just joined has no entries yet, but is not the only voter.
  if (!isCurrent && log.state === "intact" && logged.length === 0) return false;
  const own = log.owner?.memberId ?? markers.walMark.value?.memberId ?? stored[0];
  return (isCurrent ? stored : logged).every((id) => id === own);
}
