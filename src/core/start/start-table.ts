/**
 * The table that decides what a starting member does (ADR 0061). Its inputs are the findings about the data directory
 * (`findings.ts`), the flags, and the answers to questions that need a request to peers or to the backup archive.
 *
 * Order matters: the first row whose conditions all hold determines the action. If a row depends on a question that has
 * not been asked yet, `decide()` returns that question. So a healthy restart makes no requests, with one exception: the
 * only voter, if it may restore itself from the backup, checks whether the archive is ahead of its WAL (row
 * `walBehindBackup`).
 *
 * In the rows, a "copy" is a data directory that was copied or put back from a file backup. A "standby's copy" is the
 * data that a member with --follow replicates from another cluster.
 *
 * The comments in `ROWS` are the source of the tables in docs/ARCHITECTURE.md, "Starting", which also defines the
 * terms. After a change, run test/project/start-table.test.ts with REWRITE=1.
 */
import { AssertionError, assert } from "../../base/assert.ts";
import type { Findings } from "./findings.ts";

export const FLAGS = {
  /**
   * How a member without data starts.
   * - `new`, `existing`: the value of --initial-cluster-state.
   * - `lone`: the state is `new`, and --initial-cluster lists only this member. Such a member is a "lone founder".
   * - `search`: --join is set, or the state is `auto`. The member searches for its cluster.
   * - `follow`: --follow is set. The member is a standby, which keeps a copy of another cluster.
   */
  state: ["new", "lone", "existing", "search", "follow"],
  /** True if --force-new-cluster is set. */
  force: [false, true],
  /** Whether --auto-maintenance is on. `spent`: it is on, but the limit of repairs per day is reached. */
  repairs: ["off", "on", "spent"],
  /**
   * True if the member may replace itself, by rejoining under a new ID: --join-replace is set, or
   * --initial-cluster-state is `auto`.
   */
  replaces: [false, true],
  /**
   * True if the member may restore itself from the backup: --initial-cluster-state is `auto`,
   * --initial-cluster-from-backup is set, and --initial-cluster lists only this member.
   */
  restores: [false, true],
  /** True if --backup-refuse-empty-start and --backup-url are set. */
  guarded: [false, true],
} as const;

export const QUESTIONS = {
  /**
   * Does a peer from this member's former cluster dial it? `restored`: the peer was restored, and is waiting for the
   * other members.
   */
  dialed: [false, true, "restored"],
  /**
   * The result of the search for a cluster. `joined`: this member was added to a running cluster. `empty`, `backup`:
   * all initial members agreed to found an empty cluster, or to restore one.
   */
  search: ["joined", "empty", "backup"],
  /** Does the backup archive contain a backup? */
  archived: [false, true],
  /**
   * What do the other members in --initial-cluster report?
   * - `none`: no cluster.
   * - `running`: the cluster that this member is about to found.
   * - `known`: that cluster, and this member has already run in it.
   * - `rival`: a different cluster, or that they were restored.
   */
  founders: ["none", "running", "known", "rival"],
  /**
   * Do the other voters run with a quorum, and list this member at its peer URLs? For a member that was restored as a
   * one-member cluster, the question is about the cluster of any peer that dials it.
   */
  quorum: [false, true],
  /** Is another process running as this same member, at the member's peer URLs? */
  cloned: [false, true],
  /** The member's files list no other voter. Does a peer of the same cluster dial it, and report other voters? */
  outgrown: [false, true],
  /**
   * Does the cluster list a member with this name and these peer URLs, as confirmed by a quorum without this member?
   * `held`: yes. `none`: no. `silent`: no peer responds.
   */
  place: ["held", "none", "silent"],
  /** Does the backup archive have later entries of the same Raft log than the WAL has? */
  outrun: [false, true],
  /** Does the backup archive have every write that is still in the member's files? */
  covered: [false, true],
  /**
   * Can an intact replacement for the damaged database be obtained that fits the WAL, and is there disk space for it?
   */
  copy: [false, true],
  /**
   * After a restore, do the other members have the same cluster ID (`agreed`), have a different one (`other`), or know
   * this member from an earlier run (`known`)?
   */
  siblings: ["agreed", "other", "known"],
} as const;

