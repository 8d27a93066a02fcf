/** Tests lock and election requests that got no response, and take effect long after their caller has moved on. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { servedClient } from "../../../test/support/served-client.ts";
import { until } from "../../../test/support/until.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { Queue } from "../concurrency/queue.ts";
import { EtcdError, timeoutError } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";
import { Transaction } from "../kv/transaction.ts";

const { commit } = Transaction.prototype;
const LOST = new EtcdError("ConnectionLost", GrpcCode.Unavailable, "cut");

const { etcd, client } = await servedClient();

/** Makes the next transaction fail without reaching the server. Calling the returned function delivers it. */
function heldBack(t: TestContext, error: EtcdError): () => Promise<unknown> {
  let arrive: (() => Promise<unknown>) | undefined;
  const { mock } = t.mock.method(Transaction.prototype, "commit");
  mock.mockImplementationOnce(function (this: Transaction) {
    arrive = () => commit.call(this);
    mock.restore();
    return Promise.reject(error);
  });
  return () => arrive!();
}

test("a late cleanup of an uncertain join does not take the lock from a later holder", async (t) => {
  await using lease = await client.lease(60);
  const { mock } = t.mock.method(Transaction.prototype, "commit");
  let arrive: (() => Promise<unknown>) | undefined;
  mock.mockImplementationOnce(async function (this: Transaction) {
    await commit.call(this);
    mock.restore();
    arrive = heldBack(t, LOST);
    throw timeoutError();
  });
  await assert.rejects(client.lock("door", { lease }), { kind: "CallTimeout" });
  await client.lock("door", { lease });
  await arrive!();
  await assert.rejects(client.lock("door", { wait: false }), { kind: "Locked" });
});

test("a failed release that arrives late does not take the lock from a later holder", async (t) => {
  await using lease = await client.lease(60);
  const first = await client.lock("gate", { lease });
  const arrive = heldBack(t, timeoutError());
  const releasing = assert.rejects(first.release(), { kind: "CallTimeout" });
  await Promise.all([releasing, client.lock("gate", { lease })]);
  await arrive();
  await assert.rejects(client.lock("gate", { wait: false }), { kind: "Locked" });
});

test("a failed release of a lock on the caller's lease is retried in the background", async (t) => {
  await using lease = await client.lease(60);
  const lock = await client.lock("hatch", { lease });
  heldBack(t, timeoutError());
  await assert.rejects(lock.release(), { kind: "CallTimeout" });
  await until(async () => (await client.count({ prefix: "hatch/" })) === 0);
  assert.equal(lease.isEnded, false);
});

test("a proclamation that arrives late does not replace a later one, and those of one leader keep their order", async (t) => {
  const election = client.election("chair");
  await using leadership = await election.campaign("one");
  const arrive = heldBack(t, LOST);
  await Promise.all([leadership.proclaim("two"), leadership.proclaim("three")]);
  await arrive();
  assert.equal((await election.leader())?.value, "three");
});

test("a proclamation does not overtake an earlier one when one between them is aborted", async (t) => {
  await using leadership = await client.election("bench").campaign("one");
  const { promise: way, resolve: arrive } = Promise.withResolvers<void>();
  const { mock } = t.mock.method(Transaction.prototype, "commit");
  mock.mockImplementationOnce(function (this: Transaction) {
    return way.then(() => commit.call(this));
  });
  const slow = leadership.proclaim("two");
  await until(() => mock.callCount() === 1);
  await assert.rejects(leadership.proclaim("given up", { signal: AbortSignal.abort() }), { kind: "Aborted" });
  const bytes = Buffer.from("three");
  const last = leadership.proclaim(bytes);
  // The caller may reuse the bytes at once.
  bytes.fill(0);
  await client.get("bench");
  arrive();
  await Promise.all([slow, last]);
  assert.equal((await client.election("bench").leader())?.value, "three");
});

test("a leader can proclaim after another client has written to its key", async () => {
  const election = client.election("throne");
  await using leadership = await election.campaign("one");
  await client.put(leadership.keyBytes, "other", { ignoreLease: true });
  await leadership.proclaim("two");
  assert.equal((await election.leader())?.value, "two");
});

test("a queue key that a late join creates after the release is deleted at the next renewal, but a holder's key stays", async (t) => {
  await using lease = await client.lease(60);
  const arrive = heldBack(t, LOST);
  const lock = await client.lock("lid", { lease });
  await lease.keepAliveOnce();
  await lease.leaving;
  assert.equal(await client.count({ prefix: "lid/" }), 1);
  await lock.release();
  await arrive();
  await lease.keepAliveOnce();
  await lease.leaving;
  assert.equal(await client.count({ prefix: "lid/" }), 0);
});

test("the client checks for a late queue key only after a request without a response, and only for a limited time", async (t) => {
  const clock = new NodeClock();
  const now = t.mock.method(clock, "now", () => 0);
  await using own = new EtcdClient({ endpoints: etcd.clientUrl, clock });
  await using lease = await own.lease(600);
  await (await own.lock("flap", { lease })).release();
  heldBack(t, LOST);
  await (await own.lock("shutter", { lease })).release();
  const { mock } = t.mock.method(Queue.prototype, "leave");
  for (const ms of [0, 70_000, 80_000]) {
    now.mock.mockImplementation(() => ms);
    await lease.keepAliveOnce();
  }
  assert.equal(mock.callCount(), 2);
});
