/**
 * Compares the facts of a survey with each other, and reduces them to the few values on which `start-table.ts` decides.
 * What a damaged file proves counts like the same in an intact one.
 */
import { idHex } from "../../base/bytes.ts";
import type { DamagedPart } from "../../base/errors/damage-error.ts";
import { hasSameUrls, type Joiner } from "../membership/join-step.ts";
import { type Member, sortedIds } from "../membership/member.ts";
import { repeatRefusal } from "../repair/repair-plan.ts";
import { type Facts, isFaulty } from "./facts.ts";
import { LOST, MARKERS, type WalMark } from "./markers.ts";

export const FINDINGS = {
  /** What a crash has interrupted: setting data aside, a restore by this member, or one by `etcdutl`. */
  pending: ["none", "move", "own-restore", "restore"],
  /**
   * - `none`, `erased`: there is no log and no data, and no or some sign that a member has run here.
   * - `behind`: in a copy, it ends before entries that the other files show, as when a running member is copied.
   * - `doubtful`: it may have lost entries, or merely lag behind the database, as a follower of etcd leaves it.
   * - `short`: it has lost entries. `lost`: it cannot be used at all.
   * - `misplaced`: `--wal-dir` names another log than that of the database, or the files are one level too deep.
   */
  log: ["none", "erased", "whole", "behind", "doubtful", "short", "lost", "misplaced"],
  /**
   * - `missing`: it is absent or empty, and the log begins with the first entry.
   * - `damaged`: also unreadable, or older than the log's newest snapshot.
   * - `unfinished`: a power loss has torn it during the first start.
   */
  database: ["intact", "missing", "damaged", "unfinished", "unsupported"],
  /**
   * - `copied`: the member's own files, copied or put back from a file backup.
   * - `restored`: never started since a restore. `earlier`: from before an earlier start of the only voter.
   * - `swapped`: one member's data, with the name and the peer URLs of another member of its list.
   * - `unflagged`: a follower's copy, without --follow. `uncopied`: no copy, with --follow. `discarded`: a copy that
   *   was given up.
   */
  origin: ["own", "copied", "restored", "earlier", "foreign", "swapped", "unflagged", "uncopied", "discarded"],
  /** `readmitted`: removed, under another --join-incarnation. */
  standing: ["member", "alone", "removed", "readmitted"],
} as const;

export type Findings = { readonly [Name in keyof typeof FINDINGS]: (typeof FINDINGS)[Name][number] };

export interface Problem {
  readonly part: DamagedPart;
  readonly text: string;
}

/** What this process has seen, and the files do not show. */
export interface Observed {
  /** Found while the member ran: by a read past the system's cache, by its peers, or by its archive. */
  readonly damage?: Problem | undefined;
  readonly isRemoved?: boolean;
}

export interface Settings {
  readonly forcesNewCluster: boolean;
  /** It may replace itself. */
  readonly replaces: boolean;
  readonly listsOnlyItself: boolean;
  readonly hasBackup: boolean;
  readonly follows?: boolean;
  /** The member's configured name and peer URLs. */
  readonly place?: Pick<Joiner, "name" | "peerUrls">;
  /** Undefined if a change of --join-incarnation readmits nobody. */
  readonly incarnation: string | undefined;
}

/** Those of a member with default flags. */
export const DEFAULT_SETTINGS: Settings = {
  forcesNewCluster: false,
  replaces: false,
  listsOnlyItself: false,
  hasBackup: false,
  incarnation: undefined,
};

export interface Assessment extends Findings {
  /** The gravest; undefined if there is none. */
  readonly problem: Problem | undefined;
  readonly logProblem: string | undefined;
  readonly databaseProblem: string | undefined;
  /** The mark for a member that goes on with this log; undefined without one. */
  readonly mark: WalMark | undefined;
}

/** A restore writes its members as entries of this term, and a snapshot record after them. No leader has this term. */
export const RESTORE_TERM = 1;

