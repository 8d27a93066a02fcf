/** Leases that etcdctl keeps alive: `lease keep-alive`, `lock` and `elect`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay, setImmediate as turn } from "node:timers/promises";
import { CutProxy } from "../../../../test/support/cut-proxy.ts";
import { echoTransport } from "../../../../test/support/echo-transport.ts";
import { PLAIN_CONNECTION, PlayedConnection } from "../../../../test/support/etcdctl-connection.ts";
import { FastClock } from "../../../../test/support/fast-clock.ts";
import { until } from "../../../../test/support/until.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { LeaseKeepAliveResponse, LeaseService } from "../../../base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../client/etcd-client.ts";
import { startEtcd } from "../../../start/index.ts";
import type { GrpcMethod } from "../../../wire/grpc/server-call.ts";
import { Connection } from "./connection.ts";
import { TOKEN_REPLACED } from "./doubted-stream.ts";
import { keepLease } from "./lease-keeper.ts";

const SPEED = 10;

test("a lease is renewed every third of its TTL across broken connections, and given up after a TTL without a response", async () => {
  const etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const { id } = await client.lease(20);
  const proxy = await CutProxy.start(etcd.port);
  const clock = new FastClock(SPEED);
  const endpoints = [`127.0.0.1:${proxy.port}`];
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, clock);
  const answeredAtMs: number[] = [];
  try {
    const expired = keepLease(connection, id, () => {
      if (answeredAtMs.push(clock.now()) === 2) proxy.cut();
    });
    await until(() => answeredAtMs.length >= 4);
    const gapsMs = answeredAtMs.slice(1).map((ms, i) => ms - answeredAtMs[i]!);
    assert.ok(gapsMs.length === 3 && gapsMs.every((ms) => ms > 6600), gapsMs.join(" "));
    proxy.freeze();
    assert.equal(await Promise.race([expired.then(() => "expired"), delay(5000, "waits")]), "expired");
    assert.ok(clock.now() - answeredAtMs.at(-1)! >= 19_900);
  } finally {
    connection.close();
    await proxy.close();
    await etcd.close();
  }
});

test("a lease is kept alive through another endpoint when a learner rejects the stream", async (t) => {
  let refusals = 0;
  const refuse: GrpcMethod = {
    kind: "stream",
    clientStreams: true,
    open(call) {
      refusals++;
      call.fail(etcdError("NotSupportedForLearner"));
    },
  };
  const learner = await echoTransport({ router: new Map([[LeaseService.leaseKeepAlive.path, refuse]]) });
  t.after(() => learner.transport.close(0));
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const endpoints = [learner.port, etcd.port].map((port) => `127.0.0.1:${port}`);
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints }, new NodeClock());
  t.after(() => connection.close());
  // The endpoints are used round-robin.
  while (refusals === 0) {
    const lease = await client.lease(2);
    const told: string[] = [];
    const expired = keepLease(connection, lease.id, () => told.push("renewed")).then(() => told.push("expired"));
    await until(() => told.length > 0);
    assert.deepEqual(told, ["renewed"]);
    await lease.revoke();
    await expired;
  }
});

test("a renewal is due after a third of the TTL, and is resent with a new token until it gets a response", async () => {
  const played = new PlayedConnection();
  const told: unknown[] = [];
  void keepLease(played.connection, 1n, ({ ttl }) => told.push(ttl)).then(() => told.push("expired"));
  await turn();
  played.listener!.onMessage(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 30 }));
  played.clock.advance(10_000);
  assert.equal(played.call.sent.length, 2);
  const { code, message } = etcdError("InvalidAuthToken");
  await played.breakOff(code, message);
  assert.deepEqual([played.renewedAfter, played.call.sent.length], [["InvalidAuthToken"], 1]);
  played.listener!.onMessage(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 0 }));
  await turn();
  assert.deepEqual(told, [30, "expired"]);
});

test("the first response may take five seconds, or one second more than a longer --dial-timeout", async () => {
  for (const [dialTimeoutMs, waitMs] of [
    [2000, 5000],
    [20_000, 21_000],
  ] as const) {
    const played = new PlayedConnection();
    played.config = { ...PLAIN_CONNECTION, dialTimeoutMs };
    let isOver = false;
    void keepLease(played.connection, 1n, () => undefined).then(() => {
      isOver = true;
    });
    for (const ms of [waitMs - 1, 1]) {
      played.clock.advance(ms);
      await turn();
      assert.equal(isOver, ms === 1);
    }
  }
});

test("a renewal that was stuck with an old token is resent at once with the new one", async () => {
  const played = new PlayedConnection();
  void keepLease(played.connection, 1n, () => undefined);
  await turn();
  const { call } = played;
  played.listener!.onEnd(TOKEN_REPLACED);
  await turn();
  assert.deepEqual([played.call === call, played.call.sent.length], [false, 1]);
});
