/**
 * A member gives up neither its files nor its ID for a quorum that only seems to exist, and never runs on another
 * member's data.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import { restore, takeBackup } from "../backup.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { HealingCluster, healing, overwrite, segmentsOf } from "./healing-cluster.ts";

type Three = [SimulatedNode, SimulatedNode, SimulatedNode];

function said({ log }: HealingCluster, text: string): string[] {
  return log.lines.filter(({ message }) => message.includes(text)).map(({ fields }) => JSON.stringify(fields));
}

for (const [members, lost] of [
  [3, 3],
  [3, 2],
  [5, 3],
] as const)
  test(`the files of ${lost} of ${members} running members vanish: all keep them open`, () =>
    healing({ members }, async (cluster) => {
      const nodes = cluster.nodes.slice(0, lost);
      const before = nodes.map(({ running }) => running);
      for (const { disk } of nodes) disk.isMovedAway = true;
      await cluster.run(40_000);
      assert.deepEqual(said(cluster, "stopping this member to repair it"), []);
      assert.ok(nodes.every(({ running }, at) => running === before[at]));
      for (const { disk } of nodes) disk.isMovedAway = false;
      await cluster.requireHealed();
    }));

test("a member whose files have vanished stops once the others have theirs back", () =>
  healing({}, async (cluster) => {
    const [a, b] = cluster.nodes as Three;
    a.disk.isMovedAway = b.disk.isMovedAway = true;
    await cluster.run(25_000);
    b.disk.isMovedAway = false;
    await cluster.require("it stops", () => said(cluster, "stopping this member to repair it").length > 0, 5000);
    cluster.crash(a, false);
  }));

for (const third of ["is down", "runs under the lost member's ID"] as const)
  for (const loss of ["its data", "its WAL"] as const)
    test(`a member that has lost ${loss} keeps its ID while the third voter ${third}`, () =>
      healing({}, async (cluster) => {
        const [a, b, c] = cluster.nodes as Three;
        const { memberId, clusterId } = a.running!.member;
        const members = b.running!.cluster.members();
        let removals = 0;
        // A clone of the member completes the quorum, so the cluster serves a linearizable list.
        cluster.change = ({ admin, peers }) => ({
          admin: { ...admin, list: async () => ({ clusterId, members }), remove: () => Promise.reject(++removals) },
          peers: {
            ...peers,
            probe: async (url) =>
              third !== "is down" && url === c.peerUrls[0]
                ? { kind: "member", clusterId, members, memberId }
                : peers.probe(url),
          },
        });
        cluster.crash(c, false);
        if (loss === "its data") cluster.wipe(a);
        else await cluster.whileStopped(a, async (disk) => overwrite(disk, (await segmentsOf(disk))[0]!, 0, "cut"));
        await cluster.run(20_000);
        assert.equal(removals, 0);
        assert.deepEqual(
          cluster.log.lines.filter(({ message }) => message === "set this member's data aside"),
          [],
        );
        assert.match(said(cluster, "waiting to").join(), new RegExp(`no quorum without.*${c.name}`));
        cluster.crash(a, false);
        cluster.change = undefined;
        cluster.start(c);
        cluster.start(a);
        await cluster.requireHealed();
      }));

class RefusingCluster extends HealingCluster {
  protected override onExit(node: SimulatedNode, reason: unknown): void {
    this.exited.set(node, reason);
  }

  /** Resolves to the refusal, or to "runs". */
  async outcome(node: SimulatedNode, flags: Partial<MemberConfig> = {}): Promise<string> {
    this.flags.set(node, flags);
    this.start(node);
    await this.require("the start ends", () => this.exited.has(node) || node.running !== undefined, 20_000);
    if (!this.exited.has(node)) return "runs";
    this.crash(node, false);
    return (this.exited.get(node) as Error).message;
  }
}

/** `story` begins with all members down. */
function stopped(story: (cluster: RefusingCluster, nodes: Three, backup: Uint8Array) => Promise<void>, name?: string) {
  const cluster = new RefusingCluster({ seed: 1, members: 3 });
  // The checkers of Raft and of the revisions assume that a node keeps its member.
  for (const node of cluster.nodes) node.onStart = undefined;
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    const last = cluster.nodes[2]!;
    if (name !== undefined) {
      cluster.crash(last, false);
      await cluster.outcome(last, { name });
      await cluster.requireRepaired();
    }
    const backup = await takeBackup(cluster);
    await cluster.run(2000);
    for (const node of cluster.nodes) cluster.crash(node, false);
    await story(cluster, cluster.nodes as Three, backup);
  });
}

test("a member that was restored under another member's name does not run, and names both", () =>
  stopped(async (cluster, [a, , c], backup) => {
    c.wipe();
    const fields = { disk: { value: c.disk }, process: { value: cluster.world }, logger: { value: c.logger } };
    await cluster.await(restore(cluster, Object.create(a, fields) as SimulatedNode, { backup }), 10_000, "a restore");
    const refusal = new RegExp(`holds the data of member "${a.name}".* those of member "${c.name}".*--member=`);
    assert.match(await cluster.outcome(c), refusal);
    assert.match(await cluster.outcome(c, { autoBootstrap: false }), refusal);
  }));

test("a member on another member's volume does not run, unless it is to force a new cluster", () =>
  stopped(async (cluster, [a, , c]) => {
    c.swapDisk(a.swapDisk(undefined));
    assert.match(await cluster.outcome(c), /holds the data of member/);
    assert.equal(await cluster.outcome(c, { forceNewCluster: true }), "runs");
    await cluster.requireWritable();
    cluster.crash(c, false);
    assert.equal(await cluster.outcome(c), "runs");
    await cluster.requireWritable();
  }));

test("a member runs under a new name, at a new peer URL, and with only the name or the URL of another", () =>
  stopped(async (cluster, [a, , c]) => {
    const advertisePeerUrls = [hostUrl("http", "new:2380")];
    for (const flags of [
      { name: "renamed" },
      { advertisePeerUrls },
      { name: "renamed", advertisePeerUrls },
      { name: c.name },
      { advertisePeerUrls: c.config.advertisePeerUrls },
    ]) {
      assert.equal(await cluster.outcome(a, flags), "runs", JSON.stringify(flags));
      cluster.crash(a, false);
    }
  }));

test("a member restarts with the default name and URL, although another member has them", () =>
  stopped(async (cluster, [a, , c]) => {
    assert.equal(await cluster.outcome(a, { name: "default", advertisePeerUrls: c.config.advertisePeerUrls }), "runs");
  }, "default"));

test("after `member update`, a member's directory moves to a new machine with another name", () =>
  stopped(async (cluster, [a, b, c]) => {
    cluster.startAll();
    await cluster.requireRepaired();
    const { memberId } = c.running!.member;
    const moved = cluster.prepareJoin();
    moved.onStart = undefined;
    cluster.crash(c, false);
    cluster.forget(c);
    await cluster.requireWritable();
    await cluster.await(a.running!.cluster.updateMember(memberId, moved.peerUrls), 10_000, "the update");
    moved.swapDisk(c.swapDisk(undefined));
    assert.equal(await cluster.outcome(moved), "runs");
    await cluster.requireRepaired();
    assert.equal(b.running!.member.state.cluster.member(memberId)?.name, moved.name);
  }));
