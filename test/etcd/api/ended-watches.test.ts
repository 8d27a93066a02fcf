/**
 * The server sends no unsolicited response for a watch that has ended: npm's `etcd3` throws on a response for an
 * unknown ID.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { WatchRequest, WatchResponse, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../src/client/index.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { GrpcWire } from "../../real/parity/grpc-wire.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

const [COMPACTED, CANCELED, DENIED, REFUSED] = [1, 2, 3, -1];

for (const target of ["member", "proxy"])
  test(`a ${target} ends each watch once, however often permissions change afterwards`, async () => {
    await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
    await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "secret" } });
    const proxy = target === "proxy" ? await startLocalProxy([etcd.clientUrl]) : undefined;
    const wire = new GrpcWire(`127.0.0.1:${(proxy ?? etcd).port}`);
    for (const user of ["root", "app"]) {
      await client.auth.addUser(user, "secret");
      await client.auth.grantRole(user, "root");
    }
    await client.auth.enable();
    const login = { method: "POST", body: '{"name":"app","password":"secret"}' };
    const { token } = (await (await fetch(`${etcd.clientUrl}/v3/auth/authenticate`, login)).json()) as {
      token: string;
    };
    const stream = wire.open(WatchService.watch.path, { token });
    const create = (watchId: number, startRevision = 0): void =>
      stream.send(WatchRequest.encode({ createRequest: { key: utf8("k"), watchId, startRevision } }));
    const cancel = (watchId: number): void => stream.send(WatchRequest.encode({ cancelRequest: { watchId } }));
    const responses = (): WatchResponse[] => stream.messages.map((message) => WatchResponse.decode(message));
    const ended = (): number[] => responses().flatMap(({ canceled, watchId }) => (canceled ? [watchId] : []));
    const untilEnded = (id: number): Promise<void> => until(() => ended().at(-1) === id);
    try {
      for (const value of "123") await client.put("k", value);
      await client.compact(4);
      create(COMPACTED, 2);
      create(DENIED);
      await untilEnded(COMPACTED);
      create(CANCELED);
      cancel(CANCELED);
      await untilEnded(CANCELED);
      await client.auth.revokeRole("app", "root");
      await untilEnded(DENIED);
      await client.auth.addRole("another");
      await client.auth.deleteRole("another");
      await client.put("k", "4");
      create(9);
      await untilEnded(REFUSED);
      assert.deepEqual(ended(), [COMPACTED, CANCELED, DENIED, REFUSED]);
      assert.ok(responses().every(({ created, canceled }) => created || canceled));
      // A client that cancels a compacted watch may wait for the response, which etcd sends.
      cancel(COMPACTED);
      await untilEnded(COMPACTED);
    } finally {
      wire.close();
      await proxy?.close();
    }
  });
