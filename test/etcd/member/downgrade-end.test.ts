/**
 * When a member is ready for a downgrade. A downgrade ends by itself once every member runs the target release
 * (--downgrade-check-time), and not before.
 */
import assert from "node:assert/strict";
import test from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { type Logger, SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { DowngradeInfoSetRequest } from "../../../src/base/proto/generated/membership.ts";
import { DowngradeAction } from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

test("the leader finishes a downgrade once all members run the target release", { timeout: 60_000 }, async () => {
  const cluster = await LocalCluster.start(3, { unsafeNoFsync: true, downgradeCheckTimeMs: 50 });
  try {
    const members = cluster.members.map(({ server }) => server!.running.member);
    const infos = (): unknown[] => members.map(({ state }) => state.cluster.downgradeInfo.enabled);
    const begin = async (ver: string): Promise<void> => {
      const request = DowngradeInfoSetRequest.encode({ enabled: true, ver });
      await members[0]!.proposer.request(RequestField.DowngradeInfoSet, request);
      await cluster.settle();
    };
    await begin("3.6.0");
    await delay(500);
    assert.deepEqual(infos(), [true, true, true], "3.7 members are not downgraded to 3.6");
    await begin("3.7.0");
    while (infos().includes(true)) await delay(20);
  } finally {
    await cluster.close();
  }
});

test("each member logs etcd's message when it may be replaced", async () => {
  const targets: unknown[] = [];
  const logger: Logger = {
    ...SILENT_LOGGER,
    with: () => logger,
    info: (message, fields) => {
      if (message === "The server is ready to downgrade") targets.push(fields?.["target-version"]);
    },
  };
  const cluster = await LocalCluster.start(2, { unsafeNoFsync: true }, logger);
  try {
    const { member, maintenance } = cluster.members[0]!.server!.running;
    await until(() => member.state.cluster.version?.minor === 7);
    assert.deepEqual(targets, []);
    await maintenance.downgrade(DowngradeAction.ENABLE, "3.6");
    await until(() => targets.length === 2);
    assert.deepEqual(targets, ["3.6.0", "3.6.0"]);
  } finally {
    await cluster.close();
  }
});
