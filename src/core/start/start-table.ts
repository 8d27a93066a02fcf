/**
 * The one decision of a start (ADR 0061). The first row whose conditions all hold gives the action. If a row depends on
 * a question that is still open, the action is to wait for its answer, so a healthy start contacts nobody.
 *
 * docs/ARCHITECTURE.md shows these rows, and a test keeps the two equal.
 */
import { AssertionError, assert } from "../../base/assert.ts";
import type { Findings } from "./findings.ts";

export const FLAGS = {
  /** `search`: --join or `auto`. `lone`: `new`, and --initial-cluster lists only this member. `follow`: --follow. */
  state: ["new", "lone", "existing", "search", "follow"],
  /** --force-new-cluster */
  force: [false, true],
  /** --auto-maintenance. `spent`: the day's repairs are used up. */
  repairs: ["off", "on", "spent"],
  /** --join-replace or `auto` */
  replaces: [false, true],
  /** `auto` and --initial-cluster-from-backup, and it lists only itself */
  restores: [false, true],
  /** --backup-refuse-empty-start */
  guarded: [false, true],
} as const;

export const QUESTIONS = {
  /** Does an old cluster of this member dial it, or a restored member that waits? */
  dialed: [false, true, "restored"],
  /** Has it joined its cluster, or have all initial members agreed on an empty or a restored one? */
  search: ["joined", "empty", "backup"],
  /** Does the archive hold a backup? */
  archived: [false, true],
  /** Do the other initial members have no cluster, this one, this one with this member already run, or another one? */
  founders: ["none", "running", "known", "rival"],
  /**
   * Does a quorum of the other voters run, and list this member at its peer URLs? After a restore: of those that dial
   * it.
   */
  quorum: [false, true],
  /** Does this very member still run at its peer URLs, in another process? */
  cloned: [false, true],
  /** Does a member of its cluster dial it that knows of other voters, where its own files name none? */
  outgrown: [false, true],
  /** Does a quorum without this member hold a place for it? */
  place: ["held", "none", "silent"],
  /** Does the archive have later entries of this very log? */
  outrun: [false, true],
  /** Does the archive have every write that the files still hold? */
  covered: [false, true],
  /** Is there an intact database that this log continues, and space for it? */
  copy: [false, true],
  /** Do the other restored members have its cluster ID, have another one, or know this member from an earlier run? */
  siblings: ["agreed", "other", "known"],
} as const;

type OneOf<Values extends Record<string, readonly unknown[]>> = {
  readonly [Name in keyof Values]: Values[Name][number];
};

export type Flags = OneOf<typeof FLAGS>;
export type Question = keyof typeof QUESTIONS;
export type Answers = OneOf<typeof QUESTIONS>;
export type Situation = Findings & Flags & Partial<Answers>;

/** These run the member. `catch-up` does so in doubt (`core/raft/doubt.ts`), until it has caught up with a leader. */
export type Launch = "found" | "join" | "restart" | "catch-up" | "force";
/** These change the files, or what is known of them. A new survey follows. */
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

export type Decision =
  | { readonly action: Launch | Change | "refuse"; readonly reason: string }
  | { readonly action: "wait"; readonly question: Question };

type Conditions = { readonly [Name in keyof Situation]?: Required<Situation>[Name] | Required<Situation>[Name][] };
type Row = readonly [Conditions, Launch | Change | "refuse", reason: string];

const EMPTY: Findings["log"][] = ["none", "erased"];
const READABLE: Findings["log"][] = ["whole", "doubtful", "short"];
const LOST: Findings["log"][] = ["short", "lost"];
const OPENS: Findings["database"][] = ["intact", "missing"];

