/** A runaway beside static data that takes most of the quota, with restarts. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedNode } from "../node.ts";
import { settled } from "../serving-cluster.ts";
import {
  assertWithinReserve,
  deleteWidgets,
  guardOf,
  logged,
  MINUTE_MS,
  OBJECT_BYTES,
  QUOTA_BYTES,
  requireAdmitted,
  simulate,
  stateOf,
  WIDGETS,
} from "./runaway-cluster.ts";

const SECRETS = "/registry/secrets/";

test("restarts remember the culprit, and deleting it recovers the cluster although other data takes over 90% of the quota", () =>
  simulate(async (cluster, clients) => {
    const node = cluster.nodes[0]!;
    const write = (resource: string, name = "ns/probe", bytes = 1): Promise<string> =>
      clients.outcome(clients.put(resource, name, "x".repeat(bytes)));
    const restart = async (): Promise<void> => {
      await cluster.run(3000);
      cluster.crash(node, true);
      cluster.start(node);
      await cluster.requireRepaired();
    };
    const { backend } = stateOf(node);
    for (let i = 0; backend.sizeInUseBytes < 0.93 * QUOTA_BYTES; i++) {
      assert.equal(await write(SECRETS, `ns/${i}`, 4 * OBJECT_BYTES), "ok");
      await cluster.run(200);
    }
    await restart();
    const runaway = clients.grow();
    await cluster.require("a refusal", () => clients.refusals(WIDGETS).length > 0);
    runaway.cancel();
    for (let restarts = 0; restarts < 3; restarts++) {
      await restart();
      assert.match(await write(WIDGETS), /widgets\/ holds 1\d% of the data \([^)]+\); it is refused/);
      assert.equal(await write(SECRETS), "ok");
      assert.equal(await write("/registry/leases/"), "ok");
    }
    const compactor = clients.compact();
    await deleteWidgets(cluster, clients);
    await requireAdmitted(cluster, clients);
    compactor.cancel();
    assert.ok(stateOf(node).backend.sizeBytes > 0.9 * QUOTA_BYTES, "the file stays above 90%");
    const restrictions = logged(cluster, "the quota is reached").length;
    await cluster.run(2 * MINUTE_MS);
    await restart();
    assert.equal(await write(WIDGETS), "ok");
    assert.equal(logged(cluster, "the quota is reached").length, restrictions);
    assert.deepEqual(logged(cluster, "raising alarm"), []);
    assertWithinReserve(clients);
  }));

test("a restriction stays in force on a restarted member while another is down", () =>
  simulate(
    async (cluster, clients) => {
      const [restarted, absent] = cluster.nodes as [SimulatedNode, SimulatedNode];
      const runaway = clients.grow();
      await cluster.require("refusals", () => clients.refusals(WIDGETS).length > 50);
      runaway.cancel();
      // The refused writes have left the file just below the quota.
      for (let i = 0; i < 10; i++) await clients.outcome(clients.put(SECRETS, `ns/${i}`, "x".repeat(OBJECT_BYTES)));
      await settled(cluster);
      for (const node of [restarted, absent]) cluster.crash(node, false);
      cluster.start(restarted);
      await cluster.run(1.5 * MINUTE_MS);
      const guard = guardOf(restarted)!;
      assert.equal(guard.reserveBytes, QUOTA_BYTES / 4);
      assert.deepEqual(
        guard.culprits.map((each) => [each.name, guard.blamesBySize(each)]),
        [[WIDGETS, false]],
      );
    },
    { members: 3 },
  ));
