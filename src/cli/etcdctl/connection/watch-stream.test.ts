/** Tests that etcdctl's watches deliver each event exactly once when their stream breaks. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay, setImmediate as turn } from "node:timers/promises";
import { resultsDuring } from "../../../../test/support/built-in-calls.ts";
import { CutProxy } from "../../../../test/support/cut-proxy.ts";
import { PLAIN_CONNECTION, PlayedConnection } from "../../../../test/support/etcdctl-connection.ts";
import { freePort } from "../../../../test/support/free-port.ts";
import { until } from "../../../../test/support/until.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { WatchRequest, WatchResponse } from "../../../base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../client/etcd-client.ts";
import { startEtcd } from "../../../start/index.ts";
import type { WatchResult } from "../../print/results.ts";
import { ClientError } from "./client-error.ts";
import { Connection } from "./connection.ts";
import { WatchStream } from "./watch-stream.ts";

function watchInto(stream: WatchStream, key: string, told: string[], startRevision = 0): void {
  stream.watch(
    { key: utf8(key), startRevision },
    {
      onResult: ({ events }) => told.push(...events.map(({ kv }) => utf8Text(kv!.value))),
      onEnd: (reason) => told.push(`ended: ${reason}`),
    },
  );
}

test("a watch that starts while the stream is down does not duplicate the events of other watches", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const connection = await Connection.open(
    { ...PLAIN_CONNECTION, endpoints: [`127.0.0.1:${proxy.port}`] },
    new NodeClock(),
  );
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const stream = new WatchStream(connection);
  const told: string[] = [];
  try {
    watchInto(stream, "a", told);
    await delay(100);
    proxy.cut();
    await delay(20);
    watchInto(stream, "b", told);
    await delay(300);
    await client.put("a", "1");
    await client.put("b", "2");
    await until(() => told.includes("2"));
    await delay(50);
    assert.deepEqual(told, ["1", "2"]);
  } finally {
    stream.close();
    connection.close();
    await proxy.close();
    await etcd.close();
  }
});

test("without a leader, watches end if endsWithoutLeader is set, and otherwise restart", async () => {
  const etcd = await startEtcd();
  const connection = await Connection.open(
    { ...PLAIN_CONNECTION, endpoints: [`127.0.0.1:${etcd.port}`] },
    new NodeClock(),
  );
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("a", "1");
  const connect = connection.connect.bind(connection);
  const told: string[] = [];
  try {
    for (const endsWithoutLeader of [true, false]) {
      connection.connect = async (...args) => {
        connection.connect = connect;
        const open = await connect(...args);
        const status = {
          code: GrpcCode.Unavailable,
          message: "etcdserver: no leader",
          trailers: [],
          unprocessed: false,
        };
        return (listener) => {
          queueMicrotask(() => listener.onEnd(status));
          return open(listener);
        };
      };
      const stream = new WatchStream(connection, { endsWithoutLeader });
      watchInto(stream, "a", told, 1);
      await until(() => told.length === (endsWithoutLeader ? 1 : 2));
      stream.close();
    }
    assert.deepEqual(told, ["ended: etcdserver: no leader", "1"]);
  } finally {
    connection.close();
    await etcd.close();
  }
});

test("a progress notification does not advance a watch that the server has not created yet", async () => {
  const etcd = await startEtcd();
  const connection = await Connection.open(
    { ...PLAIN_CONNECTION, endpoints: [`127.0.0.1:${etcd.port}`] },
    new NodeClock(),
  );
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const stream = new WatchStream(connection);
  const told: string[] = [];
  const watch = (key: string, startRevision: number): void => {
    const onResult = ({ events }: WatchResult): void => void told.push(`${key}: ${events.length}`);
    stream.watch({ key: utf8(key), startRevision }, { onResult, onEnd: () => undefined });
  };
  try {
    await client.put("a", "1");
    await client.put("b", "1");
    watch("a", 1);
    await until(() => told.length === 1);
    stream.requestProgress();
    watch("b", 1);
    await until(() => told.includes("b: 1"));
    assert.deepEqual(
      told.filter((each) => each.startsWith("b")),
      ["b: 1"],
    );
  } finally {
    stream.close();
    connection.close();
    await etcd.close();
  }
});

test("a watch continues with a new token when a restarted server has forgotten the old one", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-etcdctl-watch-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port, clientUrl } = etcd;
  const auth = { username: "root", password: "secret" };
  const client = new EtcdClient({ endpoints: clientUrl, auth });
  await client.auth.addUser(auth.username, auth.password);
  await client.auth.addRole("root");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  const connection = await Connection.open(
    { ...PLAIN_CONNECTION, ...auth, endpoints: [`127.0.0.1:${port}`] },
    new NodeClock(),
  );
  const stream = new WatchStream(connection);
  const told: string[] = [];
  try {
    watchInto(stream, "k", told, 2);
    await client.put("k", "before");
    await until(() => told.length === 1);
    await etcd.close();
    etcd = await startEtcd({ dataDir, port });
    await client.put("k", "after");
    await until(() => told.length === 2);
    assert.deepEqual(told, ["before", "after"]);
  } finally {
    stream.close();
    connection.close();
    await client.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
});

test("when authentication is enabled, a watch continues if there is a password, and otherwise ends", async (t) => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  const auth = { username: "root", password: "secret" };
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  await client.auth.addUser(auth.username, auth.password);
  await client.auth.grantRole("root", "root");
  await client.put("k", "before");
  const told: string[][] = [[], []];
  for (const [i, login] of [auth, {}].entries()) {
    const endpoints = [`127.0.0.1:${etcd.port}`];
    const connection = await Connection.open({ ...PLAIN_CONNECTION, ...login, endpoints }, new NodeClock());
    t.after(() => connection.close());
    watchInto(new WatchStream(connection), "k", told[i]!, 1);
  }
  await until(() => told.flat().length === 2);
  await client.auth.enable();
  await client.put("k", "after");
  await until(() => told.flat().length === 4);
  assert.deepEqual(told, [
    ["before", "after"],
    ["before", "ended: rpc error: code = InvalidArgument desc = etcdserver: user name is empty"],
  ]);
});

test("a watch that starts while another call logs in again is not rejected for a missing token", async (t) => {
  await using etcd = await startEtcd();
  const auth = { username: "root", password: "secret" };
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  await client.put("k", "value");
  await client.auth.addUser(auth.username, auth.password);
  await client.auth.addRole("root");
  await client.auth.grantRole("root", "root");
  await client.auth.enable();
  const endpoints = [`127.0.0.1:${etcd.port}`];
  const connection = await Connection.open({ ...PLAIN_CONNECTION, ...auth, endpoints }, new NodeClock());
  t.after(() => connection.close());
  // The lease of `lock` logs in like this after a server restart, while its watch reconnects.
  const renewed = connection.renewToken(new ClientError("", GrpcCode.Unauthenticated, "InvalidAuthToken"), undefined);
  const stream = new WatchStream(connection);
  const told: string[] = [];
  watchInto(stream, "k", told, 1);
  await Promise.all([renewed, until(() => told.length > 0)]);
  stream.close();
  assert.deepEqual(told, ["value"]);
});

/** A stream to a fake server, with one watch that has no start revision. */
async function playedWatch() {
  const played = new PlayedConnection();
  const stream = new WatchStream(played.connection);
  const end = stream.watch({ key: utf8("k") }, { onResult: () => undefined, onEnd: assert.fail });
  await turn();
  const tell = (response: Parameters<typeof WatchResponse.encode>[0]): void =>
    played.listener!.onMessage(WatchResponse.encode({ watchId: 3, ...response }));
  return { played, stream, end, tell, lastRequest: () => WatchRequest.decode(played.call.sent.at(-1)!) };
}

