/** An intact copy is enough for a repair, and a transient error needs none. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MetricFamilies } from "../../../src/base/metric-families.ts";
import { damageText } from "../bit-rot.ts";
import { DIRS, healing } from "./healing-cluster.ts";

test("two members that start with damaged databases repair them from the third, which has no quorum", () =>
  healing({}, async (cluster) => {
    await cluster.fill(200);
    for (const node of cluster.nodes) cluster.crash(node, false);
    for (const { disk } of cluster.nodes.slice(1)) assert.ok(damageText(disk, "value of key7 ") > 0);
    cluster.startAll();
    await cluster.requireHealed();
    assert.deepEqual([...cluster.methods.values()], [["peer"], ["peer"]]);
  }));

test("transient read errors use up no repair attempt", () =>
  healing({}, async (cluster) => {
    await cluster.fill(10);
    const { disk, running } = cluster.nodes[0]!;
    for (const path of [DIRS.db, DIRS.wal]) {
      disk.inject({ operations: ["read", "readSync"], path, code: "EIO", times: 1e6 });
      await cluster.require("it is damaged", () => running!.member.damage.current !== undefined);
      await cluster.run(8000);
      disk.clearFaults();
      await cluster.requireHealed();
    }
    const families = new MetricFamilies();
    running!.member.features.metrics(families, []);
    assert.match(families.text(), /^etcd_ts_disk_recent_repairs\{method="peer"\} 0$/m);
    assert.equal(cluster.methods.size, 0);
  }));