type OneOf<Values extends Record<string, readonly unknown[]>> = {
  readonly [Name in keyof Values]: Values[Name][number];
};

export type Flags = OneOf<typeof FLAGS>;
export type Question = keyof typeof QUESTIONS;
export type Answers = OneOf<typeof QUESTIONS>;
export type Situation = Findings & Flags & Partial<Answers>;

/**
 * The actions that run the member. `catch-up` runs it "in doubt": its voting is restricted until it has caught up with
 * a leader (`core/raft/doubt.ts`).
 */
export type Launch = "found" | "join" | "restart" | "catch-up" | "force";
/** The actions that change the files, or what is known about them. The data directory is then examined again. */
export type Change =
  | "resume"
  | "discard"
  | "remember"
  | "restore"
  | "adopt"
  | "accept"
  | "distrust"
  | "repair"
  | "rejoin"
  | "abandon"
  | "reset";

export type Action = Launch | Change | "refuse";

/**
 * Each condition is a required value, or a list of allowed values. Questions come last, in the order in which they are
 * asked.
 */
type Conditions = {
  readonly [Name in keyof Situation]?: Required<Situation>[Name] | readonly Required<Situation>[Name][];
};
/** `reason` appears in log messages and in the output of `etcdutl verify`. */
type Row = readonly [Conditions, Action, reason: string];

