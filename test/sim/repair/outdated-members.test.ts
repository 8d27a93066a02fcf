/** A member returns from a copy whose member list is outdated, under a leader that remembers more of its log. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { install, PairCluster } from "./fault-pairs.ts";

for (const leaderIs of ["an old member", "the new member"])
  test(`a copy from before a replacement catches up when the leader is ${leaderIs}`, async () => {
    const cluster = new PairCluster({ size: 3, isAuto: false });
    await supervise(cluster, async () => {
      cluster.startAll();
      await cluster.require("all members vote", () => cluster.isWhole);
      await cluster.put(0, 3);
      const [copied, kept, removed] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
      const files = (await cluster.images())[0]!;
      await cluster.run(6000);
      await cluster.await(kept.running!.cluster.removeMember(removed.running!.member.memberId), 10_000, "a removal");
      cluster.forget(removed);
      cluster.crash(removed, false);
      cluster.stayingOut.add(removed);
      const added = cluster.prepareJoin();
      added.onStart = undefined;
      cluster.flags.set(added, { join: [`http://${kept.name}:2379`] });
      cluster.start(added);
      await cluster.require("all members vote", () => cluster.isWhole);
      const leader = leaderIs === "an old member" ? kept : added;
      cluster.leader!.running!.member.transferLeader(leader.running!.member.memberId);
      await cluster.require("the leader changes", () => cluster.leader === leader);
      await cluster.put(3, 8);
      await cluster.run(1000);
      copied.wipe();
      await cluster.await(install(copied.disk, { files }), 60_000, "a copy");
      cluster.start(copied);
      const hasCaughtUp = () =>
        copied.running?.member.isPublished === true &&
        copied.running.member.state.store.index.get("key7") !== undefined;
      await cluster.require("the copy catches up", hasCaughtUp, 30_000);
      assert.equal(cluster.exits.get(copied), undefined);
    });
  });
