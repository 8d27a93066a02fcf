/**
 * Each member validates a learner's addition against its own --max-learners, so one with a lower limit would miss some
 * learners.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../../src/base/go/go-url.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { DEFAULT_SERVER_CONFIG } from "../../../src/etcd/member/config/default-config.ts";
import { freePort } from "../../support/free-port.ts";
import { LocalCluster } from "../../support/local-cluster.ts";

const TOO_MANY = /membership: too many learner members in cluster: it has 2, and --max-learners is 1/;

test("a member neither joins nor restarts if it allows fewer learners than its cluster has", {
  timeout: 60_000,
}, async (t) => {
  const cluster = await LocalCluster.start(1, { strictReconfigCheck: false, maxLearners: 2 });
  const { clientUrl, dataDir } = cluster.members[0]!;
  const client = new EtcdClient({ endpoints: [clientUrl] });
  t.after(() => client.close());
  t.after(() => cluster.close());
  const [first] = await client.cluster.members();
  const peerUrl = hostUrl("http", `127.0.0.1:${await freePort()}`);
  for (const url of [peerUrl.text, "http://127.0.0.1:1"]) await client.cluster.add([url], { isLearner: true });
  const joiner = {
    ...DEFAULT_SERVER_CONFIG,
    maxLearners: 2,
    name: "joiner",
    dataDir: `${dataDir}-joiner`,
    listenPeerUrls: [peerUrl],
    advertisePeerUrls: [peerUrl],
    listenClientUrls: [hostUrl("http", `127.0.0.1:${await freePort()}`)],
    initialCluster: `m0=${first!.peerURLs[0]},joiner=${peerUrl.text},absent=http://127.0.0.1:1`,
    initialClusterState: "existing",
  } as const;
  const at = cluster.members.push({ ...cluster.members[0]!, ...joiner, server: undefined }) - 1;
  await assert.rejects(cluster.startMember(at, { ...joiner, maxLearners: 1 }), TOO_MANY);
  await cluster.startMember(at, joiner);
  await cluster.stopMember(at);
  await assert.rejects(cluster.startMember(at, { ...joiner, maxLearners: 1 }), TOO_MANY);
  await cluster.startMember(at, joiner);
});