export function assess(facts: Facts, settings: Settings, observed: Observed = {}): Assessment {
  const standing = standingOf(facts, settings, observed);
  const mark = ownMark(facts);
  const [database, databaseText] = judgeDatabase(facts, observed);
  const origin = followingOf(facts, settings) ?? (swapOf(facts, settings) ? "swapped" : originOf(facts, settings));
  const isCopy = origin === "copied" && observed.damage?.part !== "wal";
  const lack = isCopy ? lackOfCopy(facts, mark, { database, standing }) : undefined;
  const [log, logText] = lack === undefined ? judgeLog(facts, settings, observed, mark) : (["behind", lack] as const);
  const databaseProblem = origin === "foreign" ? foreignText(facts) : databaseText;
  const isLogFirst = log !== "doubtful" && logText !== undefined;
  // Without a WAL, what is left to say is about the database.
  const isData = log === "erased" || (facts.log.state === "absent" && facts.database.index === 0);
  const part = isLogFirst && (!isData || observed.damage?.part === "wal") ? "wal" : "database";
  const text = isLogFirst ? logText : databaseProblem;
  const memberId = facts.log.owner?.memberId;
  const doubtIndex = Math.max(mark?.doubtIndex ?? 0, facts.database.index, 1);
  return {
    pending: pendingOf(facts),
    log,
    database,
    origin,
    standing,
    problem: text === undefined ? undefined : { part, text },
    logProblem: logText,
    databaseProblem,
    mark:
      memberId === undefined
        ? undefined
        : { heldIndex: 0, receivedIndex: 0, ...mark, memberId, doubtIndex: log === "doubtful" ? doubtIndex : 0 },
  };
}

/** How many voters the member's own files name. Another cluster's database does not count. */
export function knownVoters(facts: Facts, { origin }: Pick<Findings, "origin">): "one" | "several" | "unknown" {
  const members = origin === "foreign" ? [] : facts.database.members;
  if (members.length === 0 && facts.log.roles.size === 0) return "unknown";
  return isAlone({ ...facts, database: { ...facts.database, members } }) ? "one" : "several";
}

/**
 * The member whose data this is, and the other member of its list that the flags describe. A name alone, or a URL
 * alone, changes in ordinary procedures. The default name describes nobody: a restart needs neither flag.
 */
export function swapOf(
  { log, database }: Facts,
  { place, forcesNewCluster }: Settings,
): { readonly owner: Member; readonly described: Member } | undefined {
  if (place === undefined || place.name === "default" || forcesNewCluster) return undefined;
  // The log may have removals that the database has yet to apply.
  const members = database.members.filter(({ id }) => log.state !== "intact" || log.roles.has(id));
  const owner = members.find(({ id }) => id === log.owner?.memberId);
  const described = members.find((member) => member.name === place.name && hasSameUrls(place, member));
  return owner === undefined || described === undefined || owner === described ? undefined : { owner, described };
}

/** A damaged record may have counted the last repair that is allowed. */
export function repairsLeft(record: Facts["markers"]["repairs"], nowMs: number): "on" | "spent" {
  return isFaulty(record) || repeatRefusal(record.value?.repairs ?? [], nowMs) !== undefined ? "spent" : "on";
}

function pendingOf({ markers, isRestoring, isReplacing, log }: Facts): Findings["pending"] {
  if (isReplacing) return "restore";
  if (markers.rejoin.value?.isMoving === true) return "move";
  if (!isRestoring) return "none";
  const accepted = markers.bootstrap.value;
  if (accepted?.hasRun === false && accepted.proposal.restorePoint !== "") return "own-restore";
  return log.state === "absent" ? "restore" : "none";
}

/** Undefined if it is another member's, or from before a run of etcd or a restore whose files were put beside it. */
function ownMark({ markers: { walMark }, log, database }: Facts): WalMark | undefined {
  const mark = walMark.value;
  if (mark === undefined || mark.memberId !== log.owner?.memberId) return undefined;
  const hasEtcdRun = log.state === "intact" && !log.isTermMarked && database.state === "intact" && !database.isSealed;
  if (hasEtcdRun && mark.heldIndex > log.lastIndex) return undefined;
  const isReplaced = log.isRestored && database.state === "intact" && database.index === log.lastIndex;
  return isReplaced && mark.heldIndex > log.lastIndex ? undefined : mark;
}