// biome-ignore format: one row per line
export const ROWS = {
  // Interrupted work, and files that do not match the flags.
  /** A crash interrupted setting the data aside: finish the move. */
  interruptedMove: [{ pending: "move" }, "resume", "setting the data aside was interrupted"],
  /**
   * This member's own restore was interrupted before the member ever ran, and the member searches for its cluster:
   * delete the partial restore.
   */
  interruptedOwnRestore: [{ pending: "own-restore", state: "search" }, "discard", "its own restore was interrupted, and it has never run"],
  /** Any other restore has failed in this directory, or is still running: refuse. */
  unfinishedRestore: [{ pending: ["own-restore", "restore"] }, "refuse", "a restore has failed here, or still runs"],
  /** The data is a standby's copy of another cluster, but --follow is not set: refuse. */
  standbyWithoutFollow: [{ origin: "unflagged" }, "refuse", "it is a standby's copy, and --follow is not set"],
  /** --follow is set, but the data is not a standby's copy: refuse. */
  followWithoutStandby: [{ origin: "uncopied" }, "refuse", "--follow is set, and the data is no standby's copy"],
  /** The operator has discarded this standby's copy: set the data aside and start empty. */
  discardedStandby: [{ origin: "discarded" }, "reset", "the operator has given this standby's copy up"],
  /** The data belongs to one member, but the name and peer URLs in the flags belong to another: refuse. */
  swappedData: [{ origin: "swapped" }, "refuse", "the data is one member's, and the name and the peer URLs are another's"],
  /**
   * The cluster removed this member, and --join-incarnation has changed since: set the data aside and join as a new
   * member.
   */
  readmitted: [{ standing: "readmitted" }, "rejoin", "its cluster has removed it, and --join-incarnation has changed"],
  /**
   * The WAL that belongs to the database is in another directory, or the data was restored one level too deep: refuse.
   */
  misplacedWal: [{ log: "misplaced" }, "refuse", "its log is in another folder"],
  /** The database is intact, but this release cannot open it: refuse. */
  unsupportedDatabase: [{ database: "unsupported" }, "refuse", "this release cannot open the database"],

  // No WAL and no data.
  /**
   * A power loss tore the database during the first start, and --auto-maintenance is on: set the database aside and
   * start over.
   */
  interruptedFirstStart: [{ log: "none", database: "unfinished", repairs: ["on", "spent"] }, "discard", "the first start was interrupted"],
  /** No WAL, and the database is damaged: refuse. */
  damagedWithoutWal: [{ log: ["none", "erased"], database: ["damaged", "unfinished"] }, "refuse", "the database is damaged, and there is no WAL"],
  /**
   * No WAL, but former peers still dial this lone founder: do not found a new cluster. Record their cluster, to rejoin
   * it.
   */
  formerPeersDial: [{ log: ["none", "erased"], state: "lone", dialed: true }, "remember", "its cluster is still running"],
  /** No WAL, but a restored member of its cluster dials this lone founder: refuse. */
  restoredPeersDial: [{ log: ["none", "erased"], state: "lone", dialed: "restored" }, "refuse", "it is empty, and other members of its cluster were restored"],
  /** No WAL, and --initial-cluster-state is "existing": join that cluster. */
  joinExisting: [{ log: ["none", "erased"], state: "existing" }, "join", "the data directory is empty"],
  /** No WAL, and the search has made this member part of a running cluster: join that cluster. */
  joinAfterSearch: [{ log: ["none", "erased"], state: "search", search: "joined" }, "join", "the data directory is empty"],
  /** No WAL, but other files show that a member has run here, and there is no cluster to join: refuse. */
  erasedData: [{ log: "erased" }, "refuse", "it has run here, and its data is lost"],
  /** The search found every initial member empty, and they agreed on a backup or snapshot: restore it. */
  restoreAgreed: [{ log: "none", state: "search", search: "backup" }, "restore", "every initial member is empty, and there is a backup"],
  /**
   * The member would found an empty cluster, but the archive holds a backup, --backup-refuse-empty-start is set, and no
   * other initial member has a cluster: refuse.
   */
  emptyBesideBackup: [{ log: "none", state: ["new", "lone"], guarded: true, archived: true, founders: "none" }, "refuse", "it is empty, but there is a backup"],
  /**
   * The member would found a cluster, but the other initial members report that it has already run in theirs: refuse.
   */
  alreadyBootstrapped: [{ log: "none", state: "new", founders: "known" }, "refuse", "it is empty, but has already run in its cluster"],
  /** The member would found a cluster, but other initial members were restored or run a different cluster: refuse. */
  rivalCluster: [{ log: "none", state: "new", founders: "rival" }, "refuse", "it is empty, and other initial members were restored or run another cluster"],
  /** The data directory is empty, and none of the above applies: found the cluster. */
  firstStart: [{ log: "none" }, "found", "the data directory is empty"],

  // Copied data directories.
  /**
   * --force-new-cluster is set on a copy that lists no other voter, but voters that joined after the copy was made dial
   * it: refuse.
   */
  forcedOutgrownCopy: [{ origin: "copied", standing: "alone", force: true, outgrown: true }, "refuse", "it is a copy from before its cluster grew"],
  /**
   * A copy with a usable WAL lists no other voter, but voters that joined after the copy was made dial it: treat the
   * WAL as having lost entries, so that the copy cannot lead a second cluster.
   */
  outgrownCopy: [{ origin: "copied", standing: "alone", log: ["whole", "behind", "doubtful"], outgrown: true }, "distrust", "it is a copy from before its cluster grew"],
  /**
   * The WAL of a copy ends before entries that its other files show, as happens when a running member is copied: make
   * the files consistent and continue.
   */
  incompleteCopy: [{ log: "behind" }, "accept", "it is a copy, and goes on with the entries that it has"],

  // Starts with --force-new-cluster.
  /**
   * The other voters are running with a quorum and still list this member, which is not running elsewhere: refuse,
   * because forcing would remove them.
   */
  forceAgainstQuorum: [{ force: true, standing: "member", quorum: true, cloned: false }, "refuse", "the other members have a quorum, and it would remove them"],
  /** The files are readable, but the archive has later entries than the WAL: refuse. */
  forceBehindBackup: [{ force: true, log: ["whole", "doubtful", "short"], database: ["intact", "missing"], outrun: true }, "refuse", "its backup has later entries"],
  /** The files are readable: run as a one-member cluster, even if the WAL lacks entries. */
  forceNewCluster: [{ force: true, log: ["whole", "doubtful", "short"], database: ["intact", "missing"] }, "force", "--force-new-cluster is set"],
  /** The WAL is unusable, or the database is damaged: refuse. */
  forceOnDamage: [{ force: true }, "refuse", "--force-new-cluster needs intact files"],

  // Data that this member may not use.
  /** The database belongs to a different cluster than the WAL: refuse. */
  foreignDatabase: [{ origin: "foreign" }, "refuse", "the database is another cluster's"],
  /**
   * The cluster removed this member, but has a successor with the same name and peer URLs, and the member may replace
   * itself: set the data aside and rejoin.
   */
  removedWithSuccessor: [{ standing: "removed", replaces: true, place: "held" }, "rejoin", "a successor holds its name and peer URLs, as after a start before the volume was mounted"],
  /** The cluster removed this member: refuse. */
  removed: [{ standing: "removed" }, "refuse", "its cluster has removed it"],
  /** The data is a copy of a member of a larger cluster, and that member is still running: refuse. */
  runningClone: [{ origin: "copied", standing: "member", cloned: true }, "refuse", "it is a copy of a member that still runs"],

  // The WAL has lost entries, so the member must not run under its ID again.
  /**
   * The WAL of the only voter looks complete, but the archive has later entries, --auto-maintenance is on, and
   * the member may restore itself: treat the WAL as having lost entries.
   */
  walBehindBackup: [{ log: "whole", standing: "alone", repairs: ["on", "spent"], restores: true, outrun: true }, "distrust", "its backup has later entries"],
  /** Entries are lost, and --auto-maintenance is off: refuse. */
  lostWalRepairsOff: [{ log: ["short", "lost"], repairs: "off" }, "refuse", "--auto-maintenance is off"],
  /** Entries are lost, and the limit of repairs per day is reached: refuse. */
  lostWalRepairsSpent: [{ log: ["short", "lost"], repairs: "spent" }, "refuse", "the day's repairs are used up"],
  /** Entries are lost, and the member may not replace itself: refuse. */
  lostWalMayNotReplace: [{ log: ["short", "lost"], replaces: false }, "refuse", "a member rejoins by itself only with --initial-cluster-state=auto or --join-replace"],
  /**
   * Entries are lost, but the other members have a quorum, and list a member with this name and these peer URLs: set
   * the data aside and rejoin.
   */
  lostWalRejoin: [{ log: ["short", "lost"], place: "held" }, "rejoin", "a quorum without it has every acknowledged write"],
  /** Entries are lost, and the cluster lists no member with this name and these peer URLs: refuse. */
  lostWalNotListed: [{ log: ["short", "lost"], place: "none" }, "refuse", "the cluster has no member with this name and these peer URLs"],
  /** Entries are lost, and there are other voters, but none responds: refuse. */
  lostWalPeersSilent: [{ log: ["short", "lost"], standing: "member" }, "refuse", "no other member of its cluster responds"],
  /** The only voter has lost entries, and may not restore itself (--initial-cluster-from-backup): refuse. */
  lostWalMayNotRestore: [{ log: ["short", "lost"], restores: false }, "refuse", "it is the only member, and --initial-cluster-from-backup is not set"],
  /**
   * The only voter has lost entries, and the archive has every write that is still in its files: set the data aside, to
   * restore the backup.
   */
  lostWalRestore: [{ log: ["short", "lost"], covered: true }, "abandon", "its backup has every write that its files still hold"],
  /**
   * The only voter has lost entries, and restoring the backup would lose writes that are still in its files: refuse.
   */
  lostWalBackupIncomplete: [{ log: ["short", "lost"] }, "refuse", "a restore would lose data"],

  // The WAL is usable, so the member keeps its ID.
  /**
   * The only voter has no backup, and its database dates from before an earlier start, so an operator may have put it
   * there: refuse.
   */
  outdatedDatabase: [{ origin: "earlier" }, "refuse", "its database is from before an earlier start: somebody may have copied it there"],
  /** This member was restored, but its peers still run with the data from before the restore: refuse. */
  restoredWithoutPeers: [{ origin: "restored", standing: "member", siblings: "known" }, "refuse", "it was restored alone, and its peers have other data"],
  /** This member was restored as a one-member cluster, but its former peers are running with a quorum: refuse. */
  restoredAgainstQuorum: [{ origin: "restored", standing: "alone", quorum: true }, "refuse", "it was restored as a cluster of one, and its old peers have a quorum"],
  /**
   * This member was restored, its files are intact, and its peers restored the same state under another cluster ID:
   * adopt their ID.
   */
  restoredUnderOtherId: [{ origin: "restored", standing: "member", log: "whole", database: "intact", siblings: "other" }, "adopt", "the others have restored the same state under another cluster ID"],
  /**
   * The database is damaged or missing, repairs are allowed, and the WAL, a peer or the archive yields an intact
   * replacement: install the replacement.
   */
  repairDatabase: [{ database: ["damaged", "missing"], repairs: "on", copy: true }, "repair", "there is an intact copy"],
  /** The database is damaged, and --auto-maintenance is off: refuse. */
  damagedRepairsOff: [{ database: ["damaged", "unfinished"], repairs: "off" }, "refuse", "--auto-maintenance is off"],
  /** The database is damaged, and the limit of repairs per day is reached: refuse. */
  damagedRepairsSpent: [{ database: ["damaged", "unfinished"], repairs: "spent" }, "refuse", "the day's repairs are used up"],
  /** The database is damaged, and no intact replacement fits the WAL: refuse. */
  damagedNoReplacement: [{ database: ["damaged", "unfinished"] }, "refuse", "no intact copy fits"],
  /**
   * The WAL may have lost entries, but nothing proves it: run in doubt until the member has caught up with a leader.
   */
  doubtfulWal: [{ log: "doubtful" }, "catch-up", "its WAL may have lost entries"],
  /** The WAL is complete and continues the database: restart normally. */
  healthy: [{ log: "whole" }, "restart", "the WAL continues the database"],
} as const;

