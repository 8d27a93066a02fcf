/**
 * The table that decides what a starting member does (ADR 0061). Its inputs are the findings about the data directory
 * (`findings.ts`), the mode (`mode.ts`), and the answers to questions that need a request to peers or to the archive.
 *
 * Order matters: the first row whose conditions all hold determines the action. If a row depends on a question that has
 * not been asked yet, `decide()` returns that question. So a healthy restart makes no requests, except that a
 * member with a backup compares its WAL with it.
 *
 * In the rows, a "copy" is a data directory that was copied or put back from a file backup. A "standby's copy" is the
 * data that a member with --follow replicates from another cluster.
 *
 * The comments in `ROWS` are the source of the tables in docs/internals/start.md, which also defines the
 * terms. After a change, run test/project/start-table.test.ts with REWRITE=1.
 */
import { AssertionError, assert } from "../../base/assert.ts";
import type { Findings } from "../../recovery/rules/findings.ts";
import type { OneOf, Permissions } from "../../recovery/rules/mode.ts";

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
  /** Does the backup archive contain a backup? False if the operator has allowed an empty start beside it. */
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
  /** Does a cluster with the same ID run at the peer URLs of the other members, without this member? */
  split: [false, true],
  /** Is another process running as this same member, at the member's peer URLs? */
  cloned: [false, true],
  /**
   * Do the member's peer URLs in the member list lead to this process? The member waits until they do, until it finds
   * another process there, or until the operator vouches for it.
   */
  reached: [false, true],
  /**
   * The member's files list no other voter. Has its cluster grown since?
   * - `running`: a peer of the same cluster responds, and reports other voters.
   * - `listed`: no peer does, but --initial-cluster has members that the files do not know.
   */
  outgrown: ["no", "running", "listed"],
  /**
   * Does the cluster list a member with this name and these peer URLs, as confirmed by a quorum without this member?
   * `held`: yes. `none`: no. `silent`: no peer responds.
   */
  place: ["held", "none", "silent"],
  /** Is the data older than its backup? False if there is no backup, or its store does not respond in time. */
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

export type Question = keyof typeof QUESTIONS;
export type Answers = OneOf<typeof QUESTIONS>;
export type Situation = Findings & Permissions & Partial<Answers>;

