/** Requests that wait for a leader until their clients have given up. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { EtcdClient } from "../../../src/client/index.ts";
import { NONE } from "../../../src/etcd/raft/types.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

test("a request that gave up waiting for a leader is not executed later", { timeout: 60_000 }, async () => {
  const cluster = await LocalCluster.start(2, {});
  const [first] = cluster.members;
  const client = new EtcdClient({ endpoints: [first!.clientUrl] });
  try {
    await client.put("key", "value");
    const members = await client.cluster.members();
    const lease = await client.lease(600);
    const { member } = first!.server!.running;
    await cluster.stopMember(1);
    await until(() => member.leader === NONE, "no leader");
    const { pending } = member.proposer;
    const impatience = new AbortController();
    const lock = fetch(`${first!.clientUrl}/v3/lock/lock`, {
      method: "POST",
      body: JSON.stringify({ name: Buffer.from("lock").toString("base64"), lease: String(lease.id) }),
      signal: impatience.signal,
    });
    await until(() => member.proposer.pending > pending, "the lock is waited for");
    const halfClosed = connect(Number(new URL(first!.clientUrl).port), "127.0.0.1");
    halfClosed.end('POST /v3/kv/put HTTP/1.1\r\nHost: x\r\nContent-Length: 14\r\n\r\n{"key":"YQ=="}');
    assert.match(await text(halfClosed), /^HTTP.1.1 499 .*"context canceled"/s);
    impatience.abort();
    const options = { timeoutMs: 100 };
    const asked = await Promise.allSettled([
      client.cluster.update(members[0]!.id, ["http://127.0.0.1:1"], options),
      client.leases.revoke(lease.id, options),
      client.lease(700, options),
      client.compact(2, options),
      client.auth.addRole("role", options),
      lock,
    ]);
    assert.deepEqual(
      asked.map(({ status }) => status),
      asked.map(() => "rejected"),
    );
    await cluster.startMember(1);
    await client.put("key", "later");
    assert.deepEqual(await client.cluster.members(), members);
    assert.deepEqual(await client.leases.list(), [lease.id]);
    assert.equal((await client.get("key", { revision: 1 }))?.value, undefined);
    assert.equal(await client.get("a"), undefined);
    assert.deepEqual(await client.auth.roles(), []);
    assert.equal((await client.delete({ prefix: "lock/" })).deleted, 0, "nobody would release the lock");
  } finally {
    await client.close();
    await cluster.close();
  }
});
