/** A member recognizes its cluster, gives up its data only for a successor, and clears only its own alarms. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { AlarmAction, AlarmType } from "../../../src/base/proto/generated/rpc.ts";
import { BootstrapError } from "../../../src/etcd/disk/bootstrap-error.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { createMember, type Member } from "../../../src/etcd/state/membership/member.ts";
import { readMarker } from "../../../src/recovery/markers/marker-file.ts";
import type { PeerState } from "../../../src/start/join/rules/bootstrap-step.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { compact, put, requestPut } from "../serving-cluster.ts";
import { type EnvironmentChange, RepairCluster } from "./repair-cluster.ts";
import { type Rule, testRules, trustSilence } from "./safety-rule.ts";

const QUOTA = {
  quotaBackendBytes: 500_000,
  features: DEFAULT_SERVER_CONFIG.features,
  rescueCompactionRetentionMs: 10_000,
};

function simulate(members: number, story: Rule["situation"], config: Rule["config"] = {}): Promise<void> {
  const cluster = new RepairCluster({ seed: 1, members, config });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    await story(cluster);
  });
}

const idOf = (node: SimulatedNode): bigint => node.running!.member.memberId;
const has = async (cluster: RepairCluster, { disk }: SimulatedNode, path: string): Promise<boolean> =>
  (await cluster.await(disk.stat(`data/${path}`), 5000, "stat")) !== undefined;
const alarms = (cluster: RepairCluster, type: AlarmType = AlarmType.NOSPACE): bigint[] =>
  cluster.leader!.running!.member.state.alarms.get(type).map(({ memberID }) => memberID);

function changeSightings(change: (state: PeerState & { kind: "member" }) => PeerState): EnvironmentChange {
  return ({ peers }) => ({
    peers: {
      ...peers,
      probe: (url) => peers.probe(url).then((state) => (state.kind === "member" ? change(state) : state)),
    },
  });
}

/** n1 is wiped, n3 is down, and another cluster has the address of n2. */
async function meetStranger(cluster: RepairCluster, stranger: { name: string; token: string }): Promise<void> {
  for (const node of cluster.nodes) cluster.crash(node, true);
  await cluster.startStranger("n2", stranger);
  cluster.wipe(cluster.nodes[0]!);
  await cluster.run(30_000);
  assert.match(cluster.log.text(100), /no cluster that responds is its own.*--join=http:\/\/n2:2379/);
}

/** The node runs without its volume until its successor votes. */
async function startEarly(cluster: RepairCluster, node: SimulatedNode): Promise<SimulatedDisk> {
  const volume = cluster.mount(node);
  await cluster.require("the successor votes", () => cluster.isWhole);
  return volume;
}

/** Returns the member whose quota raised the alarm. Its file happened to be the first to fill. */
async function fill(cluster: RepairCluster): Promise<SimulatedNode> {
  for (let i = 0; alarms(cluster).length === 0; i++) {
    assert.ok(i < 1000, "no alarm");
    requestPut(cluster.nodes[2]!, "key", 7000).catch(() => undefined);
    await cluster.run(50);
  }
  return cluster.nodes.find((node) => alarms(cluster).includes(idOf(node)))!;
}

async function raise(cluster: RepairCluster, memberID: bigint, alarm: AlarmType): Promise<void> {
  const request = { action: AlarmAction.ACTIVATE, alarm, memberID };
  await cluster.await(cluster.leader!.running!.maintenance.alarm(request, undefined), 5000, "an alarm");
}

