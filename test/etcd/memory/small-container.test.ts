/**
 * Members in containers with little memory: large values do not get them killed, and a member that ran there starts
 * there.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { EtcdClient, op } from "../../../src/client/index.ts";
import { ContainerNetwork, containersMissing } from "../../real/container-network.ts";
import { ProcessCluster } from "../../real/process-cluster.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";

const OPTIONS = { skip: SKIP_WITHOUT_PROGRAM || containersMissing(), timeout: 180_000 };
const MEGABYTE = new Uint8Array(1_000_000).fill(120);

async function putMany(cluster: ProcessCluster, count: number, value: Uint8Array): Promise<void> {
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  try {
    for (let i = 0; i < count; i++) await client.put(`key/${i % 10}`, value);
  } finally {
    await client.close();
  }
}

test("a member with 256 MiB starts again after 240 MB of writes", OPTIONS, async (t) => {
  const cluster = await ProcessCluster.start(["ours"], { network: new ContainerNetwork(256) });
  t.after(() => cluster.close());
  await putMany(cluster, 500, MEGABYTE.subarray(0, 1000));
  await putMany(cluster, 240, MEGABYTE);
  const before = await cluster.hashes();
  await cluster.restart(cluster.members[0]!, "SIGKILL");
  assert.deepEqual(await cluster.hashes(), before);
});

test("members with 320 MiB take 300 MB of writes, and one that missed them catches up", OPTIONS, async (t) => {
  const cluster = await ProcessCluster.start(["ours", "ours", "ours"], { network: new ContainerNetwork(320) });
  t.after(() => cluster.close());
  const leader = await cluster.ready();
  const absent = cluster.members.find((member) => member !== leader)!;
  await cluster.stop(absent, "SIGTERM");
  await putMany(cluster, 300, MEGABYTE);
  cluster.spawn(absent, "existing");
  const { revision, hashes } = await cluster.hashes(60_000);
  assert.equal(revision, 301);
  assert.deepEqual(hashes, [hashes[0], hashes[0], hashes[0]]);
});

/**
 * Has a member with 256 MiB run one transaction that puts a key and lists ten values of `valueBytes`, `lists` times.
 */
async function putAndList(t: TestContext, { lists, valueBytes }: { lists: number; valueBytes: number }) {
  const flags = ["--max-txn-ops=10000"];
  const cluster = await ProcessCluster.start(["ours"], { network: new ContainerNetwork(256), flags });
  t.after(() => cluster.close());
  await putMany(cluster, 10, MEGABYTE.subarray(0, valueBytes));
  const client = new EtcdClient({ endpoints: cluster.endpoints });
  t.after(() => client.close());
  const ranges = Array.from({ length: lists }, () => op.range({ prefix: "key/" }));
  return {
    client,
    answer: client
      .txn()
      .then(op.put("written", "yes"), ...ranges)
      .commit(),
  };
}

test("a member with 256 MiB serves a write whose response has 400 MB of lists", OPTIONS, async (t) => {
  const { answer } = await putAndList(t, { lists: 40, valueBytes: 1_000_000 });
  const [, ...lists] = (await answer).results;
  assert.deepEqual(
    lists.map(({ kvs }) => kvs.length),
    Array(40).fill(10),
  );
});

for (const [what, lists, valueBytes] of [
  ["short lists", 7000, 15_000],
  ["long lists", 1000, 100_000],
] as const)
  test(`a member with 256 MiB rejects a write with a gigabyte of ${what} before executing it`, OPTIONS, async (t) => {
    const { client, answer } = await putAndList(t, { lists, valueBytes });
    await assert.rejects(answer, /larger than max.*nothing was written/);
    assert.equal(await client.count("written"), 0);
  });
