/**
 * The leader logs the start and the end of a leadership transfer. Operators who follow the upgrade and downgrade guides
 * look for these lines.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { idHex } from "../../../src/base/bytes.ts";
import { type LogFields, type Logger, SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { LocalCluster } from "../../support/local-cluster.ts";

test("a leader logs the start and the end of a leadership transfer", { timeout: 60_000 }, async () => {
  const lines: [string, LogFields][] = [];
  const loggerWith = (added: LogFields): Logger => ({
    ...SILENT_LOGGER,
    info: (message, { took: _took, ...fields } = {}) => {
      if (message.startsWith("leadership transfer")) lines.push([message, { ...added, ...fields }]);
    },
    with: loggerWith,
  });
  const cluster = await LocalCluster.start(2, {}, loggerWith({}));
  const leader = cluster.members.find(({ server }) => server!.running.member.isLeader)!;
  const follower = cluster.members.find((member) => member !== leader)!;
  const client = new EtcdClient({ endpoints: [leader.clientUrl, follower.clientUrl] });
  try {
    const [from, to] = [leader, follower].map(({ server }) => server!.running.member.memberId);
    await client.maintenance.moveLeader(to!, { endpoint: leader.clientUrl });
    const [old, next] = [idHex(from!), idHex(to!)];
    assert.deepEqual(lines, [
      [
        "leadership transfer starting",
        { "local-member-id": old, "current-leader-member-id": old, "transferee-member-id": next },
      ],
      [
        "leadership transfer finished",
        { "local-member-id": old, "old-leader-member-id": old, "new-leader-member-id": next },
      ],
    ]);
    await client.maintenance.moveLeader(to!, { endpoint: follower.clientUrl });
    const told = lines.slice(2).map(([message]) => message);
    assert.deepEqual(told, ["leadership transfer starting", "leadership transfer finished"], "to itself: done at once");
  } finally {
    await client.close();
    await cluster.close();
  }
});
