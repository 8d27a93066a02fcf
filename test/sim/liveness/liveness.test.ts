/** A sample of the liveness mode. `npm run sim -- --liveness --once --seed N --members M` replays a failure. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sleep } from "../../../src/base/io/clock.ts";
import { jobGroup } from "../../../src/etcd/member/upkeep/job.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import { runLiveness } from "./liveness.ts";

const SEEDS = Number(process.env.SIM_SEEDS ?? 4);

/** A guard that any missing voter holds up. */
function waitForAllVoters({ member }: RunningMember): void {
  const isMissing = ({ id }: { id: bigint }): boolean =>
    id !== member.memberId && member.peers.activeSinceMs(id) === undefined;
  member.features.add({
    ...jobGroup(),
    async untilReady() {
      while (member.state.cluster.votingMembers().some(isMissing)) await sleep(member.clock, 500);
      return true;
    },
  });
}

test("a healed majority serves every acknowledged write, while the other faults stay", async () => {
  let [steps, frozen] = [0, 0];
  for (let seed = 1; seed <= SEEDS; seed++) {
    const result = await runLiveness({ seed, members: 3 });
    steps += result.steps;
    frozen += result.frozen;
  }
  assert.ok(frozen > 0 && steps > frozen, "members were maintained, and left out");
});

test("the liveness mode finds a start that waits for every voter", async () => {
  const search = async (): Promise<void> => {
    for (let seed = 1; seed <= 20; seed++) await runLiveness({ seed, members: 3, plant: waitForAllVoters });
  };
  await assert.rejects(search, /^SimulationFailure: seed \d+, .* were healed, but .* served nothing/);
});
