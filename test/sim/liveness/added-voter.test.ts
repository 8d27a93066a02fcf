/** A voter that was added by hand, and is started with --initial-cluster-state=auto. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember } from "../../../src/etcd/state/membership/member.ts";
import { supervise } from "../scenario.ts";
import { SupervisedCluster } from "./supervised-cluster.ts";

/** Adds a voter to a cluster, stops `down` of the former members, and starts the new one. */
function addVoter(
  { members, down }: { members: number; down: number },
  check: (cluster: SupervisedCluster) => Promise<void>,
): Promise<void> {
  const cluster = new SupervisedCluster({ seed: 1, members, config: { strictReconfigCheck: false } });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    const node = cluster.prepareJoin();
    const member = createMember({ id: cluster.newMemberId(node), peerURLs: node.peerUrls, isLearner: false });
    await cluster.await(cluster.leader!.running!.cluster.addMember(member), 5000, "the addition");
    await cluster.run(1000);
    for (const each of cluster.nodes.slice(0, down)) {
      cluster.machine(each).isHeld = true;
      cluster.crash(each, true);
    }
    await cluster.run(5000);
    cluster.start(node);
    await check(cluster);
  });
}

for (const options of [
  { members: 1, down: 0 },
  { members: 3, down: 1 },
])
  test(`a new voter joins a cluster of ${options.members} that has no quorum without it`, () =>
    addVoter(options, (cluster) => cluster.requireWritable()));

test("a new third voter waits for the missing one, with which it might have acknowledged writes", () =>
  addVoter({ members: 2, down: 1 }, async (cluster) => {
    await cluster.run(15_000);
    assert.equal(cluster.nodes[2]!.running, undefined);
    cluster.machine(cluster.nodes[0]!).isHeld = false;
    cluster.start(cluster.nodes[0]!);
    await cluster.requireRepaired();
  }));
