/** Changes of --backup-recipient. The cipher is a stand-in, because age waits for real time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Decrypter, generateIdentity, identityToRecipient } from "age-encryption";
import { withTemporaryDirectory } from "../../src/base/io/node/temporary-directory.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { type ArchiveEncrypter, loadEncrypter } from "../../src/recovery/backup/archive/encryption.ts";
import { snapshotAt } from "../support/snapshot-at.ts";
import type { SimulatedNode } from "./node.ts";
import { ShippingCluster, unreachable } from "./shipping-cluster.ts";

const [OLD, NEW] = [1, 2];
type Data = Uint8Array | ReadableStream<Uint8Array>;

/** Adds the key to each byte, so that gzip fails after a decryption with another key. */
function shift(data: Data, key: number): Promise<Data> {
  const shifted = (bytes: Uint8Array): Uint8Array => Uint8Array.from(bytes, (byte) => byte + key);
  if (data instanceof Uint8Array) return Promise.resolve(shifted(data));
  return Promise.resolve(
    data.pipeThrough(new TransformStream({ transform: (chunk, output) => output.enqueue(shifted(chunk)) })),
  );
}

async function start(members: number, first: number | undefined, isRecorded = true) {
  const keys = new Map<string, number | undefined>();
  const encrypterOf = (name: string): ArchiveEncrypter | undefined => {
    const key = keys.has(name) ? keys.get(name) : first;
    if (key === undefined) return undefined;
    const recipientsDigest = isRecorded || keys.has(name) ? `${key}` : undefined;
    return { recipientsDigest, encrypt: (data: Data) => shift(data, key) } as ArchiveEncrypter;
  };
  const shipping = await ShippingCluster.start({ members, encrypterOf });
  const { cluster, objects, archive } = shipping;
  await shipping.write(5);
  return {
    shipping,
    cluster,
    bases: (): number => [...objects.keys()].filter((key) => key.endsWith(".manifest")).length,
    async restart(node: SimulatedNode, key: number | undefined): Promise<void> {
      await cluster.await(node.stop(), 20_000, "a stop");
      keys.set(node.name, key);
      cluster.start(node);
      await cluster.run(3000);
    },
    async assertRestores(key: number): Promise<void> {
      const reader = new Archive(archive.store, { decrypt: (data: Data) => shift(data, -key) } as Decrypter);
      const { environment } = processContext();
      const reached = await withTemporaryDirectory((directory) =>
        snapshotAt(environment, reader, {}, `${directory}/db`),
      );
      assert.deepEqual([reached.revision, reached.warnings], [shipping.revision, []]);
    },
  };
}

for (const [change, first, isRecorded] of [
  ["a change of recipients", OLD, true],
  ["turning encryption on", undefined, true],
  ["a change from recipients that an earlier release did not record", OLD, false],
] as const)
  test(`${change} causes one base, and a further restart none`, async () => {
    const { shipping, cluster, bases, restart, assertRestores } = await start(1, first, isRecorded);
    for (let i = 0; i < 3; i++) {
      await restart(cluster.nodes[0]!, NEW);
      await cluster.run(i === 0 ? 2000 : 60_000);
      assert.equal(bases(), 2);
      await assertRestores(NEW);
      await shipping.write(5);
    }
  });

test("a member that has lost its recipients uploads nothing until it has them again", async () => {
  const { shipping, cluster, restart, assertRestores } = await start(1, OLD);
  await restart(cluster.nodes[0]!, undefined);
  const keys = async (): Promise<string[]> => {
    const all: string[] = [];
    for await (const { key } of shipping.archive.store.list("")) all.push(key);
    return all;
  };
  const before = await keys();
  await shipping.write(30);
  await cluster.run(60_000);
  assert.deepEqual(await keys(), before);
  await restart(cluster.nodes[0]!, OLD);
  await cluster.run(60_000);
  await assertRestores(OLD);
});

test("if the shipper has lost its recipients, another member takes over", async () => {
  const { shipping, cluster, restart, assertRestores } = await start(3, OLD);
  await restart(shipping.shippers[0]!, undefined);
  await shipping.write(30);
  await cluster.run(60_000);
  await assertRestores(OLD);
});

test("after a rolling change on a shared archive, the new key restores what old members shipped as they stopped", async () => {
  const { shipping, cluster, bases, restart, assertRestores } = await start(3, OLD);
  const others = cluster.nodes.filter((node) => node !== shipping.shippers[0]);
  const first = shipping.shippers[0]!;
  shipping.fault = (node) => (node === first ? undefined : unreachable());
  await restart(first, NEW);
  await shipping.write(100);
  shipping.fault = undefined;
  assert.equal(bases(), 2);
  for (const node of others) {
    await shipping.write(30);
    await restart(node, NEW);
  }
  await shipping.write(5);
  await cluster.run(60_000);
  await assertRestores(NEW);
  const settled = bases();
  assert.ok(settled > 2 && settled <= 4, `${settled} bases`);
  for (const node of cluster.nodes) {
    await shipping.write(30);
    await restart(node, NEW);
  }
  await cluster.run(60_000);
  assert.equal(bases(), settled);
});

test("members that disagree about the recipients and keep taking over upload few bases", async () => {
  const { shipping, cluster, bases, restart } = await start(2, OLD);
  await restart(cluster.nodes[0]!, NEW);
  for (let i = 0; i < 24; i++) {
    shipping.fault = (node) => (node === cluster.nodes[i % 2] ? undefined : unreachable());
    await shipping.write(1);
    await cluster.run(25_000);
  }
  assert.ok(bases() > 2 && bases() <= 11, `${bases()} bases`);
});

test("the digest of the recipients ignores their order, repetition and spaces", async () => {
  const [a, b] = [
    await identityToRecipient(await generateIdentity()),
    await identityToRecipient(await generateIdentity()),
  ];
  const digest = async (...keys: string[]) => (await loadEncrypter(keys))!.recipientsDigest;
  assert.equal(await digest(a, b), await digest(` ${b}`, a, a));
  assert.notEqual(await digest(a, b), await digest(a));
});
