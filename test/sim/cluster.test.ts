/**
 * About twenty seconds of simulation: clusters of one to five whole members. SIM_SEED sets the first seed (default:
 * always the same, so that a change is judged by the same runs; "random" looks for new ones). With SIM_SECONDS, as many
 * seeds run as fit into that CPU time. A failure prints its seed; `npm run sim -- --once --seed N --members M`
 * replays it.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { cpuMs } from "../support/cpu-time.ts";
import { mixedMembers, runScenario, variantOf } from "./scenario.ts";

const GIVEN = process.env.SIM_SEED ?? "50000";
const FIRST = GIVEN === "random" ? Math.floor(Math.random() * 2 ** 31) : Number(GIVEN);
const SECONDS = process.env.SIM_SECONDS;
/** A fixed number, so that a faster machine does not run other seeds. */
const SEEDS = 10;

test("the same seed reproduces a run", async () => {
  const options = { seed: FIRST, members: 3, durationMs: 5000 };
  const first = await runScenario(options);
  assert.equal((await runScenario(options)).fingerprint, first.fingerprint);
});

test("clusters of one to five members keep their guarantees under faults", async (t) => {
  const startMs = cpuMs();
  let simulatedMs = 0;
  let seed = FIRST;
  const sums = { answered: 0, crashes: 0, elections: 0, delivered: 0 };
  for (; SECONDS === undefined ? seed < FIRST + SEEDS : cpuMs() - startMs < Number(SECONDS) * 1000; seed++) {
    const result = await runScenario({ seed, members: mixedMembers(seed), durationMs: 15_000 });
    simulatedMs += result.simulatedMs;
    for (const key of Object.keys(sums) as (keyof typeof sums)[]) sums[key] += result[key];
  }
  t.diagnostic(
    `seeds ${FIRST}..${seed - 1}: ${(simulatedMs / 1000).toFixed(0)} simulated seconds, ${JSON.stringify(sums)}`,
  );
  assert.ok(sums.answered > 100 && sums.delivered > 100, "clients were served");
});

test("seed 35: the replay before a start makes revisions that the only member had committed but not applied", async () => {
  const config = { ...variantOf(35), startReplayBytes: -1 };
  assert.ok((await runScenario({ seed: 35, members: 1, durationMs: 10_000, config })).replays > 0);
});

test("seed 3910233: a voter whose addition is committed after the faults is started, and makes up for a lost disk", async () => {
  await runScenario({ seed: 3910233, members: 3, durationMs: 20_000 });
});

test("seed 3910499: a new member joins though the only other one takes 15 s to restart", async () => {
  await runScenario({ seed: 3910499, members: 1, durationMs: 20_000 });
});
