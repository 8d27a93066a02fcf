import assert from "node:assert/strict";
import { after, test } from "node:test";
import { CLUSTER_ID, startPeerNode } from "../../test/support/peer-node.ts";
import { etcdError } from "../base/etcd-error.ts";
import { createMember } from "../core/membership/member.ts";
import { SILENT_LOGGER } from "../io/logger.ts";
import { NodeClock } from "../io/node/clock.ts";
import type { MemberConfig } from "./member-config.ts";
import { createPeers } from "./peers.ts";

test("a member joins also while the name of another one, which is down, cannot be resolved", async () => {
  const node = await startPeerNode(1n);
  after(() => node.close());
  // No name at all, so that nobody is asked for it.
  const urls = [node.url, `http://${"x".repeat(64)}:2380`, "http://127.0.0.1:7"];
  node.server.clusterMembers = urls.map((url, i) =>
    createMember({ id: BigInt(i + 1), name: `m${i}`, peerURLs: [url] }),
  );
  // Whether a downgrade is under way.
  node.server.refusal = etcdError("Timeout");
  const config = {
    name: "m2",
    initialCluster: new Map(urls.map((url, i) => [`m${i}`, [url]])),
    initialClusterToken: "t",
    maxLearners: 1,
    electionTicks: 10,
    heartbeatIntervalMs: 100,
  } as Partial<MemberConfig> as MemberConfig;
  const { dialer } = node;
  const peers = createPeers({
    config,
    clock: new NodeClock(),
    logger: SILENT_LOGGER,
    dialer,
  });
  const joined = await peers.network.joinExisting(config);
  assert.deepEqual([joined.clusterId, joined.localId], [CLUSTER_ID, 3n]);
});
