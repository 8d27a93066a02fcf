/** The key index is most of a member's heap. That of a database which a snapshot has replaced must not stay beside the new one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { checkSame, fallBehind, SNAPSHOTS } from "./sim/lagging-follower.ts";
import { clusterOf, compact, grant, put } from "./sim/serving-cluster.ts";
import { collectGarbage } from "./support/garbage.ts";

for (const isRestarted of [false, true])
  test(`a follower forgets its store when it installs a snapshot${isRestarted ? ", also one that it has opened at its start" : ""}`, async () => {
    const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
    const follower = cluster.nodes.find((node) => node !== leader)!;
    for (let i = 0; i < 5; i++) await put(cluster, leader, "key", `${i}`);
    await grant(cluster, leader, 1n, 600);
    if (isRestarted) {
      await cluster.await(cluster.stop(follower), 5000, "the stop");
      cluster.start(follower);
    }
    await compact(cluster, leader, 3);
    await checkSame(cluster, leader, follower);
    const index = new WeakRef(follower.running!.member.state.store.index);
    await fallBehind(cluster, leader, follower);
    await checkSame(cluster, leader, follower);
    await cluster.run(5000);
    await nextTurn();
    collectGarbage();
    assert.ok(index.deref() === undefined, "the old index is gone");
    assert.equal(follower.end, undefined);
  });