/** What the other files of a copy show beyond its log. They were copied at other moments, so that is no damage. */
function lackOfCopy(
  { dirs, log, database }: Facts,
  mark: WalMark | undefined,
  found: Pick<Findings, "database" | "standing">,
): string | undefined {
  // Beside a damaged database, `etcdutl recover` can use the records after the hole.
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

function judgeLog(
  facts: Facts,
  settings: Settings,
  { damage }: Observed,
  mark: WalMark | undefined,
): [Findings["log"], string?] {
  const { dirs, log, database, markers, hiddenLog } = facts;
  if (log.state === "absent" && damage?.part !== "wal") return judgeAbsentLog(facts, settings);
  if (log.state !== "intact") return ["lost", log.problem ?? damage!.text];
  // DIVERGES: etcd applies the old log to the restored data, which undoes the restore.
  const isRestored = database.term === RESTORE_TERM && database.index !== log.snapshot.index;
  if (isRestored && hiddenLog?.snapshotIndex === database.index)
    return [
      "misplaced",
      `wal: ${dirs.wal} is from before the restore of ${dirs.root}, and would undo it: ` +
        `move its files aside, and put those of ${hiddenLog.path} there`,
    ];
  // etcd applies the first members of a new cluster while it writes them, and nothing is acknowledged by then.
  const hasOnlyMembers = database.index <= database.members.length && database.term <= RESTORE_TERM;
  // An earlier start may have seen another database.
  const appliedIndex = Math.max(hasOnlyMembers ? 0 : database.index, mark?.doubtIndex ?? 0);
  const isAhead = appliedIndex > log.lastIndex;
  // Nobody is left to send the rest, and new entries would be taken for those that the database has.
  const hasNoPeer = isAlone(facts) || settings.forcesNewCluster;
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
  // Either marker may have said that entries are lost. Then only the database can vouch for the log.
  const marker = (["walMark", "rejoin"] as const).find((name) => isFaulty(markers[name]));
  if (marker === undefined || log.commit === 0 || database.index >= Math.max(1, log.snapshot.index)) return ["whole"];
  const text = `${end}, and neither the database nor the damaged ${MARKERS[marker].path} shows that this was the last`;
  return [hasNoPeer ? "short" : "doubtful", text];
}

function judgeAbsentLog(facts: Facts, settings: Settings): [Findings["log"], string?] {
  const { dirs, database, hiddenLog } = facts;
  if (database.index > 0 && hiddenLog !== undefined)
    return [
      "misplaced",
      `wal: ${dirs.wal}: no segment file, but ${hiddenLog.path} has a log: if it was just restored, move its files there`,
    ];
  // DIVERGES: etcd begins an empty cluster beside the restored data.
  if (facts.isNested && database.index === 0)
    return [
      "misplaced",
      `${dirs.root} has no data, but ${dirs.member}/member has: it was restored one level too deep. ` +
        `Move the contents of that folder to ${dirs.member}`,
    ];
  const trace = traceOfRun(facts);
  if (isFaulty(database) && !(database.isUnfinished && trace === undefined)) return ["lost", database.problem!];
  if (database.index > 0)
    return [
      "lost",
      `wal: ${dirs.wal}: no segment file, but the database (${dirs.db}) holds what was in the log up to entry ${database.index}`,
    ];
  if (trace === undefined) return ["none"];
  // DIVERGES: etcd would begin an empty cluster, whose clients take all their keys for deleted.
  const text =
    `the data is lost: ${dirs.wal} has no segment file and ${dirs.db} has no data, but ${trace} shows that this member has run. ` +
    `To begin an empty cluster, remove ${trace.startsWith(dirs.member) ? dirs.member : trace}`;
  return [settings.replaces && settings.listsOnlyItself ? "lost" : "erased", text];
}

/** The path of a file that is written only once a WAL exists. */
function traceOfRun({ dirs, markers, snapNames }: Facts): string | undefined {
  const snapshot = snapNames?.find((name) => name.endsWith(".snap"));
  if (snapshot !== undefined) return `${dirs.snap}/${snapshot}`;
  // Beside a mark without an entry, deleting both of etcd's folders resets a member.
  const isReset = markers.walMark.value?.heldIndex === 0 && snapNames === undefined;
  const isMarked = markers.walMark.state !== "absent" && !isReset;
  const name =
    markers.origin.state !== "absent"
      ? "origin"
      : isMarked
        ? "walMark"
        : isFaulty(markers.rejoin)
          ? "rejoin"
          : undefined;
  return name && `${dirs.root}/${MARKERS[name].path}`;
}

function judgeDatabase({ dirs, log, database }: Facts, { damage }: Observed): [Findings["database"], string?] {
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

/** Undefined if the files and --follow agree. A damaged marker counts as a follower's, unless others have joined. */
function followingOf(
  { markers: { follow }, log, database }: Facts,
  { follows }: Settings,
): Findings["origin"] | undefined {
  if (follow.value?.phase === "promoted") return undefined;
  const isCopy = follow.state !== "absent" && database.members.length <= 1;
  if (follows !== true) return isCopy ? "unflagged" : undefined;
  if (isCopy) return follow.value?.phase === "discarded" ? "discarded" : undefined;
  return log.state === "absent" && database.index === 0 ? undefined : "uncopied";
}

function originOf(facts: Facts, { hasBackup }: Settings): Findings["origin"] {
  const { log, database, markers } = facts;
  const memberId = log.owner?.memberId;
  const own = facts.isCopy && memberId !== undefined ? "copied" : "own";
  if (log.state !== "intact" || memberId === undefined || database.index === 0) return own;
  if (database.index < log.snapshot.index)
    // A disk loses recent commits, not those of earlier starts. Replaying the log could undo an attempt at a restore.
    return isAlone(facts) && !hasBackup && database.term < log.snapshot.term ? "earlier" : own;
  const isKnown = database.members.some(({ id }) => id === memberId) || database.removedIds.has(memberId);
  // A member that joins lacks itself until it has the entry that added it. A damaged file may have lost its members.
  const mustKnow = log.joinedIndex <= database.index && (database.state === "intact" || database.members.length > 0);
  if (!isKnown && mustKnow) return "foreign";
  return log.isRestored && markers.bootstrap.state === "absent" ? "restored" : own;
}

function foreignText({ dirs, log, database }: Facts): string {
  const known = sortedIds(database.members.map(({ id }) => id)).map(idHex);
  return (
    `database file (${dirs.db}) is of another cluster: its members are ${known.join(", ") || "none"}, ` +
    `and by the log this is member ${idHex(log.owner!.memberId)}`
  );
}

function standingOf(facts: Facts, settings: Settings, observed: Observed): Findings["standing"] {
  const { log, database, markers } = facts;
  const record = markers.incarnation;
  const isRemoved =
    observed.isRemoved === true || (log.owner !== undefined && database.removedIds.has(log.owner.memberId));
  const isOtherIncarnation = !isFaulty(record) && (record.value?.incarnation ?? "") !== settings.incarnation;
  if (settings.incarnation !== undefined && isOtherIncarnation && (isRemoved || record.value?.isRemoved === true))
    return "readmitted";
  if (isRemoved) return "removed";
  return isAlone(facts) && (log.state === "intact" || settings.listsOnlyItself) ? "alone" : "member";
}

/** Whether no file names another voter. */
function isAlone({ log, database, markers }: Facts): boolean {
  const stored = database.members.filter(({ isLearner }) => !isLearner).map(({ id }) => id);
  const logged = [...log.roles].flatMap(([id, isLearner]) => (isLearner ? [] : id));
  const isCurrent = stored.length > 0 && database.index >= log.snapshot.index;
  // A member that has just joined has no entries yet.
  if (!isCurrent && log.state === "intact" && logged.length === 0) return false;
  const own = log.owner?.memberId ?? markers.walMark.value?.memberId ?? stored[0];
  return (isCurrent ? stored : logged).every((id) => id === own);
}