/** The actions that run the member. */
export type Launch = "found" | "join" | "restart" | "force";
/** The actions that change the files, or what is known about them. The data directory is then examined again. */
export type Change =
  "set-aside" | "discard" | "remember" | "restore" | "adopt" | "accept" | "raise" | "distrust" | "repair";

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
  interruptedMove: [{ pending: "move" }, "set-aside", "setting the data aside was interrupted"],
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
  discardedStandby: [{ origin: "discarded" }, "set-aside", "the operator has given this standby's copy up"],
  /** The data belongs to one member, but the name and peer URLs in the flags belong to another: refuse. */
  swappedData: [{ origin: "swapped" }, "refuse", "the data is one member's, and the name and the peer URLs are another's"],
  /**
   * The cluster removed this member, and --join-incarnation has changed since: set the data aside and join as a new
   * member.
   */
  readmitted: [{ standing: "readmitted" }, "set-aside", "its cluster has removed it, and --join-incarnation has changed"],
  /** The WAL that belongs to the database is in another directory: refuse. */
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
  /** No WAL, but other files show that a member has run here or nearby, and there is no cluster to join: refuse. */
  erasedData: [{ log: "erased" }, "refuse", "it has run here, and its data is lost"],
  /** The search found every initial member empty, and they agreed on a backup or snapshot: restore it. */
  restoreAgreed: [{ log: "none", state: "search", search: "backup" }, "restore", "every initial member is empty, and there is a backup"],
  /** The data was set aside to restore the backup, but there is no backup to restore any more: refuse. */
  backupGone: [{ pending: "backup", log: "none", state: ["new", "lone", "search"] }, "refuse", "it has set its data aside, and finds no backup to restore"],
  /**
   * The member would found an empty cluster, but the archive holds a backup, and no other initial member has a cluster:
   * refuse.
   */
  emptyBesideBackup: [{ log: "none", state: ["new", "lone"], founders: "none", archived: true }, "refuse", "it is empty, but there is a backup"],
  /**
   * The member would found a cluster, but the other initial members know that it has run in theirs, or were restored,
   * or run a different cluster: refuse.
   */
  foundedAlready: [{ log: "none", state: "new", founders: ["known", "rival"] }, "refuse", "it is empty, and the other initial members have a cluster already"],
  /** The data directory is empty, and none of the above applies: found the cluster. */
  firstStart: [{ log: "none" }, "found", "the data directory is empty"],

  // Data that may be older than its cluster.
  /**
   * --force-new-cluster is set, and the files list no other voter, but voters that joined since are running: refuse.
   */
  forcedOutgrown: [{ site: "changed", standing: "alone", force: true, outgrown: "running" }, "refuse", "its data is from before its cluster grew"],
  /**
   * The files list no other voter, but voters that joined since are running: treat the WAL as having lost entries, so
   * that the member cannot lead a second cluster.
   */
  outgrown: [{ site: "changed", standing: "alone", origin: ["own", "copied", "rewound"], log: ["whole", "behind", "doubtful"], outgrown: "running" }, "distrust", "its data is from before its cluster grew"],
  /** A copy lists no other voter, but --initial-cluster has gained members since, and none of them responds: refuse. */
  earlyCopy: [{ origin: ["copied", "rewound"], standing: "alone", force: false, log: ["whole", "behind", "doubtful"], outgrown: "listed" }, "refuse", "it is a copy, and --initial-cluster has members that it does not know"],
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
  /** Another member has been forced too, and runs the cluster without this one: refuse. */
  forcedElsewhere: [{ force: true, split: true }, "refuse", "another member runs the cluster without it"],
  /** The files are readable, but are older than their backup: refuse. */
  forceBehindBackup: [{ force: true, log: ["whole", "doubtful", "short"], database: ["intact", "missing"], outrun: true }, "refuse", "its backup has later entries"],
  /** The files are readable: run as a one-member cluster, even if the WAL lacks entries. */
  forceNewCluster: [{ force: true, log: ["whole", "doubtful", "short"], database: ["intact", "missing"] }, "force", "--force-new-cluster is set"],
  /** The WAL is unusable, or the database is damaged: refuse. */
  forceOnDamage: [{ force: true }, "refuse", "--force-new-cluster needs intact files"],

  // Data that this member may not use.
  /** The database belongs to a different cluster than the WAL, or the only voter's is from a later restore: refuse. */
  foreignDatabase: [{ origin: "foreign" }, "refuse", "the database is another cluster's"],
  /**
   * The database is from a later restore than the WAL, and the other voters have no quorum whose data could correct it:
   * refuse.
   */
  overwrittenDatabase: [{ origin: "overwritten", quorum: false }, "refuse", "the database is from a restore that the WAL would undo"],
  /**
   * The cluster removed this member, but has a successor with the same name and peer URLs, and the member may replace
   * itself: set the data aside and rejoin.
   */
  removedWithSuccessor: [{ standing: "removed", renews: ["rejoin", "restore"], place: "held" }, "set-aside", "a successor holds its name and peer URLs, as after a start before the volume was mounted"],
  /** The cluster removed this member: refuse. */
  removed: [{ standing: "removed" }, "refuse", "its cluster has removed it"],
  /** The data is a copy, or the member's addresses are new, and the same member is still running elsewhere: refuse. */
  runningClone: [{ site: ["rebound", "changed"], standing: "member", cloned: true }, "refuse", "it is a copy of a member that still runs"],

  // The WAL has lost entries, so the member must not run under its ID again.
  /**
   * The only voter is older than its backup, and may restore itself: treat the WAL as having lost entries.
   */
  restoreNewerBackup: [{ log: "whole", standing: "alone", repairs: "on", renews: "restore", outrun: true }, "distrust", "its backup has later entries"],
  /** The only voter is older than its backup: refuse. */
  olderThanBackup: [{ log: "whole", standing: "alone", outrun: true }, "refuse", "its backup has later entries"],
  /**
   * Entries are lost, the member may replace itself, and the other members have a quorum and list a member with this
   * name and these peer URLs: set the data aside and rejoin.
   */
  lostWalRejoin: [{ log: ["short", "lost"], repairs: "on", renews: ["rejoin", "restore"], place: "held" }, "set-aside", "a quorum without it has every acknowledged write"],
  /**
   * The only voter has lost entries and may restore itself, and the archive has every write that is still in its files:
   * set the data aside, to restore the backup.
   */
  lostWalRestore: [{ log: ["short", "lost"], standing: "alone", repairs: "on", renews: "restore", place: "silent", covered: true }, "set-aside", "its backup has every write that its files still hold"],
  /** Entries are lost, and the member can neither rejoin nor restore: refuse. */
  lostWal: [{ log: ["short", "lost"] }, "refuse", "a restore would lose data"],

  // The WAL is usable, so the member keeps its ID.
  /**
   * The only voter has no backup, and its database dates from before an earlier start, so an operator may have put it
   * there: refuse.
   */
  outdatedDatabase: [{ origin: "earlier" }, "refuse", "its database is from before an earlier start: somebody may have copied it there"],
  /**
   * The data is a copy, or has moved. The member waits until its peer URLs in the member list lead to it or the
   * operator vouches for it, and another process runs there instead: refuse.
   */
  standIn: [{ site: "changed", standing: "member", reached: false }, "refuse", "it is a copy of a member that still runs"],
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
  /** The database is damaged, and repairs are not allowed, or no intact replacement fits the WAL: refuse. */
  damagedDatabase: [{ database: ["damaged", "unfinished"] }, "refuse", "no intact copy fits"],
  /** The only member runs on a copy, and its clients may have seen later revisions: raise the revision. */
  rewoundCopy: [{ origin: "rewound", log: "whole", database: "intact" }, "raise", "it runs on a copy, and raises its revision"],
  /** The backup has later entries than the WAL: restart, but vote for no log that lacks them. */
  laggingBackup: [{ standing: "member", outrun: true }, "restart", "it has to catch up with its backup"],
  /** The WAL may have lost entries, but nothing proves it: restart in doubt. */
  doubtfulWal: [{ log: "doubtful" }, "restart", "its WAL may have lost entries, so it does not vote until it has caught up"],
  /** The WAL continues the database: restart. A copy and a newcomer do so in doubt. */
  healthy: [{ log: "whole" }, "restart", "the WAL continues the database"],
} as const;

