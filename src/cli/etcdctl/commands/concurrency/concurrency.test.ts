/** The wait queue of `etcdctl lock` and `elect`: only one contender holds a name at a time. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { PLAIN_CONNECTION } from "../../../../../test/support/etcdctl-connection.ts";
import { until } from "../../../../../test/support/until.ts";
import { NodeClock } from "../../../../base/io/node/clock.ts";
import { KVService, LeaseService } from "../../../../base/proto/generated/rpc.ts";
import { startEtcd } from "../../../../start/index.ts";
import { Connection } from "../../connection/connection.ts";
import { Contender } from "./concurrency.ts";

async function world(t: TestContext) {
  const etcd = await startEtcd();
  const connection = await Connection.open({ ...PLAIN_CONNECTION, endpoints: [etcd.clientUrl] }, new NodeClock());
  t.after(() => {
    connection.close();
    return etcd.close();
  });
  const contender = async (name: string): Promise<Contender> => {
    const { id } = await connection.call(LeaseService.leaseGrant, { ttl: 600 }, undefined);
    const { promise: never } = Promise.withResolvers<void>();
    return new Contender(connection, name, { lease: id, ttlMs: 600_000, expired: never }, never);
  };
  return { connection, contender };
}

test("only the first contender for a name acquires it at once, and joining again keeps the queue order", async (t) => {
  const { contender } = await world(t);
  const [other, first, second] = [await contender("doors"), await contender("door"), await contender("door")];
  const turns: boolean[] = [];
  for (const each of [other, first, second, first, second]) turns.push(await each.join(""));
  assert.deepEqual(turns, [true, true, false, true, false]);
});

test("a waiter keeps waiting when its predecessor leaves, and does not miss a deletion that precedes its watch", async (t) => {
  const { connection, contender } = await world(t);
  const line = [await contender("door"), await contender("door"), await contender("door")];
  for (const each of line) await each.join("");
  const last = line.pop()!;
  const call = connection.call.bind(connection);
  // Each predecessor leaves right after the waiter has read its key, before the waiter's watch starts.
  connection.call = async (method, ...rest) => {
    const reply = await call(method, ...rest);
    if (method.path === KVService.range.path) await line.pop()?.leave();
    return reply;
  };
  let beforeIt: number | undefined;
  void last.waitForTurn().then(() => (beforeIt = line.length));
  await until(() => beforeIt !== undefined);
  assert.equal(beforeIt, 0);
});
