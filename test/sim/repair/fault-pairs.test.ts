/**
 * No acknowledged write is lost, no wrong byte is served and an intact majority serves, whatever one or two faults are
 * in the files. This runs a sample that SIM_SEED chooses. SIM_PAIRS runs all plans whose name it matches, `.` for all.
 */
import { test } from "node:test";
import { allPlans, expectationOf, planName } from "../../support/fault-plans.ts";
import { SeededRandom } from "../random.ts";
import { runPlan } from "./fault-pairs.ts";

const SAMPLE = 24;
/** Each of these lost writes, served a wrong byte or stopped intact members in a release. */
const ALWAYS = [
  "short WAL + database byte (alone, default flags)",
  "short WAL + database byte (the first is late, default flags)",
  "short WAL + missing mark (the first is late, default flags)",
  "database byte + seal bit (the first is late, default flags)",
  "database byte | database byte (the first is late, default flags)",
  "unreadable database (the first is late, default flags)",
  "mark bit (alone, auto)",
  "missing WAL + missing snap folder (alone, default flags)",
  "restored (the first is late, default flags)",
  "forced (the victim is late, default flags)",
];

const plans = allPlans().filter((plan) => expectationOf(plan).excuse === undefined);
const random = new SeededRandom(Number(process.env.SIM_SEED ?? 1));
const sample = new Set([
  ...ALWAYS,
  ...Array.from({ length: SAMPLE }, () => planName(plans[random.integer(plans.length)]!)),
]);
const pattern = process.env.SIM_PAIRS === undefined ? undefined : new RegExp(process.env.SIM_PAIRS);

for (const plan of plans) {
  const name = planName(plan);
  if (pattern?.test(name) ?? sample.has(name)) test(name, () => runPlan(plan));
}
