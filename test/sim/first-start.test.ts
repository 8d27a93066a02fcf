/**
 * All members of a new cluster lose power together, at some disk operation of their first start. The cluster must come
 * up when they restart. `npm test` tries some of the operations, and SIM_EVERY=1 all. SIM_SEED changes which unsynced
 * writes survive.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedCluster } from "./cluster.ts";
import { supervise } from "./scenario.ts";

const EVERY = Number(process.env.SIM_EVERY ?? 9);
const SEED = Number(process.env.SIM_SEED ?? 1);

/** False if the members serve before they reach that disk operation. */
async function losesPowerAt(operation: number, members: number): Promise<boolean> {
  const cluster = new SimulatedCluster({ seed: SEED * 1000 + operation, members });
  return supervise(cluster, async () => {
    let lost = 0;
    for (const { disk, process } of cluster.nodes)
      disk.dieAt(operation, () => {
        lost++;
        process.kill();
      });
    cluster.startAll();
    const isServing = (): boolean => cluster.leader?.running?.member.isPublished === true;
    await cluster.runUntil(() => lost === members || isServing(), 5000);
    if (lost < members) return false;
    for (const node of cluster.nodes) {
      cluster.crash(node, true);
      cluster.start(node);
    }
    assert.ok(await cluster.runUntil(isServing, 10_000), `no leader after a power loss at operation ${operation}`);
    return true;
  });
}

for (const members of [1, 3])
  test(`a new cluster comes up though all its members lost their power in their first start (members: ${members})`, async (t) => {
    let operation = 1 + (SEED % EVERY);
    while (await losesPowerAt(operation, members)) operation += EVERY;
    t.diagnostic(`SIM_SEED=${SEED}, operations up to ${operation}`);
    assert.ok(operation > 20);
  });
