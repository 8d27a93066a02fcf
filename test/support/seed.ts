import { randomInt } from "node:crypto";

/**
 * The seed of a random test: a new one in each run, or the one in the environment's `variable`, which replays a run.
 * The test has it in its name or in `t.diagnostic()`.
 */
export function freshSeed(variable = "SEED"): number {
  return Number(process.env[variable] ?? randomInt(2 ** 31));
}