test("a watch resumes after its creation or its last event, even if the store was further ahead", async () => {
  const { played, tell, lastRequest } = await playedWatch();
  tell({ header: { revision: 5 }, created: true });
  await played.breakOff();
  assert.equal(lastRequest().createRequest?.startRevision, 6);
  tell({ header: { revision: 9000 }, created: true });
  tell({ header: { revision: 9000 }, events: [{ kv: { modRevision: 7 } }] });
  await played.breakOff();
  assert.equal(lastRequest().createRequest?.startRevision, 8);
});

test("a new stream requires a leader, and is paused if the previous one was", async () => {
  const { played, stream } = await playedWatch();
  stream.pause();
  await played.breakOff();
  assert.deepEqual([played.metadata, played.call.receiving], [{ hasleader: "true" }, false]);
});

test("stopping a watch cancels it on the server", async () => {
  const { end, tell, lastRequest } = await playedWatch();
  tell({ created: true });
  end();
  assert.equal(lastRequest().cancelRequest?.watchId, 3);
});

test("a watch that is rejected because users have changed restarts with a new token", async () => {
  const { played, tell, lastRequest } = await playedWatch();
  tell({ created: true, canceled: true, cancelReason: ETCD_ERRORS.AuthOldRevision.message });
  await played.breakOff(GrpcCode.Canceled);
  assert.deepEqual([played.renewedAfter, lastRequest().createRequest?.key], [["AuthOldRevision"], utf8("k")]);
});

test("a response finds its watch without a scan, and only by the IDs of the current stream", async () => {
  const { played, stream, tell } = await playedWatch();
  const told: string[] = [];
  watchInto(stream, "other", told);
  for (const watchId of [3, 4]) tell({ watchId, created: true });
  const walks = resultsDuring(Set.prototype, Symbol.iterator, () =>
    tell({ watchId: 4, events: [{ kv: { value: utf8("first") } }] }),
  );
  assert.equal(walks.length, 0);
  await played.breakOff();
  for (const watchId of [0, 1]) tell({ watchId, created: true });
  tell({ watchId: 4, events: [{ kv: { value: utf8("of nobody") } }] });
  tell({ watchId: 1, events: [{ kv: { value: utf8("second") } }] });
  assert.deepEqual(told, ["first", "second"]);
});
