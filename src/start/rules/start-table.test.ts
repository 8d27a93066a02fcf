import assert from "node:assert/strict";
import { test } from "node:test";
import { FINDINGS } from "../../recovery/rules/findings.ts";
import { PERMISSIONS } from "../../recovery/rules/mode.ts";
import { type Decision, decide, QUESTIONS, ROWS, type Situation } from "./start-table.ts";

type Outcome = Exclude<Decision, { action: "wait" }>;

/**
 * Visits every combination of findings and flags. `visit` always receives the same object, which is modified between
 * calls.
 */
function forAll(visit: (situation: Situation) => void): void {
  const columns = Object.entries({ ...FINDINGS, ...PERMISSIONS });
  const situation: Record<string, unknown> = Object.fromEntries(
    Object.keys(QUESTIONS).map((name) => [name, undefined]),
  );
  const fill = (at: number): void => {
    if (at < columns.length)
      for (const value of columns[at]![1]) {
        situation[columns[at]![0]] = value;
        fill(at + 1);
      }
    else if (isPossible(situation as Situation)) visit(situation as Situation);
  };
  fill(0);
}

/** `assess()` gives some findings only beside certain others. For example, the site of a copy is always changed. */
function isPossible({ origin, site, standing, log, database }: Situation): boolean {
  if (origin === "rewound")
    return site === "changed" && standing === "alone" && log === "whole" && database === "intact";
  if (origin === "overwritten") return site === "same" && standing === "member";
  return origin === "copied" ? site === "changed" : site !== "rebound" || (origin === "own" && standing === "member");
}

/** Visits the decision for every combination of answers to the questions that `situation` leads to. */
function forAllAnswers(situation: Situation, visit: (outcome: Outcome) => void): void {
  const decision = decide(situation);
  if (decision.action !== "wait") {
    visit(decision);
    return;
  }
  const answers = situation as Record<string, unknown>;
  assert.equal(answers[decision.question], undefined, "no question is asked twice");
  for (const answer of QUESTIONS[decision.question]) {
    answers[decision.question] = answer;
    forAllAnswers(situation, visit);
  }
  answers[decision.question] = undefined;
}

/**
 * Ranks an outcome by its risk.
 * - 3: the member votes, or will vote after this action.
 * - 2: the member needs a leader that was elected without its vote.
 * - 1: any other action, such as giving up the member's ID.
 * - 0: the member refuses to start.
 */
function riskRank({ action }: Outcome, { log }: Situation): number {
  if (action === "repair" || action === "restart") return log === "whole" ? 3 : 2;
  const ranks: Partial<Record<Outcome["action"], number>> = {
    found: 3,
    restore: 3,
    force: 3,
    adopt: 3,
    refuse: 0,
  };
  return ranks[action] ?? 1;
}

/**
 * A member joins only without a WAL and without data. That includes an erased member, which has run here before, but
 * only if the operator says that the cluster exists or a search has found the cluster. `planLaunch()` then makes sure
 * that an erased member does not get its old ID back.
 */
function mayJoin({ pending, log, database, origin, standing, state, search }: Situation): boolean {
  const isEmpty = (log === "none" || log === "erased") && (database === "intact" || database === "missing");
  const matchesFlags = !["unflagged", "uncopied", "discarded", "swapped"].includes(origin);
  const hasWorkLeft = (pending !== "none" && pending !== "backup") || standing === "readmitted";
  const hasCluster = state === "existing" || (state === "search" && search === "joined");
  return isEmpty && matchesFlags && !hasWorkLeft && hasCluster;
}

function check(condition: boolean, rule: string, situation: Situation, outcome: Outcome): void {
  if (!condition) assert.fail(`${rule}: ${JSON.stringify({ ...situation, ...outcome })}`);
}

