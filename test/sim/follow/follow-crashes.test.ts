/** A power failure of the standby within each step that replaces its files. SIM_EVERY=1 tries every disk operation. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { CompactionRequest } from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { FollowWorld, keysText } from "./follow-world.ts";

const STRIDE = process.env.SIM_EVERY === "1" ? 1 : 11;

interface Step {
  /** Starts the step. It is over once `isDone` holds. */
  begin(world: FollowWorld): Promise<void>;
  isDone(world: FollowWorld): boolean;
  check(world: FollowWorld): Promise<void>;
}

const isFollowing = (world: FollowWorld): boolean => world.status?.state === "following";
const STEPS: Record<string, Step> = {
  "the first copy": {
    async begin(world) {
      world.standby.wipe();
      world.startStandby();
    },
    isDone: isFollowing,
    check: (world) => world.untilEqual(),
  },
  "a new snapshot": {
    async begin(world) {
      world.standby.kill();
      for (const key of ["d", "e"]) await world.put(key, "missed");
      await world.request(RequestField.Compaction, CompactionRequest.encode({ revision: 6 }));
      world.startStandby();
    },
    isDone: isFollowing,
    check: (world) => world.untilEqual(),
  },
  "a reset": {
    async begin(world) {
      await world.replaceSource();
      await world.put("new", "v");
      await world.until(() => world.status?.state === "stopped", "the standby stops");
      void world.command("reset");
    },
    isDone: isFollowing,
    async check(world) {
      await world.world.run(3000);
      if (world.status?.state === "stopped") await world.world.runUntil(world.command("reset"));
      await world.untilEqual();
      assert.ok(await world.world.runUntil(world.standby.disk.stat("data/set-aside/reset-1/member/snap/db")));
    },
  },
  "a promotion without the source": {
    async begin(world) {
      world.sources[0]!.kill();
      void world.command("promote");
    },
    isDone: (world) => world.status === undefined,
    async check(world) {
      await world.until(() => world.standby.running?.member.isPublished === true, "the member serves");
      if (world.status !== undefined) await world.world.runUntil(world.command("promote"));
      assert.equal(world.status, undefined);
      assert.ok(world.copy.state.store.revision > 1e9, "it is never writable at its old revision");
      assert.equal(keysText(world.copy.state.store).match(/first/g)?.length, 3);
    },
  },
};

for (const [name, step] of Object.entries(STEPS))
  test(`a standby survives a power failure during ${name}`, async () => {
    let crashes = 0;
    for (let operation = 1; ; operation += STRIDE, crashes++) {
      const world = await FollowWorld.start(operation);
      await step.begin(world);
      let isDead = false;
      world.standby.disk.dieAt(world.standby.disk.operations + operation, () => {
        isDead = true;
      });
      await world.until(() => isDead || step.isDone(world), `operation ${operation}`);
      if (!isDead) break;
      world.standby.kill({ powerLoss: true });
      world.startStandby();
      await step.check(world);
    }
    assert.ok(crashes >= 5, `${crashes} crashes`);
  });
