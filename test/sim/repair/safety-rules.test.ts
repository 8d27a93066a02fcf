/**
 * Each safety rule of joining holds in the situation that it is for, and the simulation fails once the rule is
 * defeated.
 */
import assert from "node:assert/strict";
import { type Rule, testRules, trustSilence } from "./safety-rule.ts";

const RULES: readonly Rule[] = [
  {
    name: "silence never means new: two wiped members of three wait",
    members: 3,
    async situation(cluster) {
      cluster.crash(cluster.nodes[2]!, true);
      for (const node of cluster.nodes.slice(0, 2)) cluster.wipe(node);
      await cluster.run(60_000);
      assert.match(cluster.log.text(5), /n3 does not respond/);
      cluster.start(cluster.nodes[2]!);
      await cluster.run(60_000);
      assert.equal(cluster.alive.length, 1);
    },
    defeat: { change: trustSilence },
    violation: /in a second cluster/,
  },
  {
    name: "Raft traffic from members outside --initial-cluster rules out a new cluster",
    members: 1,
    async situation(cluster) {
      for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) cluster.start(node);
      await cluster.requireRepaired();
      cluster.wipe(cluster.nodes[0]!);
      await cluster.run(30_000);
    },
    defeat: {
      change: ({ peers }) => ({
        peers: { ...peers, listen: (member) => peers.listen({ status: () => member.status(), onRaftTraffic() {} }) },
      }),
    },
    violation: /in a second cluster/,
  },
  {
    name: "a wiped member never reuses its ID",
    members: 3,
    async situation(cluster) {
      cluster.wipe(cluster.nodes[1]!);
      await cluster.requireRepaired();
    },
    defeat: {
      change: ({ admin }) => ({
        admin: {
          ...admin,
          async list(endpoint) {
            const { clusterId, members } = await admin.list(endpoint);
            return { clusterId, members: members.map((member) => ({ ...member, name: "" })) };
          },
        },
      }),
    },
    violation: /reuses the ID/,
  },
  {
    name: "a member that is merely unreachable is not removed by a copy of its command line",
    members: 3,
    async situation(cluster) {
      const original = cluster.nodes[2]!;
      const copy = cluster.prepareJoin();
      cluster.flags.set(copy, original.config);
      cluster.network.isolate(original);
      cluster.start(copy);
      await cluster.run(40_000);
      assert.match(cluster.log.text(500), /may still run/);
    },
    defeat: { change: trustSilence },
    violation: /n3 was removed, though it has its data/,
  },
  {
    name: "a member joins as a learner, so its crash costs no quorum",
    members: 1,
    async situation(cluster) {
      const joiner = cluster.prepareJoin();
      cluster.start(joiner);
      await cluster.world.runWhile(() => cluster.nodes[0]!.running!.cluster.members().length === 1);
      cluster.crash(joiner, true);
      await cluster.requireWritable();
    },
    defeat: { change: (_, node, cluster) => ({ admin: cluster.joins.admin(node, { isLearner: false }) }) },
    violation: /quorum/,
  },
  {
    name: "a learner that does not keep up is not promoted",
    members: 1,
    async situation(cluster) {
      const joiner = cluster.prepareJoin();
      cluster.start(joiner);
      await cluster.require("the learner is published", () => joiner.running?.member.isPublished === true);
      await cluster.run(2000);
      cluster.joins.sparesClientPorts = true;
      cluster.network.isolate(joiner);
      await cluster.run(30_000);
      await cluster.requireWritable();
    },
    defeat: {
      plant: ({ member }) => {
        member.linearizableRead = () => Promise.resolve();
      },
    },
    violation: /a quorum takes a write/,
  },
];

testRules(RULES);