// biome-ignore format: one row a line
export const ROWS: readonly Row[] = [
  // Unfinished work, and files that do not belong together.
  [{ pending: "move" }, "resume", "setting the data aside was interrupted"],
  [{ pending: "own-restore", state: "search" }, "discard", "its own restore was interrupted, and it has never run"],
  [{ pending: ["own-restore", "restore"] }, "refuse", "a restore has failed here, or still runs"],
  [{ origin: "unflagged" }, "refuse", "it is a standby's copy, and --follow is not set"],
  [{ origin: "uncopied" }, "refuse", "--follow is set, and the data is no standby's copy"],
  [{ origin: "discarded" }, "reset", "the operator has given this standby's copy up"],
  [{ origin: "swapped" }, "refuse", "the data is one member's, and the name and the peer URLs are another's"],
  [{ standing: "readmitted" }, "rejoin", "its cluster has removed it, and --join-incarnation has changed"],
  [{ log: "misplaced" }, "refuse", "its log is in another folder"],
  [{ database: "unsupported" }, "refuse", "this release cannot open the database"],
  // No data.
  [{ log: "none", database: "unfinished", repairs: ["on", "spent"] }, "discard", "the first start was interrupted"],
  [{ log: EMPTY, database: ["damaged", "unfinished"] }, "refuse", "the database is damaged, and there is no WAL"],
  [{ log: EMPTY, state: "lone", dialed: true }, "remember", "its cluster is still running"],
  [{ log: EMPTY, state: "lone", dialed: "restored" }, "refuse", "it is empty, and other members of its cluster were restored"],
  [{ log: EMPTY, state: "existing" }, "join", "the data directory is empty"],
  [{ log: EMPTY, state: "search", search: "joined" }, "join", "the data directory is empty"],
  [{ log: "erased" }, "refuse", "it has run here, and its data is lost"],
  [{ log: "none", state: "search", search: "backup" }, "restore", "every initial member is empty, and there is a backup"],
  [{ log: "none", state: ["new", "lone"], guarded: true, archived: true, founders: "none" }, "refuse", "it is empty, but there is a backup"],
  [{ log: "none", state: "new", founders: "known" }, "refuse", "it is empty, but has already run in its cluster"],
  [{ log: "none", state: "new", founders: "rival" }, "refuse", "it is empty, and other initial members were restored or run another cluster"],
  [{ log: "none" }, "found", "the data directory is empty"],
  // A copy is not damage. But one that takes itself for the only voter would lead a second cluster.
  [{ origin: "copied", standing: "alone", force: true, outgrown: true }, "refuse", "it is a copy from before its cluster grew"],
  [{ origin: "copied", standing: "alone", log: ["whole", "behind", "doubtful"], outgrown: true }, "distrust", "it is a copy from before its cluster grew"],
  [{ log: "behind" }, "accept", "it is a copy, and goes on with the entries that it has"],
  // The operator has chosen this member's data, whatever it lacks.
  [{ force: true, standing: "member", quorum: true, cloned: false }, "refuse", "the other members have a quorum, and it would remove them"],
  [{ force: true, log: READABLE, database: OPENS, outrun: true }, "refuse", "its backup has later entries"],
  [{ force: true, log: READABLE, database: OPENS }, "force", "--force-new-cluster is set"],
  [{ force: true }, "refuse", "--force-new-cluster needs intact files"],
  // The data is no longer this member's.
  [{ origin: "foreign" }, "refuse", "the database is another cluster's"],
  [{ standing: "removed", replaces: true, place: "held" }, "rejoin", "a successor holds its name and peer URLs, as after a start before the volume was mounted"],
  [{ standing: "removed" }, "refuse", "its cluster has removed it"],
  [{ origin: "copied", standing: "member", cloned: true }, "refuse", "it is a copy of a member that still runs"],
  // It has lost entries, and never runs under its ID again.
  [{ log: "whole", standing: "alone", repairs: ["on", "spent"], restores: true, outrun: true }, "distrust", "its backup has later entries"],
  [{ log: LOST, repairs: "off" }, "refuse", "--auto-maintenance is off"],
  [{ log: LOST, repairs: "spent" }, "refuse", "the day's repairs are used up"],
  [{ log: LOST, replaces: false }, "refuse", "a member rejoins by itself only with --initial-cluster-state=auto or --join-replace"],
  [{ log: LOST, place: "held" }, "rejoin", "a quorum without it has every acknowledged write"],
  [{ log: LOST, place: "none" }, "refuse", "the cluster has no member with this name and these peer URLs"],
  [{ log: LOST, standing: "member" }, "refuse", "no other member of its cluster responds"],
  [{ log: LOST, restores: false }, "refuse", "it is the only member, and --initial-cluster-from-backup is not set"],
  [{ log: LOST, covered: true }, "abandon", "its backup has every write that its files still hold"],
  [{ log: LOST }, "refuse", "a restore would lose data"],
  // The WAL is usable, and the member keeps its ID.
  [{ origin: "earlier" }, "refuse", "its database is from before an earlier start: somebody may have copied it there"],
  [{ origin: "restored", standing: "member", siblings: "known" }, "refuse", "it was restored alone, and its peers have other data"],
  [{ origin: "restored", standing: "alone", quorum: true }, "refuse", "it was restored as a cluster of one, and its old peers have a quorum"],
  [{ origin: "restored", standing: "member", log: "whole", database: "intact", siblings: "other" }, "adopt", "the others have restored the same state under another cluster ID"],
  [{ database: ["damaged", "missing"], repairs: "on", copy: true }, "repair", "there is an intact copy"],
  [{ database: ["damaged", "unfinished"], repairs: "off" }, "refuse", "--auto-maintenance is off"],
  [{ database: ["damaged", "unfinished"], repairs: "spent" }, "refuse", "the day's repairs are used up"],
  [{ database: ["damaged", "unfinished"] }, "refuse", "no intact copy fits"],
  [{ log: "doubtful" }, "catch-up", "its WAL may have lost entries"],
  [{ log: "whole" }, "restart", "the WAL continues the database"],
];

export function decide(situation: Situation): Decision {
  for (const [conditions, action, reason] of ROWS) {
    const name = firstUnmet(conditions, situation);
    if (name === undefined) {
      assertSafe(action, situation);
      return { action, reason };
    }
    // A row names its question last, so it is asked only if all else holds.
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

/** The rules that no row may break, whatever the order of the rows. */
function assertSafe(action: Row[1], { log, database, origin, standing, place, covered }: Situation): void {
  if (action === "found" || action === "restore") assert(log === "none", "no cluster is founded over data");
  if (action === "restart") assert(log === "whole", "only a member with a whole log votes freely");
  if (action === "restart" || action === "catch-up" || action === "force")
    assert(OPENS.includes(database), "no member runs on a damaged database");
  if (action === "repair")
    assert((log === "whole" || log === "doubtful") && origin !== "foreign", "a repair hides no other fault");
  if (action === "adopt")
    assert(origin === "restored" && log === "whole", "a member that has voted keeps its cluster ID");
  if (action === "rejoin") assert(place === "held" || standing === "readmitted", "a quorum has all that is given up");
  if (action === "abandon") assert(covered === true, "the backup has all that is given up");
}
