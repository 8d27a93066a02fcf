/** How often members use the store, and how soon they take over although they poll rarely. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { requestPut } from "./serving-cluster.ts";
import { ShippingCluster, type ShippingOptions, unreachable } from "./shipping-cluster.ts";

/** Three members under steady writes, for long enough that their polls have grown rare. */
async function calmCluster(config: ShippingOptions["config"] = {}): Promise<ShippingCluster> {
  const shipping = await ShippingCluster.start({ members: 3, config });
  const { cluster } = shipping;
  // Puts fail on a leader that is cut off.
  cluster.world.setRepeating(
    700,
    () => void (cluster.leader && requestPut(cluster.leader, "key").catch(() => undefined)),
  );
  await cluster.run(100_000);
  return shipping;
}

for (const backupIntervalMs of [1000, 2500, 30_000])
  test(`at an interval of ${backupIntervalMs} ms one member uploads that often, and all list rarely`, async () => {
    const shipping = await calmCluster({ backupIntervalMs });
    const requests = { puts: 0, lists: 0 };
    shipping.fault = (_node, operation, key) => {
      if (operation === "write") requests.puts++;
      else if (key.endsWith("/")) requests.lists++;
    };
    await shipping.cluster.run(120_000);
    assert.ok(
      Math.abs(requests.puts - 120_000 / backupIntervalMs) <= 1 && requests.lists <= 25,
      JSON.stringify(requests),
    );
    assert.equal(shipping.logged(/no longer ships/), 0);
  });

test("a standby takes over within 10 s from a shipper that is cut off, and within 30 s from one without its store", async () => {
  const shipping = await calmCluster();
  const { cluster } = shipping;
  let shipper = shipping.shippers[0]!;
  const isReplaced = (): boolean => shipping.shippers.some((node) => node !== shipper);
  cluster.network.isolate(shipper);
  assert.ok(await cluster.runUntil(isReplaced, 10_000));
  cluster.network.rejoin(shipper);
  await cluster.run(70_000);
  assert.equal(shipping.shippers.length, 1);
  shipper = shipping.shippers[0]!;
  shipping.fault = (node) => (node === shipper ? unreachable() : undefined);
  assert.ok(await cluster.runUntil(isReplaced, 30_000));
  assert.equal((await shipping.verified())[0]!.periods.length, 1);
});

test("--backup-merge=false merges nothing", async () => {
  for (const backupMerge of [true, false]) {
    const shipping = await ShippingCluster.start({
      config: { backupMerge, backupIntervalMs: 100, backupRetentionMs: 100_000 },
    });
    await shipping.write(60);
    assert.equal(shipping.logged(/merged backup segments/) > 0, backupMerge);
  }
});
