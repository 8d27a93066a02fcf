/** Clusters that are recovered after a disaster. SIM_SEED and SIM_SEEDS choose the runs. */
import { test } from "node:test";
import { loseMajority, restoreBackup } from "./disaster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 2);

for (const [name, run] of [
  [
    "a member that is left of a lost cluster has all that it had applied, and goes on as a cluster of its own",
    loseMajority,
  ],
  ["three members go on from a backup of a cluster that is lost", restoreBackup],
] as const) {
  test(name, async () => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) await run({ seed, durationMs: 5000 });
  });
}
