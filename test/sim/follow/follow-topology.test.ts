/** A source behind a proxy, and one whose members change. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { LeaseGrantRequest, PutRequest } from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import type { SimulatedNode } from "../node.ts";
import { FollowWorld, keysText, PROXY_URL } from "./follow-world.ts";
import type { ProxyOptions } from "./simulated-proxy.ts";

const putRequest = (key: string): Uint8Array => PutRequest.encode({ key: utf8(key), value: utf8("v") });

async function behind(kind: ProxyOptions["kind"], members = 1): Promise<FollowWorld> {
  const world = new FollowWorld(1, { members, config: { follow: [PROXY_URL] } });
  world.proxy = { kind, backends: () => world.sources };
  await world.startSources();
  await world.put("first", "v");
  world.startStandby();
  return world;
}

async function assertStopsUnmixed(world: FollowWorld): Promise<void> {
  await world.until(() => world.status?.state === "stopped", "the standby stops");
  assert.doesNotMatch(keysText(world.copy.state.store), /new/);
  world.assertOneLine();
}

const promote = (world: FollowWorld): Promise<Record<string, unknown>> =>
  world.world.runUntil(world.command("promote"));

test("a gRPC proxy is refused before anything is copied", async () => {
  const world = await behind("grpc-proxy");
  await world.world.run(3000);
  assert.match(String(world.standby.end), /cannot follow: http:\/\/proxy:2379 is a gRPC proxy/);
  assert.equal(world.meter.of("Snapshot").length, 0);
});

test("a standby follows three busy members through a balancer that spreads its calls, without connecting again", async () => {
  const world = await behind("balancer", 3);
  await world.untilEqual();
  const load = world.world.setRepeating(400, () => void world.propose(RequestField.Put, putRequest("k")));
  await world.world.run(65_000);
  load.cancel();
  await world.untilEqual();
  assert.equal(world.logged(/^following the source/), 1);
});

test("a standby stops if the source was restored behind a balancer, and overtook the copy while it was frozen", async () => {
  const world = await behind("balancer");
  const backup = await world.backUpSource();
  for (let i = 0; i < 5; i++) await world.put(`lost${i}`, "v");
  await world.untilEqual();
  world.standby.process.stop();
  await world.replaceSource({ backup });
  for (let i = 0; i < 8; i++) await world.put(`new${i}`, "v");
  world.standby.process.continue();
  await assertStopsUnmixed(world);
});

test("a standby takes no key or lease from a twin with the same IDs and a longer log, to which a balancer switches", async () => {
  const world = await behind("balancer");
  await world.untilEqual();
  const twin = await world.startTwin();
  const { proposer } = twin.running!.member;
  for (let id = 1n; id < 40n; id++) {
    await world.world.runUntil(
      proposer.request(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id, ttl: 600 }), {}),
    );
    await world.world.runUntil(proposer.request(RequestField.Put, putRequest(`new${id}`), {}));
  }
  world.proxy!.backends = () => [twin];
  await assertStopsUnmixed(world);
  assert.equal(world.copy.state.lessor.size, 0);
});

async function withTwoReplaced(hidden: readonly string[] = []): Promise<FollowWorld> {
  const world = await FollowWorld.start(1, { members: 3 });
  const [s1, s2, s3] = world.sources as [SimulatedNode, SimulatedNode, SimulatedNode];
  for (const name of hidden) world.hidden.add(name);
  await world.replaceMember(s1, "s4");
  await world.replaceMember(s2, "s5");
  await world.world.run(20_000);
  s3.kill();
  await world.until(() => world.leader !== undefined, "the new members have a leader");
  return world;
}

test("a standby follows the members that have replaced those of --follow, also after a restart, and names the stale URLs", async () => {
  const world = await withTwoReplaced();
  world.restartStandby();
  await world.put("later", "v");
  await world.untilEqual();
  assert.deepEqual(world.status!.staleUrls, ["http://s1:2379", "http://s2:2379"]);
  assert.ok(world.logged(/--follow has URLs that lead to no member/) > 0);
  const load = world.world.setRepeating(500, () => void world.propose(RequestField.Put, putRequest("busy")));
  assert.match(String((await promote(world)).refusal), /still takes writes/);
  load.cancel();
  for (const node of world.sources) node.kill();
  assert.equal((await promote(world)).isVerified, false);
});

test("a promotion refuses if the standby has never reached a majority of the members", async () => {
  const world = await withTwoReplaced(["s4", "s5"]);
  assert.match(String((await promote(world)).refusal), /cannot check 2 of its 3 members \(http:\/\/s[45]:2379, /);
});

test("a promotion is refused if only the balancer is down, in front of members that the standby cannot reach directly", async () => {
  const world = await behind("balancer", 3);
  for (const { name } of world.sources) world.hidden.add(name);
  await world.untilEqual();
  await world.world.run(20_000);
  world.proxy = undefined;
  assert.match(String((await promote(world)).refusal), /cannot check 2 of its 3 members/);
});

test("a source that restarts during a promotion is not mistaken for unreachable", async () => {
  const world = await FollowWorld.start(1);
  const [source] = world.sources as [SimulatedNode];
  source.kill();
  world.world.setTimer(2000, () => world.startSource(source));
  assert.equal((await promote(world)).isVerified, true);
});
