/** A shipper that finds the archived log broken reports no later restorable moment until it has written a new base. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isMergedKey } from "../recovery/unmerged-twin.ts";
import { ShippingCluster, unreachable } from "./shipping-cluster.ts";

for (const harm of ["damaged", "lost", "lost merged"])
  test(`a new base follows a ${harm} segment`, async () => {
    const shipping = await ShippingCluster.start({
      tuning: { intervalMs: 200, mergeSegments: 5, retentionCheckMs: 2000 },
      config: { backupMerge: harm !== "lost", backupRetentionMs: 0 },
    });
    const { objects, cluster } = shipping;
    await shipping.write(60);
    const segments = [...objects.keys()].filter((each) => each.endsWith(".seg")).sort();
    const key = harm === "lost merged" ? segments.find(isMergedKey)! : segments.at(-1)!;
    if (harm === "damaged") objects.get(key)![300]! ^= 1;
    else objects.delete(key);
    shipping.fault = (_node, operation, name) =>
      operation === "write" && name.includes("/base/") ? unreachable() : undefined;
    await shipping.write(60);
    const { restorableMs } = shipping;
    await shipping.write(10);
    assert.equal(shipping.restorableMs, restorableMs);

    shipping.fault = undefined;
    assert.ok(await cluster.runUntil(() => shipping.restorableMs > restorableMs, 30_000));
    await shipping.write(60);
    await cluster.run(5000);
    assert.equal((await shipping.restore({})).revision, shipping.revision);
    assert.equal(shipping.logged(/uploaded a backup base/), 2);
  });