testRules([
  {
    name: "a cluster with other names is not joined",
    members: 3,
    situation: (cluster) => meetStranger(cluster, { name: "other", token: "etcd-cluster" }),
    defeat: {
      change: changeSightings((state) => ({
        ...state,
        members: state.members.map((each) => ({ ...each, name: "n2" })),
      })),
    },
    violation: /added to a foreign cluster/,
  },
  {
    name: "a cluster with one listed member and another token is not joined",
    members: 3,
    situation: (cluster) => meetStranger(cluster, { name: "n2", token: "staging" }),
    defeat: { change: changeSightings((state) => ({ ...state, tokenClaim: "" })) },
    violation: /added to a foreign cluster/,
  },
  {
    name: "a client URL that leads to another cluster is not used",
    members: 3,
    async situation(cluster) {
      await cluster.startStranger("elsewhere", { name: "other", token: "staging" });
      const defeat = cluster.change;
      const url = "http://elsewhere:2379";
      cluster.change = (environment, node) => {
        const { admin } = { ...environment, ...defeat?.(environment, node, cluster) };
        return {
          admin: { ...admin, list: () => admin.list(url), addLearner: (_, urls) => admin.addLearner(url, urls) },
        };
      };
      cluster.wipe(cluster.nodes[0]!);
      await cluster.run(30_000);
      assert.match(cluster.log.text(50), /it leads to another cluster/);
    },
    defeat: {
      change: ({ admin }, _, cluster) => ({
        admin: {
          ...admin,
          list: async (url) => ({ ...(await admin.list(url)), clusterId: cluster.nodes[1]!.running!.member.clusterId }),
        },
      }),
    },
    violation: /added to a foreign cluster/,
  },
  {
    name: "a founder that has seen its cluster starts no other when that falls silent",
    members: 1,
    async situation(cluster) {
      const { change } = cluster;
      const joiners = [cluster.prepareJoin(), cluster.prepareJoin()];
      cluster.change = undefined;
      for (const node of joiners) cluster.start(node);
      await cluster.requireRepaired();
      cluster.change = change;
      cluster.crash(joiners[0]!, true);
      cluster.wipe(cluster.nodes[0]!);
      await cluster.run(10_000);
      cluster.crash(joiners[1]!, true);
      await cluster.run(40_000);
      assert.match(cluster.log.text(1), /does not respond, and its members at .* may have data/);
    },
    defeat: { change: changeSightings(() => ({ kind: "silent", reason: "not seen" })) },
    violation: /in a second cluster/,
  },
  {
    name: "a founder without auto rejoins its running cluster, empty and with its late volume",
    members: 1,
    config: { autoBootstrap: false, listenPeerUrls: [hostUrl("http", "0.0.0.0:2380")] },
    async situation(cluster) {
      const founder = cluster.nodes[0]!;
      for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) {
        cluster.flags.set(node, { join: ["http://n1:2379"] });
        cluster.start(node);
      }
      await cluster.requireRepaired();
      const { memberId } = founder.running!.member;
      const volume = cluster.mount(founder);
      await cluster.world.runWhile(() => founder.running === undefined);
      assert.notEqual(idOf(founder), memberId, "it founded the cluster again");
      // A learner that restarts must still ask for its promotion.
      cluster.crash(founder, false);
      cluster.start(founder);
      await cluster.requireRepaired();
      cluster.mount(founder, volume);
      await cluster.requireRepaired();
    },
    defeat: { change: changeSightings(() => ({ kind: "silent", reason: "not seen" })) },
    violation: /founded the cluster again/,
  },
  {
    name: "a member that an operator removed stays out, with its data",
    members: 3,
    async situation(cluster) {
      const node = cluster.nodes[2]!;
      cluster.crash(node, true);
      await cluster.remove(node);
      cluster.start(node);
      await cluster.run(30_000);
      assert.ok(cluster.stayingOut.has(node), "it came back");
      assert.ok((await has(cluster, node, "member/snap/db")) && !(await has(cluster, node, "set-aside")));
    },
    defeat: {
      change(environment, node, cluster) {
        const { admin } = environment;
        const successor = createMember({ id: 1n, name: node.name, peerURLs: node.peerUrls });
        const add = <T extends { members: readonly Member[] }>(list: T): T => ({
          ...list,
          members: [...list.members, successor],
        });
        const list = (url: string) => admin.list(url).then(add);
        return { ...changeSightings(add)(environment, node, cluster), admin: { ...admin, list } };
      },
    },
    violation: /it came back/,
  },
  {
    name: "a late volume keeps its data in place while the cluster has no quorum without it",
    members: 3,
    async situation(cluster) {
      const [first, , node] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
      const volume = await startEarly(cluster, node);
      cluster.crash(first, true);
      cluster.mount(node, volume);
      await cluster.run(30_000);
      assert.ok(!(await has(cluster, node, "set-aside")), "set aside without a quorum");
      cluster.start(first);
      await cluster.requireRepaired();
      assert.ok(await has(cluster, node, "set-aside/1/member/snap/db"));
    },
    defeat: {
      change({ admin, peers }, _, cluster) {
        const { member, cluster: local } = cluster.nodes[1]!.running!;
        const stale = async () => ({ clusterId: member.clusterId, members: local.members() });
        const probe = async (url: string): Promise<PeerState> =>
          url === cluster.nodes[0]!.peerUrls[0] ? { kind: "member", ...(await stale()) } : peers.probe(url);
        return { admin: { ...admin, list: (url) => admin.list(url).catch(stale) }, peers: { ...peers, probe } };
      },
    },
    violation: /set aside without a quorum/,
  },
  {
    name: "an old volume on another machine does not replace a successor that is merely unreachable",
    members: 3,
    async situation(cluster) {
      const node = cluster.nodes[2]!;
      const volume = await startEarly(cluster, node);
      const copy = cluster.prepareJoin();
      cluster.flags.set(copy, node.config);
      cluster.network.isolate(node);
      cluster.mount(copy, volume);
      await cluster.run(40_000);
      assert.match(cluster.log.text(500), /may still run/);
      assert.ok(!(await has(cluster, copy, "set-aside")));
    },
    defeat: { change: trustSilence },
    violation: /n3 was removed, though it has its data/,
  },
  {
    name: "the alarm of a wiped member's quota ends only when there is room",
    members: 3,
    config: QUOTA,
    async situation(cluster) {
      const node = await fill(cluster);
      const id = idOf(node);
      cluster.wipe(node);
      await cluster.require("the successor votes", () => cluster.isWhole);
      await cluster.run(30_000);
      assert.ok(alarms(cluster).includes(id), "cleared without room");
      await compact(cluster, node, node.running!.member.state.store.revision);
      await cluster.requireWritable(90_000);
      await cluster.run(5000);
      const rejoin = readMarker({ fileSystem: node.disk, dirs: { root: "data" } }, "rejoin");
      assert.equal((await cluster.await(rejoin, 5000, "a read")).state, "absent");
    },
    defeat: { change: ({ config }) => ({ config: { ...config, quotaBackendBytes: 1e9 } }) },
    violation: /cleared without room/,
  },
]);

