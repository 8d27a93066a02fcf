/**
 * One member's disk flips, zeroes, loses or misplaces database writes and reports success, alongside crashes,
 * partitions, snapshots and defragmentations. Every response of that member must equal an intact member's. SIM_SEED and
 * SIM_SEEDS choose the runs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { damageOf } from "../../src/base/errors/damage-error.ts";
import { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import { AlarmType, KVService, RangeRequest, RangeResponse } from "../../src/base/proto/generated/rpc.ts";
import { PageVerifier } from "../../src/etcd/disk/bolt/page-verifier.ts";
import { DEFAULT_SERVER_CONFIG } from "../../src/etcd/member/config/default-config.ts";
import { LIES, type Lie, lieAboutWrites } from "./bit-rot.ts";
import { memberNetwork } from "./member-network.ts";
import type { SimulatedNode } from "./node.ts";
import { unaryCall } from "./served-calls.ts";
import { clusterOf, put } from "./serving-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 4);
const ROUNDS = 50;
/** So little is cached that reads go to the disk. */
const CONFIG = { backendCacheBytes: 1, corruptCheckTimeMs: 0, features: DEFAULT_SERVER_CONFIG.features };
const ALL_KEYS = { key: utf8("k"), rangeEnd: utf8("l"), serializable: true };

/** Resolves to whether the member found damage. Without a `lie`, nothing is damaged. */
async function story(seed: number, lie: Lie | undefined, scrubIntervalMs = 1000): Promise<boolean> {
  const { cluster, leader: first } = await clusterOf(3, seed, { ...CONFIG, scrubIntervalMs });
  const random = cluster.random.fork();
  const victim = seed % 2 === 0 ? first : cluster.nodes.find((node) => node !== first)!;
  const intact = cluster.nodes.find((node) => node !== victim)!;
  let found: unknown;
  victim.onEnd = (reason) => (found = reason);

  const read = async (node: SimulatedNode, revision: number): Promise<RangeResponse | undefined> => {
    const request = RangeRequest.encode(RangeRequest.create({ ...ALL_KEYS, revision }));
    const call = await unaryCall(cluster, node, KVService.range.path, request);
    if (call.error === undefined) return call.finished ? RangeResponse.decode(call.sent[0]!) : undefined;
    assert.equal(call.error.code, GrpcCode.Unavailable, `a wrong answer: ${call.error.message}`);
    return undefined;
  };
  const restart = async (): Promise<void> => {
    cluster.crash(victim, random.chance(0.5));
    const started = victim.start({ network: memberNetwork(cluster.network, victim) });
    await cluster.await(started, 20_000, "a start").catch((error: unknown) => (found = error));
  };

  for (let round = 0; round < ROUNDS && found === undefined; round++) {
    if (lie !== undefined && round >= 10) lieAboutWrites(victim.disk, lie, random);
    for (let i = 0; i < 3; i++) {
      const value = `round ${round} `.repeat(1 + random.integer(random.chance(0.1) ? 900 : 60));
      // The put may fail during a leader change.
      await put(cluster, intact, `k${random.integer(30)}`, value).catch(() => undefined);
    }
    await cluster.run(random.integer(300));
    if (!victim.alive) break;
    const { member } = victim.running!;
    const revision = 1 + random.integer(member.state.store.revision);
    for (const each of [revision, member.state.store.revision]) {
      const answer: RangeResponse | undefined = victim.alive ? await read(victim, each) : undefined;
      assert.ok(await cluster.runUntil(() => intact.running!.member.state.store.revision >= each, 5000));
      if (answer !== undefined) assert.deepEqual(answer.kvs, (await read(intact, each))!.kvs, "a wrong answer");
    }
    found ??= member.damage.current;
    if (found !== undefined) break;
    const harm = random.integer(12);
    if (harm === 0) await restart();
    else if (harm === 1) member.defragmentation.run().catch(() => undefined);
    else if (harm === 2) for (const { name } of cluster.nodes) cluster.network.block(name, victim.name);
    else if (harm < 6) cluster.network.healAll();
  }

  if (found !== undefined) assert.ok(damageOf(found) !== undefined, `a wrong answer: ${(found as Error).stack}`);
  cluster.network.healAll();
  if (victim.running !== undefined && !victim.alive) cluster.crash(victim, false);
  await cluster.run(5000);
  await put(cluster, intact, "afterwards", "the others go on");
  if (found !== undefined) assert.notEqual(cluster.leader, victim);
  assert.equal(intact.running!.member.state.alarms.isRaised(AlarmType.CORRUPT), false);
  for (const node of cluster.nodes) if (node !== victim) assert.equal(node.running!.member.damage.current, undefined);
  return found !== undefined || victim.running?.member.damage.current !== undefined;
}

for (const lie of LIES) {
  test(`a disk that ${lie} writes is detected, and no client gets a wrong byte`, async () => {
    for (let seed = FIRST; seed < FIRST + SEEDS; seed++) assert.ok(await story(seed, lie), `SIM_SEED=${seed}`);
  });
}

test("a healthy disk is never reported as damaged", async () => {
  for (let seed = FIRST; seed < FIRST + SEEDS; seed++)
    assert.equal(await story(seed, undefined), false, `SIM_SEED=${seed}`);
});

for (const lie of ["flips", "loses"] as const)
  test(`without checksums, a disk that ${lie} writes makes a member answer wrongly`, async (t) => {
    t.mock.method(PageVerifier.prototype, "learn", (_meta: unknown, walk: () => Promise<unknown>) => walk());
    t.mock.method(PageVerifier.prototype, "checksumOf", () => 0);
    await assert.rejects(async () => {
      for (let seed = 1; seed <= 20; seed++) await story(seed, lie, 0);
    }, /a wrong answer/);
  });
