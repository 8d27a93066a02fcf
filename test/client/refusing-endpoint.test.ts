/**
 * Two of three endpoints refuse calls, while other calls advance the round robin. A retry must still reach the third.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type EtcdErrorName, etcdError } from "../../src/base/errors/etcd-error.ts";
import { KVService, LeaseService, WatchService } from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import type { GrpcMethod, ServerCall } from "../../src/wire/grpc/server-call.ts";
import { echoTransport } from "../support/echo-transport.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { until } from "../support/until.ts";

interface World {
  /** This client's next call goes to the first refusing endpoint, as does the call after each refused stream. */
  readonly client: EtcdClient;
  /** A client of the good endpoint only. */
  readonly direct: EtcdClient;
  readonly refusedStreams: () => number;
}

/**
 * `refusal` is the error with which streams end; if undefined, they get no response. Other calls are refused as by a
 * learner.
 */
async function world(t: TestContext, way: "client" | "proxy", refusal: EtcdErrorName | undefined): Promise<World> {
  const asked = new Set<unknown>();
  let streams = 0;
  const handle = (call: ServerCall): void => {
    asked.add(call.connection);
    call.fail(etcdError("NotSupportedForLearner"));
  };
  const open = (call: ServerCall): void => {
    streams++;
    // This put uses up the good endpoint's turn in the round robin.
    client.put("other", "").then(
      () => refusal !== undefined && call.fail(etcdError(refusal)),
      () => undefined,
    );
  };
  const router = new Map<string, GrpcMethod>([
    [KVService.put.path, { kind: "unary", handle }],
    // `entries()` begins with a Range, and the proxy sends one before each watch.
    [KVService.range.path, { kind: "unary", handle: way === "client" ? open : handle }],
    [WatchService.watch.path, { kind: "stream", clientStreams: true, open }],
    [LeaseService.leaseKeepAlive.path, { kind: "stream", clientStreams: true, open }],
  ]);
  const bad = await Promise.all([echoTransport({ router }), echoTransport({ router })]);
  const cluster = await LocalCluster.start(1, {});
  const good = cluster.members[0]!.clientUrl;
  const endpoints = [...bad.map(({ port }) => `127.0.0.1:${port}`), good];
  const proxy = way === "proxy" ? await startLocalProxy(endpoints) : undefined;
  const client = new EtcdClient({ endpoints: proxy === undefined ? endpoints : `127.0.0.1:${proxy.port}` });
  const direct = new EtcdClient({ endpoints: good });
  t.after(async () => {
    await Promise.all([client.close(), direct.close()]);
    await Promise.all([proxy?.close(), ...bad.map(({ transport }) => transport.close(0)), cluster.close()]);
  });
  const put = (): Promise<boolean> => client.put("k", "").then(Boolean, () => false);
  await until(async () => (await put()) && asked.size === 2, "all endpoints are connected");
  return { client, direct, refusedStreams: () => streams };
}

async function isRenewed({ client, direct, refusedStreams }: World): Promise<void> {
  const granted = await direct.lease(60);
  granted.release();
  const lease = client.leases.keepAlive(granted.id, 3);
  await until(() => lease.isCertain || refusedStreams() > 4, "the lease is renewed");
  assert.ok(refusedStreams() <= 2, `refused ${refusedStreams()} times`);
}

for (const way of ["client", "proxy"] as const)
  for (const refusal of ["NotSupportedForLearner", "NoLeader"] as const) {
    test(`${way}: a watch that fails with ${refusal} resumes at the healthy endpoint`, async (t) => {
      const { client, refusedStreams } = await world(t, way, refusal);
      let isHeard = false;
      client.watch("k", { startRevision: 1 }).on("put", () => {
        isHeard = true;
      });
      await until(() => isHeard || refusedStreams() > 4, "the watch has had its event");
      assert.ok(refusedStreams() <= 2, `refused ${refusedStreams()} times`);
    });

    test(`${way}: renewals that fail with ${refusal} resume at the healthy endpoint`, async (t) =>
      isRenewed(await world(t, way, refusal)));
  }

test("client: entries() resumes at the healthy endpoint", async (t) => {
  const { client } = await world(t, "client", "NoLeader");
  const keys: string[] = [];
  for await (const { key } of client.entries({ prefix: "k" })) keys.push(key);
  assert.deepEqual(keys, ["k"]);
});

for (const way of ["client", "proxy"] as const)
  test(`${way}: renewals without a response move to the healthy endpoint`, async (t) =>
    isRenewed(await world(t, way, undefined)));

for (const way of ["client", "proxy"] as const)
  test(`${way}: none of many concurrent calls fails with a learner's refusal`, async (t) => {
    const { client } = await world(t, way, "NotSupportedForLearner");
    await Promise.all(Array.from({ length: 64 }, (_, at) => client.put(`k${at}`, "")));
  });

test("client: none of many concurrent single renewals fails with a learner's refusal", async (t) => {
  const { client, direct } = await world(t, "client", "NotSupportedForLearner");
  const { id } = await direct.lease(60);
  await Promise.all(Array.from({ length: 63 }, () => client.leases.keepAliveOnce(id)));
});
