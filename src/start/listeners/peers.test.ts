import assert from "node:assert/strict";
import { after, test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { CLUSTER_ID, startPeerNode } from "../../../test/support/peer-node.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { DEFAULT_SERVER_CONFIG } from "../../etcd/member/config/default-config.ts";
import { type MemberConfig, memberConfig } from "../../etcd/member/config/member-config.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { DialResponse, PeerDialer } from "../../etcd/member/peer/dialer.ts";
import { createMember } from "../../etcd/state/membership/member.ts";
import { createPeers } from "./peers.ts";

test("a member can join while the host name of a stopped member cannot be resolved", async () => {
  const node = await startPeerNode(1n);
  after(() => node.close());
  // The second host name is invalid (too long), so that no DNS query is sent for it.
  const urls = [node.url, `http://${"x".repeat(64)}:2380`, "http://127.0.0.1:7"];
  node.server.clusterMembers = urls.map((url, i) =>
    createMember({ id: BigInt(i + 1), name: `m${i}`, peerURLs: [url] }),
  );
  // The peer fails the request that asks whether a downgrade is in progress.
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

test("a silent Raft stream is closed only after --raft-read-timeout, which is three times etcd's link heartbeat interval", async () => {
  const clock = new SimulatedClock();
  const endsMs: number[] = [];
  const silent: DialResponse = {
    status: 200,
    header: () => "3.7.1",
    body: () => Promise.resolve(new Uint8Array(0)),
    stream: () => undefined,
  };
  const dialer: PeerDialer = {
    dial: () => ({ response: Promise.resolve(silent), abort: () => void endsMs.push(clock.now()) }),
    close: () => undefined,
  };
  const config = memberConfig(
    { ...DEFAULT_SERVER_CONFIG, initialCluster: "m=http://a:1", raftReadTimeoutMs: 30_000 },
    { memoryBytes: 2 ** 30, heapBytes: 2 ** 29 },
  );
  const { network } = createPeers({ config, clock, logger: SILENT_LOGGER, dialer });
  const transport = network.connect({ memberId: 1n, clusterId: CLUSTER_ID } as MemberHost);
  transport.addPeer(2n, ["http://silent:1"]);
  await clock.run(31_000);
  assert.deepEqual(endsMs, [30_000, 30_000]);
  transport.stop();
});