test("a successor leaves the alarms of other members, and clears nothing under CORRUPT", () =>
  simulate(3, async (cluster) => {
    const [other, , node] = cluster.nodes as [SimulatedNode, SimulatedNode, SimulatedNode];
    const [oldId, kept] = [idOf(node), [7n, idOf(other)]];
    for (const id of [oldId, ...kept]) await raise(cluster, id, AlarmType.NOSPACE);
    await raise(cluster, oldId, AlarmType.CORRUPT);
    cluster.wipe(node);
    await cluster.require("the successor votes", () => cluster.isWhole);
    await cluster.run(30_000);
    assert.deepEqual([alarms(cluster).length, alarms(cluster, AlarmType.CORRUPT)], [3, [oldId]]);
    // The record outlasts a restart.
    cluster.crash(node, true);
    cluster.start(node);
    const request = { action: AlarmAction.DEACTIVATE, alarm: AlarmType.CORRUPT, memberID: oldId };
    await cluster.run(5000);
    await cluster.await(other.running!.maintenance.alarm(request, undefined), 5000, "disarm");
    await cluster.run(30_000);
    assert.deepEqual(alarms(cluster), kept);
  }));

test("a late volume that shows no quota alarm leaves the operator's alarm on its old identity", () =>
  simulate(3, async (cluster) => {
    const node = cluster.nodes[2]!;
    const id = idOf(node);
    const volume = await startEarly(cluster, node);
    await cluster.run(5000);
    await raise(cluster, id, AlarmType.NOSPACE);
    cluster.mount(node, volume);
    await cluster.require("it votes again", () => cluster.isWhole);
    await cluster.run(30_000);
    assert.deepEqual(alarms(cluster), [id]);
  }));

