/** The holder of a lock or a leadership notices its loss after a restore that lowers the revision. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { PLAIN_CONNECTION } from "../../../../../test/support/etcdctl-connection.ts";
import { freePort } from "../../../../../test/support/free-port.ts";
import { until } from "../../../../../test/support/until.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { NodeClock } from "../../../../base/io/node/clock.ts";
import { KVService, LeaseService } from "../../../../base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../../client/etcd-client.ts";
import { startEtcd } from "../../../../start/index.ts";
import { Connection } from "../../connection/connection.ts";
import { Contender } from "./concurrency.ts";
import { Tenure } from "./tenure.ts";

const options = { timeout: 20_000 };

/**
 * Creates a lock holder at revision 12, then simulates a restore: its member is replaced by one that has only the
 * `restored` keys, from revision 2 on.
 */
async function afterRestore(t: TestContext, restored: (key: string) => readonly string[]) {
  let etcd = await startEtcd({ port: await freePort() });
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints: [etcd.clientUrl] }, new NodeClock());
  const { promise: done, resolve } = Promise.withResolvers<void>();
  t.after(() => {
    resolve();
    connection.close();
    return etcd.close();
  });
  const { id } = await connection.call(LeaseService.leaseGrant, { ttl: 600 }, undefined);
  const session = { lease: id, ttlMs: 600_000, expired: Promise.withResolvers<void>().promise };
  const contender = new Contender(connection, "door", session, done);
  await contender.join("");
  for (let count = 0; count < 10; count++) await connection.call(KVService.put, { key: utf8("other") }, undefined);

  let reads = 0;
  let filled: Promise<void> | undefined;
  const call = connection.call.bind(connection);
  connection.call = async (method, ...rest) => {
    await filled;
    const reply = await call(method, ...rest);
    if (method.path === KVService.range.path) reads++;
    return reply;
  };
  const tenure = new Tenure(connection, contender, session);
  void tenure.holdUntil(done);
  await until(() => reads === 1);

  const filling = Promise.withResolvers<void>();
  filled = filling.promise;
  await etcd.close();
  etcd = await startEtcd({ port: etcd.port });
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  t.after(() => client.close());
  for (const key of restored(contender.key)) await client.put(key, "");
  filling.resolve();
  await until(() => reads === 2);
  return { tenure, client, key: contender.key };
}

test("a lock is lost when the restored data lacks its key", options, async (t) => {
  const { tenure } = await afterRestore(t, () => []);
  assert.equal(await tenure.lost, "deleted");
});

test("a lock is lost when its restored key has another create revision", options, async (t) => {
  const { tenure } = await afterRestore(t, (key) => ["other", key]);
  assert.equal(await tenure.lost, "deleted");
});

test(
  "a lock whose key was restored is held until the key is deleted, even at a lower revision than before",
  options,
  async (t) => {
    const { tenure, client, key } = await afterRestore(t, (own) => [own]);
    assert.equal(await Promise.race([tenure.lost, client.get(key).then(() => "held")]), "held");
    await client.delete(key);
    assert.equal(await tenure.lost, "deleted");
  },
);