export type RowName = keyof typeof ROWS;
/** The names of the rows that refuse to start. `server/start/refusal.ts` must have an error for each. */
export type RefusingRow = { [Name in RowName]: (typeof ROWS)[Name][1] extends "refuse" ? Name : never }[RowName];

export type Decision =
  | { readonly action: Launch | Change; readonly row: RowName; readonly reason: string }
  | { readonly action: "refuse"; readonly row: RefusingRow; readonly reason: string }
  | { readonly action: "wait"; readonly question: Question };

const ORDERED_ROWS = Object.entries<Row>(ROWS);

export function decide(situation: Situation): Decision {
  for (const [row, [conditions, action, reason]] of ORDERED_ROWS) {
    const name = firstUnmet(conditions, situation);
    if (name === undefined) {
      assertSafe(action, situation);
      return { action, row, reason } as Decision;
    }
    // A row lists its questions last, so a question is asked only if all other conditions hold.
    if (situation[name] === undefined) return { action: "wait", question: name as Question };
  }
  throw new AssertionError("the start table has no row for this situation");
}

function firstUnmet(conditions: Conditions, situation: Situation): keyof Situation | undefined {
  for (const key in conditions) {
    const name = key as keyof Situation;
    const wanted: unknown = conditions[name];
    if (!(Array.isArray(wanted) ? wanted.includes(situation[name]) : wanted === situation[name])) return name;
  }
  return undefined;
}

/** Asserts the safety rules that must hold regardless of the order of the rows. */
function assertSafe(action: Action, { log, database, origin, standing, place, covered }: Situation): void {
  if (action === "found" || action === "restore") assert(log === "none", "no cluster is founded over data");
  if (action === "restart") assert(log === "whole", "only a member with a whole log votes freely");
  if (action === "restart" || action === "catch-up" || action === "force")
    assert(database === "intact" || database === "missing", "no member runs on a damaged database");
  if (action === "repair")
    assert((log === "whole" || log === "doubtful") && origin !== "foreign", "a repair hides no other fault");
  if (action === "adopt")
    assert(origin === "restored" && log === "whole", "a member that has voted keeps its cluster ID");
  if (action === "rejoin") assert(place === "held" || standing === "readmitted", "a quorum has all that is given up");
  if (action === "abandon") assert(covered === true, "the backup has all that is given up");
}
