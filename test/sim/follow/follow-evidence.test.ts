/** A source that only looks as if it had compacted, and one that only looks unreachable. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../../src/base/bytes.ts";
import { KeyValue } from "../../../src/base/proto/generated/kv.ts";
import { CompactionRequest, DeleteRangeRequest, KVService } from "../../../src/base/proto/generated/rpc.ts";
import { OfflineBolt } from "../../../src/etcd/disk/bolt/offline.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { Bucket } from "../../../src/etcd/state/mvcc/backend.ts";
import { FollowWorld, keysText } from "./follow-world.ts";

async function putOften(world: FollowWorld, key: string, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await world.put(key, "v");
}

function compact(world: FollowWorld): Promise<void> {
  const { revision } = world.leader!.state.store;
  return world.request(RequestField.Compaction, CompactionRequest.encode({ revision }));
}

function remove(world: FollowWorld, key: string): Promise<void> {
  return world.request(RequestField.DeleteRange, DeleteRangeRequest.encode({ key: utf8(key) }));
}

const promote = (world: FollowWorld, request = {}): Promise<Record<string, unknown>> =>
  world.world.runUntil(world.command("promote", request));

for (const [where, key, isDeleted] of [
  ["a key's version", "a", false],
  ["the version of a key that only its snapshot still has", "a", true],
  ["the creation of a key that only its snapshot still has", "other", true],
] as const)
  test(`a standby stops at a source that was rolled back and has compacted, by ${where}`, async () => {
    const world = await FollowWorld.start(1);
    const backup = await world.backUpSource();
    await putOften(world, "precious", 5);
    await world.untilEqual();
    world.standby.kill();
    await world.replaceSource({ backup });
    // The log must have overtaken the old one, as after a rollback of the whole machine.
    for (let i = 0; i < 20; i++) await remove(world, "missing");
    await putOften(world, key, 10);
    await compact(world);
    if (isDeleted) await remove(world, key);
    for (let start = 0; start < 2; start++) {
      world.startStandby();
      await world.world.run(10_000);
      assert.equal(world.status!.state, "stopped");
      assert.match(world.status!.problem, new RegExp(`wiped or restored: .* in key "${key}"`));
      assert.match(keysText(world.copy.state.store), /precious/);
      world.standby.kill();
    }
  });

test("a standby continues after a gap in which one key took every revision, and logs how many keys are gone", async () => {
  const world = await FollowWorld.start(1);
  for (const key of ["d", "e", "e"]) await world.put(key, "v");
  await remove(world, "d");
  await world.untilEqual();
  world.standby.kill();
  await putOften(world, "a", 10);
  for (const key of ["b", "c"]) await remove(world, key);
  await compact(world);
  await world.put("c", "again");
  await remove(world, "e");
  world.startStandby();
  await world.untilEqual();
  assert.match(world.log.text(200), /the copy has a gap.*keys-gone\W+2\b.*set-aside\/previous-copy\.db/);
});

test("a promotion needs force beside a source that is running and lets its calls time out", async () => {
  const world = await FollowWorld.start(1);
  const methods = world.sources[0]!.running!.methods;
  Object.assign(methods.get(KVService.range.path)!, { handle: () => undefined });
  assert.match(String((await promote(world)).refusal), /is running at http:\/\/s1:2379, but does not respond in time/);
  assert.equal((await promote(world, { force: true })).isVerified, false);
});

test("a promotion needs no force from the moment at which the source loses its quorum", async () => {
  const world = await FollowWorld.start(1, { members: 3 });
  const { leader } = world;
  for (const node of world.sources) if (node.running!.member !== leader) node.kill();
  assert.match(String((await promote(world)).loss), /unreachable.*no leader/);
});

test("a standby keeps the keys that are gone after a gap through all later gaps, each of them once", async () => {
  const world = await FollowWorld.start(1);
  for (const key of ["deleted", "lost", "reused", "lost later"]) await world.put(key, "first");
  await remove(world, "deleted");
  await world.untilEqual();
  for (const gone of [["lost", "reused"], ["lost later"], [], [], []]) {
    world.standby.kill();
    for (const key of gone) await remove(world, key);
    await world.put("reused", "second");
    await putOften(world, "a", 10);
    await compact(world);
    world.startStandby();
    await world.untilEqual();
  }
  const { disk: fileSystem, process: clock } = world.standby;
  const read = async (name: string): Promise<string[]> => {
    const bolt = await OfflineBolt.open({ fileSystem, clock, path: `data/set-aside/${name}` });
    const found: string[] = [];
    bolt.reader.scan(Bucket.Key, new Uint8Array(0), undefined, (_position, bytes) => {
      const { key, value } = KeyValue.decode(bytes);
      return found.push(`${utf8Text(key)}=${utf8Text(value)}`) > 0;
    });
    await bolt.close();
    return found;
  };
  const names = (await world.world.runUntil(fileSystem.list("data/set-aside"))).sort();
  assert.equal(names.pop(), "previous-copy.db");
  assert.deepEqual(await world.world.runUntil(Promise.all(names.map(read))), [
    ["lost=first", "reused=first"],
    ["lost later=first"],
  ]);
});
