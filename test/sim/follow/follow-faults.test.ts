/** A standby under random load and faults on both sides. SIM_SEED and SIM_SEEDS choose other runs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { seedOr } from "../lone-member.ts";
import { FollowWorld, leasesOf, type SourceBackup } from "./follow-world.ts";
import { randomRequests } from "./source-load.ts";

const STEPS = 60;

/** Mostly the new source passes the old revision before the standby sees it again. */
async function replaceUnseen(world: FollowWorld, backup: SourceBackup): Promise<void> {
  const { random } = world;
  const ways = [{}, { backup }, { backup }, { backup, revisionBump: 1000 }, { backup, token: "other" }];
  const revision = random.chance(0.8) ? world.leader!.state.store.revision : 0;
  world.isCut = true;
  await world.replaceSource(ways[random.integer(ways.length)]);
  while (world.leader!.state.store.revision < revision)
    await world.world.runUntil(Promise.allSettled(randomRequests(world).map((request) => world.propose(...request))));
}

/** Resolves to whether the source was wiped or restored. */
async function disturb(world: FollowWorld, mayRestore: boolean): Promise<boolean> {
  const { random, standby, sources } = world;
  let backup: SourceBackup | undefined;
  let [isDown, isReplaced] = [false, false];
  const crashStandby = (): void => {
    standby.kill({ powerLoss: random.chance(0.5) });
    isDown = true;
  };
  for (let step = 0; step < STEPS; step++) {
    if (world.leader !== undefined)
      for (const request of randomRequests(world)) world.propose(...request).catch(() => undefined);
    await world.world.run(random.chance(0.1) ? 3000 : random.integer(200));
    if (!isDown) assert.equal(standby.end, undefined);
    if (isDown && random.chance(0.3)) {
      isDown = false;
      world.startStandby();
    } else if (!isDown && random.chance(0.06)) crashStandby();
    else if (!isDown && random.chance(0.08))
      standby.disk.dieAt(standby.disk.operations + random.integer(80), crashStandby);
    if (random.chance(world.isCut ? 0.2 : 0.02)) world.isCut = !world.isCut;
    if (random.chance(0.04)) {
      const node = sources[random.integer(sources.length)]!;
      node.kill({ powerLoss: random.chance(0.5) });
      world.startSource(node);
    }
    if (!mayRestore || (step % 20 !== 5 && step % 20 !== 15)) continue;
    await world.until(() => world.leader !== undefined, "the source has a leader");
    if (step % 20 === 5) backup = await world.backUpSource();
    else if (random.chance(0.6)) {
      await replaceUnseen(world, backup!);
      isReplaced = true;
    }
  }
  world.isCut = false;
  if (!isDown) crashStandby();
  world.startStandby();
  return isReplaced;
}

const first = seedOr(1);
const seeds = Array.from({ length: Number(process.env.SIM_SEEDS ?? 6) }, (_, i) => first + i);

for (const seed of seeds)
  test(`a standby equals its source at its revision, or has stopped after a restore and says why (SIM_SEED=${seed})`, async () => {
    const config = { followCheckIntervalMs: seed % 3 === 0 ? 1000 : 3_600_000 };
    const world = await FollowWorld.start(seed, { members: seed % 4 < 2 ? 1 : 3, config });
    const isReplaced = await disturb(world, seed % 2 === 0);
    await world.until(() => ["following", "stopped"].includes(world.status?.state ?? ""), "the standby settles");
    await world.world.run(5000);
    world.assertOneLine();
    if (world.status!.state === "stopped") {
      assert.ok(isReplaced, world.status!.problem);
      assert.match(world.status!.problem, /^the source was (wiped|restored|replaced)/);
      assert.deepEqual(await world.world.runUntil(world.command("reset")), {});
      await world.until(() => world.logged(/set this standby's copy aside/) === 1, "the copy is set aside");
    }
    await world.untilEqual();
    assert.equal((await world.world.runUntil(world.command("promote"))).isVerified, true);
    assert.deepEqual(leasesOf(world.copy.state, "all"), leasesOf(world.leader!.state, "all"));
  });