test("a Kubernetes cluster becomes writable again if the only alarmed member is wiped", () =>
  simulate(
    3,
    async (cluster) => {
      const node = cluster.nodes[2]!;
      cluster.flags.set(node, QUOTA);
      cluster.crash(node, true);
      cluster.start(node);
      await cluster.requireRepaired();
      await put(cluster, node, "compact_rev_key", "0");
      cluster.wipe(await fill(cluster));
      await cluster.requireWritable(120_000);
    },
    { ...QUOTA, quotaBackendBytes: 1e9 },
  ));

test("a wiped member joins its cluster although another one responds at a listed address", () =>
  simulate(5, async (cluster) => {
    const [node, lost] = cluster.nodes as [SimulatedNode, SimulatedNode];
    cluster.crash(lost, true);
    await cluster.remove(lost);
    cluster.forget(lost);
    await cluster.startStranger("n2", { name: "n2", token: "staging" });
    cluster.wipe(node);
    await cluster.requireRepaired();
  }));

test("a founder that lists only itself is warned, and rejoins when wiped, also after a crash midway", () =>
  simulate(1, async (cluster) => {
    const founder = cluster.nodes[0]!;
    const risk = (node: SimulatedNode) => node.running!.member.metrics.maintenance.rejoinRisks.get("initial-cluster");
    await cluster.run(5000);
    assert.equal(risk(founder), false);
    for (const node of [cluster.prepareJoin(), cluster.prepareJoin()]) cluster.start(node);
    await cluster.requireRepaired();
    assert.deepEqual(cluster.nodes.map(risk), [true, false, false]);
    assert.match(cluster.log.text(4000), /n1 warn this member could start a second cluster/);
    const isRemoved = (id: bigint): boolean => cluster.nodes[1]!.running!.member.state.cluster.isRemoved(id);
    const id = idOf(founder);
    cluster.wipe(founder);
    await cluster.require("its old identity is removed", () => isRemoved(id));
    await cluster.requireRepaired();
    // Nobody dials a member that is removed and not yet added again.
    const secondId = idOf(founder);
    cluster.change = ({ admin }) => ({ admin: { ...admin, addLearner: () => Promise.reject(new Error("held")) } });
    cluster.wipe(founder);
    await cluster.require("its second identity is removed", () => isRemoved(secondId));
    await cluster.run(2000);
    cluster.change = undefined;
    cluster.crash(founder, true);
    cluster.start(founder);
    await cluster.requireRepaired();
  }));

test("refused credentials and unreachable client URLs are reported before they are needed, until they work", () =>
  simulate(3, async (cluster) => {
    const node = cluster.nodes[0]!;
    let failure: Error | undefined = new BootstrapError("permission denied");
    cluster.change = ({ admin }) => ({
      admin: { ...admin, list: (url) => (failure === undefined ? admin.list(url) : Promise.reject(failure)) },
    });
    cluster.crash(node, true);
    cluster.start(node);
    const risks = async (): Promise<string[]> => {
      await cluster.run(80_000);
      return [...node.running!.member.metrics.maintenance.rejoinRisks].flatMap(([risk, isOn]) => (isOn ? risk : []));
    };
    assert.deepEqual(await risks(), ["credentials"]);
    failure = new Error("connection refused");
    assert.deepEqual(await risks(), ["client-urls"]);
    failure = undefined;
    assert.deepEqual(await risks(), []);
  }));

test("a volume whose member never received an entry learns of its successor by asking", () =>
  simulate(3, async (cluster) => {
    const node = cluster.nodes[2]!;
    const volume = cluster.mount(node);
    await cluster.world.runWhile(() => node.running === undefined);
    assert.equal(node.running!.member.appliedIndex, 0);
    const interim = cluster.mount(node, volume);
    await cluster.requireRepaired();
    cluster.mount(node, interim);
    await cluster.requireRepaired();
    assert.ok(await has(cluster, node, "set-aside/1/member"));
  }));
