/**
 * Random requests of every kind, one at a time, to real etcd and to ours. The responses must be equal, across restarts
 * and swapped data directories. Needs the program etcd (see reference.ts). SEED=<number> replays a run.
 * PARITY_STEPS=<number> sets the steps of each run, and lifts its time limit.
 */
import assert from "node:assert/strict";
import test from "node:test";
import { type Difference, RandomRun, type RunOptions } from "./parity/random-run.ts";
import { Twins } from "./parity/twins.ts";
import { missing } from "./reference.ts";

const SEED = Number(process.env["SEED"] ?? 1);
const STEPS = Number(process.env["PARITY_STEPS"] ?? 1500);
/** The time limit of each of a run's three parts. A slow machine makes fewer requests. */
const PART_MS = process.env["PARITY_STEPS"] === undefined ? 4000 : Number.POSITIVE_INFINITY;
const DIFFERENCES_SHOWN = 10;

async function differences(options: RunOptions, flags: readonly string[]): Promise<string> {
  const twins = await Twins.start(flags);
  const found: Difference[] = [];
  const note = (difference: Difference | undefined): void => {
    if (difference !== undefined) found.push(difference);
  };
  try {
    const run = await RandomRun.start(twins, options);
    for (let third = 0; third < 3; third++) {
      if (third > 0) note(await run.restart(third === 2));
      const endMs = Date.now() + PART_MS;
      for (let i = 0; i < STEPS / 3 && found.length < DIFFERENCES_SHOWN && Date.now() < endMs; i++)
        note(await run.step());
    }
    return found.map(({ step, what, parts }) => `step ${step}: ${what}\n  ${parts.join("\n  ")}`).join("\n");
  } finally {
    await twins.close();
  }
}

const RUNS: readonly (readonly [name: string, options: Omit<RunOptions, "seed">, ...flags: string[]])[] = [
  ["requests of clients", { odd: 0.02, watches: 0.005, auth: false }],
  ["odd encodings", { odd: 0.3, watches: 0.005, auth: false }],
  ["users and roles", { odd: 0.05, watches: 0.005, auth: true }],
  ["watches", { odd: 0, watches: 0.1, auth: false }],
  ["tight limits", { odd: 0.02, watches: 0.005, auth: false }, "--max-txn-ops=3", "--max-request-bytes=2000"],
];

for (const [name, options, ...flags] of RUNS) {
  test(`random ${name}: etcd-ts responds as etcd does`, { skip: missing("etcd") }, async (t) => {
    t.diagnostic(`SEED=${SEED}`);
    assert.equal(await differences({ ...options, seed: SEED }, flags), "", `SEED=${SEED}`);
  });
}
