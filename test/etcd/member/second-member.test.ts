/** A member that was alone waits for the second one, which queries it before it starts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { NONE } from "../../../src/etcd/raft/types.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

test("a joining member's downgrade query is served without a leader, since none can be elected until it joins", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(1, {});
  const [first] = cluster.members;
  const client = new EtcdClient({ endpoints: [first!.clientUrl] });
  try {
    await client.cluster.add(["http://127.0.0.1:1"]);
    const { member } = first!.server!.running;
    await until(() => member.leader === NONE, "no leader");
    const [url] = member.config.advertisePeerUrls;
    const answer = await fetch(`${url!.text}/downgrade/enabled`, { signal: AbortSignal.timeout(3000) });
    assert.deepEqual([answer.status, await answer.text()], [200, "false"]);
  } finally {
    await client.close();
    await cluster.close();
  }
});
