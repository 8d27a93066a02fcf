/**
 * Runs random sequences of operators' steps and faults on stock etcd and then on etcd-ts, with default flags. Wherever
 * etcd serves every acknowledged write, etcd-ts must too. `SEQUENCES` sets their number, and `SEED` the first seed.
 *
 * Programs: etcd
 */
import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { after, describe, it } from "node:test";
import { freshSeed } from "../../support/seed.ts";
import { command, type PastVersion, pastRelease, RELEASE_COMMITS } from "../../upgrade/past-releases.ts";
import { Harm } from "../procedures/procedure.ts";
import { type Kind, Site } from "../procedures/site.ts";
import { missing } from "../reference.ts";
import { Operator } from "./operator.ts";
import { type Step, sequenceOf, stepText } from "./sequence.ts";
import { type Failure, judge } from "./verdict.ts";

const FIRST_SEED = freshSeed();
const SEQUENCES = Number(process.env["SEQUENCES"] ?? 200);
/** A run mostly waits: for elections, and for the 5 s that members must be connected before the member list changes. */
const RUNS_PER_CORE = 2;
/** An outage of etcd-ts fails the drill, so it gets more time than etcd. */
const PATIENCE_MS = { etcd: 20_000, ours: 40_000 };
/** At a step at which etcd failed, the time in which etcd-ts could show a loss. */
const LOSS_PATIENCE_MS = 8000;

const lastRelease = command(pastRelease(Object.keys(RELEASE_COMMITS).at(-1) as PastVersion), "etcd");

interface Run {
  readonly failure: Failure;
  readonly vouched: readonly string[];
  readonly logEnds: string;
}

async function run(kind: Kind, steps: readonly Step[], etcdFailedAt?: number): Promise<Run> {
  const site = new Site(kind, []);
  const operator = new Operator(site, kind === "ours" ? lastRelease : site.server);
  let failure: Failure;
  for (const [at, step] of steps.entries()) {
    const isLast = at === etcdFailedAt;
    site.patienceMs = isLast ? LOSS_PATIENCE_MS : PATIENCE_MS[kind];
    // Vouching for data that etcd could not serve might be a lie.
    await operator.do(isLast ? { ...step, mayAsk: [] } : step).catch((error: unknown) => (failure = { at, error }));
    if (failure !== undefined || isLast) break;
  }
  const logEnds = failure === undefined ? "" : site.logEnds();
  await operator.close();
  return { failure, vouched: operator.vouched, logEnds };
}

function outcomeText({ failure, vouched }: Run): string {
  if (failure === undefined) return vouched.length === 0 ? "serves" : "serves after vouching";
  return failure.error instanceof Harm ? failure.error.reason : "stays down";
}

const options = { skip: missing("etcd", "etcdctl", "etcdutl"), concurrency: RUNS_PER_CORE * availableParallelism() };

describe("random operators' steps and faults", options, () => {
  const outcomes: string[] = [];
  after(() => {
    for (const [outcome, all] of Map.groupBy(outcomes.toSorted(), String)) console.log(`${all.length}: ${outcome}`);
  });

  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEQUENCES; seed++) {
    it(`seed ${seed}`, async (t) => {
      const steps = sequenceOf(seed);
      const etcd = await run("etcd", steps);
      const ours = await run("ours", steps, etcd.failure?.at);
      const outcome = `etcd ${outcomeText(etcd)}; etcd-ts ${outcomeText(ours)}`;
      outcomes.push(outcome);
      if (etcd.failure !== undefined || ours.vouched.length > 0) t.diagnostic(outcome);
      const verdict = judge({ etcd: etcd.failure, ours: ours.failure });
      if (verdict === undefined) return;
      const { failure, logEnds } = ours.failure === undefined ? etcd : ours;
      const done = steps.slice(0, failure!.at + 1).map((step) => `  ${stepText(step)}`);
      const replay = `replay: SEED=${seed} SEQUENCES=1 npm run test:extended -- liveness`;
      assert.fail(
        [`${verdict} at the last step:`, ...done, ...ours.vouched, failure!.error, logEnds, replay].join("\n"),
      );
    });
  }
});