export type RowName = keyof typeof ROWS;
/** The names of the rows that refuse to start. `start/refusal.ts` must have an error for each. */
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
      return { action, row, reason: obstacleOf(row as RowName, situation) ?? reason } as Decision;
    }
    // A row lists its questions last, so a question is asked only if all other conditions hold.
    if (situation[name] === undefined) return { action: "wait", question: name as Question };
  }
  throw new AssertionError("the start table has no row for this situation");
}

/** For the refusal of damaged files, returns what kept the member from trying a repair, if anything did. */
function obstacleOf(row: RowName, { repairs, renews, place, standing }: Situation): string | undefined {
  if (row !== "lostWal" && row !== "damagedDatabase") return undefined;
  if (repairs !== "on") return repairs === "off" ? "--auto-maintenance is off" : "the day's repairs are used up";
  if (row === "damagedDatabase") return undefined;
  if (renews === "never") return "a member rejoins by itself only with --initial-cluster-state=auto or --join-replace";
  if (place === "none") return "the cluster has no member with this name and these peer URLs";
  if (standing === "member") return "no other member of its cluster responds";
  return renews === "rejoin" ? "it is the only member, and --initial-cluster-from-backup is not set" : undefined;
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
function assertSafe(action: Action, situation: Situation): void {
  const { pending, log, database, origin, standing, place, covered } = situation;
  if (action === "found" || action === "restore") assert(log === "none", "no cluster is founded over data");
  if (action === "restart") assert(log === "whole" || log === "doubtful", "no member runs on a log that lost entries");
  if (action === "restart" || action === "force")
    assert(database === "intact" || database === "missing", "no member runs on a damaged database");
  if (action === "repair")
    assert((log === "whole" || log === "doubtful") && origin !== "foreign", "a repair hides no other fault");
  if (action === "adopt")
    assert(origin === "restored" && log === "whole", "a member that has voted keeps its cluster ID");
  const isOrdered = pending === "move" || origin === "discarded" || standing === "readmitted";
  if (action === "set-aside")
    assert(isOrdered || place === "held" || covered === true, "a quorum or the backup has all that is given up");
}
