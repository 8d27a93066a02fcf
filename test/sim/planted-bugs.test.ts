/** The simulation finds each of the planted bugs, and finds nothing under the same conditions without them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedCluster } from "./cluster.ts";
import { PLANTED_BUGS, type PlantedBug } from "./planted-bugs.ts";
import { runScenario, SimulationFailure, supervise } from "./scenario.ts";
import { Violation } from "./violation.ts";

/** Under random faults a bug shows in at least seven of eight runs; a scripted situation exposes it in every run. */
const SEEDS_MAX = 20;

async function run({ shows, config = {} }: PlantedBug, seed: number, plant?: PlantedBug["plant"]): Promise<void> {
  const options = { seed, members: 3, config, ...(plant === undefined ? {} : { plant }) };
  if (typeof shows === "function") {
    const cluster = new SimulatedCluster(options);
    await supervise(cluster, () => shows(cluster));
  } else await runScenario({ ...options, durationMs: 15_000, faults: shows.faults, faultEveryMs: shows.everyMs });
}

async function failureOf(bug: PlantedBug, seed: number): Promise<SimulationFailure | undefined> {
  const restore = bug.install?.();
  try {
    await run(bug, seed, bug.plant);
    return undefined;
  } catch (error) {
    if (error instanceof SimulationFailure && error.cause instanceof Violation) return error;
    throw error;
  } finally {
    restore?.();
  }
}

for (const bug of PLANTED_BUGS) {
  test(`the simulation finds: ${bug.name}`, async (t) => {
    const isForced = typeof bug.shows === "function";
    for (let seed = 1; seed <= (isForced ? 5 : 1); seed++) await run(bug, seed);
    let found = 0;
    for (let seed = 1; seed <= (isForced ? 5 : SEEDS_MAX); seed++) {
      const failure = await failureOf(bug, seed);
      if (failure === undefined) continue;
      found++;
      t.diagnostic(`seed ${seed}, ${failure.atMs.toFixed(0)} ms: ${failure.message.split("\n")[0]}`);
      if (!isForced) return;
    }
    assert.equal(found, 5, "each seed finds it");
  });
}
