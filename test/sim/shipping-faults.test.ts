/** Continuous backup under random faults. `SEED=N` replays one run, and `SEEDS=N` makes that many. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { utf8 } from "../../src/base/bytes.ts";
import { ToolError } from "../../src/base/errors/tool-error.ts";
import { sleep } from "../../src/base/io/clock.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { planRestore } from "../../src/recovery/backup/restore/restore-plan.ts";
import { UnmergedTwin } from "../recovery/unmerged-twin.ts";
import type { SeededRandom } from "./random.ts";
import { makeScript } from "./script.ts";
import { ShippingCluster, unreachable } from "./shipping-cluster.ts";

const TUNING = {
  intervalMs: 200,
  heartbeatMs: 2000,
  surveyMs: 3000,
  segmentBytes: 2000,
  queueBytes: 8000,
  baseEntries: 250,
  mergeSegments: 6,
  retentionCheckMs: 2000,
};
const FIRST_SEED = Number(process.env.SEED ?? 1);
const SEEDS = Number(process.env.SEEDS ?? (process.env.SEED === undefined ? 4 : 1));

/** Users, roles, and leases that expire. */
function otherRequest(random: SeededRandom): [RequestField, Uint8Array] {
  const name = `name${random.integer(4)}`;
  const id = BigInt(1 + random.integer(3));
  const requests: [RequestField, Uint8Array][] = [
    [
      RequestField.AuthUserAdd,
      rpc.AuthUserAddRequest.encode({ name, hashedPassword: btoa(`${random.integer(1000)}`) }),
    ],
    [RequestField.AuthUserDelete, rpc.AuthUserDeleteRequest.encode({ name })],
    [RequestField.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name })],
    [RequestField.AuthUserGrantRole, rpc.AuthUserGrantRoleRequest.encode({ user: name, role: name })],
    [RequestField.LeaseGrant, rpc.LeaseGrantRequest.encode({ id, ttl: random.integer(4) })],
    [RequestField.Put, rpc.PutRequest.encode({ key: utf8(name), lease: id })],
  ];
  return requests[random.integer(requests.length)]!;
}

function heal(shipping: ShippingCluster): void {
  for (const node of shipping.cluster.nodes) shipping.cluster.network.rejoin(node);
  shipping.fault = undefined;
}

function harm(shipping: ShippingCluster): void {
  const { cluster } = shipping;
  const { random, nodes } = cluster;
  const victim = (random.chance(0.6) ? shipping.shippers[0] : undefined) ?? nodes[random.integer(nodes.length)]!;
  const storeFaults: ShippingCluster["fault"][] = [
    unreachable,
    (node) => (node === victim ? unreachable() : undefined),
    () => (random.chance(0.3) ? unreachable() : undefined),
    (node) => sleep(node.process, random.integer(1500)),
  ];
  if (random.chance(0.7)) heal(shipping);
  if (random.chance(0.5)) shipping.fault = storeFaults[random.integer(storeFaults.length)];
  if (random.chance(0.3)) cluster.network.isolate(victim);
  else if (random.chance(0.6))
    for (const node of random.chance(0.2) ? nodes : [victim]) {
      cluster.crash(node, random.chance(0.5));
      cluster.world.setTimer(random.integer(2000), () => cluster.start(node));
    }
}

/** Restores a random time while the cluster runs on, so that objects vanish between the requests of the reader. */
async function restoreMeanwhile(shipping: ShippingCluster, unmerged: UnmergedTwin): Promise<void> {
  const { cluster, archive } = shipping;
  const { id, periods, problems } = (await listArchive(archive)).histories.findLast(({ bases }) => bases.length > 0)!;
  assert.deepEqual(problems, []);
  const { from, to } = periods[cluster.random.integer(periods.length)]!;
  const target = {
    history: id,
    timeMs: from.timeMs + cluster.random.integer(Math.max(0, to.timeMs - from.timeMs) + 1),
  };
  const expected = await planRestore(unmerged.archive, target);
  assert.deepEqual((await planRestore(archive, target)).point, expected.point);
  shipping.readDelayMs = 25;
  const { revision } = expected.point;
  try {
    if (revision > from.revision) await shipping.assertExact(revision, id);
    await shipping.restore(target);
  } catch (error) {
    if (!(error instanceof ToolError && (await archive.hasExpired(id, expected.bases.at(-1)!)))) throw error;
  }
  shipping.readDelayMs = 0;
}

for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
  test(`under merging, retention, takeovers and store faults a restore to any moment equals the model (seed ${seed})`, async (t) => {
    const config = { walSegmentBytes: 32 << 10, backupRetentionMs: seed % 2 === 1 ? 8000 : 0 };
    const objects = new UnmergedTwin();
    const shipping = await ShippingCluster.start({ seed, members: 3, tuning: TUNING, config, objects });
    const { cluster } = shipping;
    const { random } = cluster;
    for (const [i, step] of makeScript(seed, 700).entries()) {
      if (i % 50 === 49) harm(shipping);
      const proposer = cluster.leader?.running?.member.proposer;
      const ignore = { settle: () => undefined };
      if (step.kind === "request") proposer?.propose(step.field, step.bytes, undefined, ignore);
      if (random.chance(0.3)) proposer?.propose(...otherRequest(random), undefined, ignore);
      await cluster.run(50);
      if (i % 100 === 75) await restoreMeanwhile(shipping, objects);
    }
    heal(shipping);
    await cluster.run(15_000);
    await shipping.write(3);
    await cluster.run(2000);

    assert.equal(shipping.shippers.length, 1);
    assert.ok(shipping.logged(/merged backup segments/) > 0 && shipping.logged(/now ships/) > 1);
    assert.equal(shipping.logged(/removed expired/) > 0, config.backupRetentionMs > 0);
    assert.deepEqual(
      cluster.log.lines.filter((line) =>
        /only the shipper|shipper has|takes over a|found or begun/.test(inspect(line)),
      ),
      [],
    );
    const histories = await shipping.verified();
    assert.equal((await shipping.restore({})).revision, shipping.revision);
    const targets = histories.flatMap(({ id, periods }) =>
      periods.flatMap(({ from, to }) =>
        Array.from({ length: to.revision - from.revision }, (_, i) => ({ id, revision: to.revision - i })),
      ),
    );
    t.diagnostic(
      `${targets.length} of ${shipping.revision} revisions; periods: ${histories.map(({ periods }) => periods.length).join()}`,
    );
    for (let i = 0; i < 6; i++) {
      const { id, revision } = targets[random.integer(targets.length)]!;
      await shipping.assertExact(revision, id);
    }
  });
}