test("every combination of findings, flags and answers matches a row and obeys the safety rules, and every row is reached", () => {
  const reached = new Set<string>();
  forAll((situation) =>
    forAllAnswers(situation, (outcome) => {
      const { action, row } = outcome;
      const { pending, log, database, origin, standing, site, force, repairs, renews } = situation;
      const holds = (rule: string, condition: boolean): void => check(condition, rule, situation, outcome);
      reached.add(row);
      if (["found", "join", "restart", "force", "repair"].includes(action)) {
        holds("nothing runs on unfinished work", (pending === "none" || pending === "backup") && log !== "misplaced");
        holds("a lost log is never used", log !== "lost" && log !== "behind");
      }
      if (action === "restart" || action === "repair") {
        holds("a short log is used only by force", log !== "short" && !force);
        holds(
          "only its own data is used",
          origin !== "foreign" && origin !== "earlier" && situation.siblings !== "known",
        );
        holds("no member runs twice", situation.cloned !== true && situation.outgrown !== "running");
        holds("a removed member stays out", standing === "member" || standing === "alone");
      }
      if (action === "restart") {
        const { outrun, reached, outgrown } = situation;
        holds("no revision is used again", origin !== "rewound");
        if (standing === "member") holds("the backup is asked", outrun !== undefined);
        else if (log === "whole") holds("the only voter is not older than its backup", outrun === false);
        if (standing === "member" && site === "changed") holds("no copy stands in elsewhere", reached === true);
        if (origin === "copied" && log === "whole") holds("no early copy leads alone", outgrown !== "listed");
      }
      if (action === "found" || action === "restore") holds("no cluster is founded where one has run", log === "none");
      if (action === "found") {
        const { dialed, archived, founders, state } = situation;
        holds("no rival is founded", !dialed && (archived !== true || founders !== "none"));
        if (state === "new" || state === "lone")
          holds("the backup is asked", archived === false || founders !== "none");
        holds("no cluster is founded instead of a restore", pending !== "backup" || state === "follow");
        if (state === "new") holds("the others are asked", founders === "none" || founders === "running");
      }
      if (action === "force") holds("force leaves no archived write behind", situation.outrun === false);
      if (action === "adopt") holds("only an unused restore takes another ID", origin === "restored" && !force);
      holds("a member joins if, and only if, it may", (action === "join") === mayJoin(situation));
      if (action === "force")
        holds("force spares a running majority", force && (situation.quorum !== true || situation.cloned === true));
      if (action === "repair") holds("a repair needs a copy", repairs === "on" && situation.copy === true);
      if (action === "set-aside" && pending !== "move" && origin !== "discarded" && standing !== "readmitted") {
        const hasQuorum = renews !== "never" && situation.place === "held";
        const hasBackup = standing === "alone" && renews === "restore" && situation.covered === true;
        holds("data is given up only to a quorum, or to a backup that has it all", !force && (hasQuorum || hasBackup));
      }
      const isSound = pending === "none" && log === "whole" && origin === "own" && !force && situation.outrun !== true;
      if (
        !isSound ||
        site === "changed" ||
        situation.cloned === true ||
        (standing !== "member" && standing !== "alone")
      )
        return;
      if (database === "intact") holds("intact files always start", action === "restart");
      if (database === "damaged" && repairs === "on")
        holds("an intact copy is enough", action === (situation.copy === true ? "repair" : "refuse"));
    }),
  );
  assert.deepEqual(
    Object.keys(ROWS).filter((row) => !reached.has(row)),
    [],
  );
});

test("every row lists known findings and flags first, and its questions last", () => {
  for (const [row, [conditions]] of Object.entries(ROWS)) {
    const names = Object.keys(conditions);
    const known = names.filter((name) => name in FINDINGS || name in PERMISSIONS);
    assert.deepEqual(names, [...known, ...names.filter((name) => name in QUESTIONS)], row);
  }
});

test("a member with intact files asks nothing but its backup", () => {
  const healthy = { pending: "none", log: "whole", database: "intact", origin: "own", force: false, site: "same" };
  const pairs = Object.entries(healthy) as [keyof Situation, unknown][];
  forAll((situation) => {
    if (pairs.some(([name, value]) => situation[name] !== value) || !["member", "alone"].includes(situation.standing))
      return;
    assert.equal(decide({ ...situation, outrun: false }).action, "restart");
  });
});

/** Each entry names a finding or flag, one of its values, and the next more serious value. */
const FURTHER_FAULTS: readonly (readonly [keyof Situation, string, string])[] = [
  ["log", "none", "erased"],
  ["log", "whole", "doubtful"],
  ["log", "doubtful", "short"],
  ["log", "short", "lost"],
  ["database", "intact", "missing"],
  ["database", "missing", "damaged"],
  ["origin", "own", "copied"],
  ["origin", "own", "restored"],
  ["origin", "own", "earlier"],
  ["origin", "own", "foreign"],
  ["repairs", "on", "spent"],
  ["site", "same", "changed"],
];

test("an additional fault never leads to a riskier action, whatever the peers and the archive report", () => {
  forAll((situation) => {
    // Interrupted work is handled first, regardless of other faults. A rewound copy with one is an ordinary copy.
    if (situation.pending !== "none" || situation.origin === "rewound") return;
    for (const [name, before, after] of FURTHER_FAULTS) {
      if (situation[name] !== before) continue;
      forAllAnswers(situation, (outcome) => {
        const worse = { ...situation, [name]: after, ...(after === "copied" && { site: "changed" as const }) };
        const limit = riskRank(outcome, situation);
        // An additional fault may turn a refusal into giving up the member's ID (rank 1), because that never risks a
        // write.
        forAllAnswers(worse, (next) => {
          // A restore gives up later data on purpose.
          if (situation.outrun !== true && !(after === "restored" && situation.outgrown === "running"))
            check(
              riskRank(next, worse) <= Math.max(limit, 1),
              `${name} was ${before}, and ${outcome.action}`,
              worse,
              next,
            );
        });
      });
    }
  });
});
