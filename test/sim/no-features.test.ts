/** The database alone, with an empty list of features, under the faults of `cluster.test.ts`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FEATURES } from "../../src/start/features.ts";
import { mixedMembers, runScenario } from "./scenario.ts";

(FEATURES as unknown[]).length = 0;

test("clusters without features keep their guarantees under faults", async () => {
  let answered = 0;
  for (let seed = 50_000; seed < 50_005; seed++)
    answered += (await runScenario({ seed, members: mixedMembers(seed), durationMs: 15_000 })).answered;
  assert.ok(answered > 100, "clients were served");
});
