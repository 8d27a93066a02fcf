/** The meters and the rules together, on machines that are slow at any level and with noise. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../test/support/prng.ts";
import { actionsOn, type Machine, WELL } from "../../../../test/support/slow-machines.ts";

/** `LEVELS=1000` looks closer, and with other seeds. */
const LEVELS = Number(process.env.LEVELS ?? 20);

const RANGES = { limit: [0.02, 0.5], share: [0.02, 0.5], writeMs: [2, 3000], transitMs: [1, 300] } as const;
type Resource = keyof typeof RANGES;

/** The value that is `part` of the way from `min` to `max`, on a logarithmic scale. */
const between = ([min, max]: readonly [number, number], part: number): number => min * (max / min) ** part;

const SHORTAGES: readonly [name: string, swept: Resource, ...random: Resource[]][] = [
  ["the same CPU limit", "limit"],
  ["equally busy neighbours", "share"],
  ["equally slow disks", "writeMs"],
  ["equally slow links", "transitMs"],
  ["the same CPU limit, disks and links", "limit", "writeMs", "transitMs"],
  ["the same neighbours, disks and links", "share", "writeMs", "transitMs"],
];

for (const [name, swept, ...random] of SHORTAGES)
  test(`no member hands over or sheds if all have ${name}, whatever the level`, () => {
    for (let level = 0; level <= LEVELS; level++) {
      const prng = new Prng(level);
      const machine = { ...WELL, demand: between([0.05, 1], prng.next()) };
      machine[swept] = between(RANGES[swept], level / LEVELS);
      for (const resource of random) machine[resource] = between(RANGES[resource], prng.next());
      // A follower has less to do than the leader, so it may not feel the shortage at all.
      const followers = Array.from({ length: prng.chance(0.2) ? 4 : 2 }, () => ({
        ...machine,
        demand: machine.demand * between([0.1, 1], prng.next()),
      }));
      const actions = actionsOn([machine, ...followers], prng, 10_000);
      assert.deepEqual(actions, [], `level ${level}: ${JSON.stringify({ machine, actions })}`);
    }
  });

const FAULTS: readonly [name: string, fault: Partial<Machine>, cause: string, medianMsMax: number][] = [
  ["a limit of 2% of a core", { limit: 0.02 }, "cpu-starved", 1000],
  ["neighbours that leave it 2% of a core", { share: 0.02 }, "cpu-starved", 1000],
  ["writes of 100 ms", { writeMs: 100 }, "disk-slow", 2500],
  ["links of 100 ms each way", { transitMs: 100 }, "network-slow", 1200],
];

for (const [name, fault, cause, medianMsMax] of FAULTS)
  test(`a leader hands over promptly if it alone has ${name}`, () => {
    const timesMs = Array.from({ length: 11 }, (_, seed) => {
      const actions = actionsOn([{ ...WELL, demand: 0.3, ...fault }, WELL, WELL], new Prng(seed), 3000);
      const handover = actions.find(({ text }) => text === `handover: ${cause}`);
      assert.ok(handover !== undefined, `seed ${seed}: ${JSON.stringify(actions)}`);
      return handover.atMs;
    }).sort((a, b) => a - b);
    assert.ok(timesMs[5]! <= medianMsMax, timesMs.join());
  });
