/**
 * A simulated single-member cluster. It snapshots and commits often, so that a short script includes several of each.
 */
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { SimulatedClock } from "./clock.ts";
import { LogRing, SimulatedNode } from "./node.ts";
import { SeededRandom } from "./random.ts";
import { referenceStates, type Step } from "./script.ts";

const CONFIG = {
  snapshotCount: 25,
  snapshotCatchupEntries: 5,
  backendBatchIntervalMs: 20,
  backendBatchIntervalMaxMs: 20,
  compactionBatchLimit: 7,
};

export interface Machine {
  readonly world: SimulatedClock;
  readonly node: SimulatedNode;
  readonly log: LogRing;
}

/** The test's own seed, unless SIM_SEED is a number or "random". */
export function seedOr(usual: number): number {
  const { SIM_SEED } = process.env;
  return SIM_SEED === "random" ? Math.floor(Math.random() * 2 ** 31) : Number(SIM_SEED ?? usual);
}

export function machine(seed: number, changes: Partial<MemberConfig> = {}): Machine {
  const world = new SimulatedClock();
  const log = new LogRing();
  const config = { ...CONFIG, ...changes };
  return { world, log, node: new SimulatedNode({ name: "n1", world, log, random: new SeededRandom(seed), config }) };
}

/** See {@link referenceStates}. */
export async function statesOf(script: readonly Step[]): Promise<string[]> {
  const { world, node } = machine(1);
  const running = await world.runUntil(node.start());
  await world.runUntil(running.member.ready);
  return world.runUntil(referenceStates(running, script));
}
