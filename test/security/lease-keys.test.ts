/** Leases while authentication is on: who may see their keys, and that they still expire. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { LeaseTimeToLiveRequest } from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { MemberLeaseServer } from "../../src/etcd/api/services/lease-server.ts";
import { NO_PEER_REQUESTS } from "../../src/etcd/member/peer-transport.ts";
import { encodeLeaseKeys } from "../../src/etcd/state/lease/lease-time.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { until } from "../support/until.ts";

test("a lease's keys that only the leader has seen so far are not revealed to a user without read permission", {
  timeout: 60_000,
}, async () => {
  const cluster = await LocalCluster.start(2, { bcryptCost: 4 });
  const auth = { username: "root", password: "secret" };
  const client = new EtcdClient({ endpoints: cluster.members.map((member) => member.clientUrl), auth });
  try {
    await client.auth.addUser("root", "secret");
    await client.auth.grantRole("root", "root");
    await client.auth.addUser("guest", "guest");
    await client.auth.enable();
    const follower = cluster.members.map(({ server }) => server!.running.member).find(({ isLeader }) => !isLeader)!;
    await until(() => follower.state.auth.enabled, "authentication is on");
    const keys = encodeLeaseKeys(["secret"], 8).next().value!;
    const time = { id: 7n, ttl: 60, grantedTTL: 60, keys };
    const leases = new MemberLeaseServer(follower, { ...NO_PEER_REQUESTS, leaseTimeToLive: async () => time });
    const ask = (username: string) =>
      leases.leaseTimeToLive(LeaseTimeToLiveRequest.create({ id: 7n, keys: true }), {
        username,
        revision: follower.state.auth.revision,
      });
    assert.deepEqual(await ask("root"), time);
    await assert.rejects(ask("guest"), /permission denied/);
  } finally {
    await client.close();
    await cluster.close();
  }
});

test("leases expire even if the server cannot sign tokens (in etcd they do not)", { timeout: 60_000 }, async () => {
  const folder = await mkdtemp(join(tmpdir(), "etcd-ts-lease-"));
  const { publicKey } = generateKeyPairSync("ec", { namedCurve: "prime256v1" });
  const file = join(folder, "key.pem");
  await writeFile(file, publicKey.export({ type: "spki", format: "pem" }));
  const cluster = await LocalCluster.start(1, { bcryptCost: 4, authToken: `jwt,sign-method=ES256,pub-key=${file}` });
  const client = new EtcdClient({ endpoints: cluster.members.map((member) => member.clientUrl) });
  try {
    await client.auth.addUser("root", "secret");
    await client.auth.grantRole("root", "root");
    const lease = await client.lease(1);
    await client.auth.enable();
    const { lessor } = cluster.members[0]!.server!.running.member.state;
    assert.ok(lessor.has(lease.id));
    await until(() => !lessor.has(lease.id), "the lease ends");
  } finally {
    await client.close();
    await cluster.close();
    await rm(folder, { recursive: true });
  }
});
