/** Tests that the client never considers a lease alive for longer than the server does. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { HandClock } from "../../../test/support/fake-call.ts";
import { LocalCluster } from "../../../test/support/local-cluster.ts";
import { until } from "../../../test/support/until.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from "../../base/proto/generated/rpc.ts";
import { NONE } from "../../etcd/raft/types.ts";
import { type Etcd, startEtcd } from "../../start/index.ts";
import type { CallListener } from "../../wire/client/grpc-client-call.ts";
import type { Caller } from "../connection/caller.ts";
import { EtcdClient } from "../etcd-client.ts";
import { Lease } from "./lease.ts";
import { LeaseKeeper } from "./lease-keeper.ts";

/** A clock that runs normally and can be made to jump, as if the process had been paused. */
class JumpingClock extends NodeClock {
  aheadMs = 0;

  override now(): number {
    return super.now() + this.aheadMs;
  }
}

let etcd: Etcd;

before(async () => {
  etcd = await startEtcd();
});
after(async () => {
  await etcd.close();
});

test("a renewal whose response arrives after the TTL leaves the lease uncertain", async (t) => {
  const clock = new JumpingClock();
  // A check of the lease between the two renewals would release the lock.
  t.mock.method(clock, "setRepeating", () => ({ cancel: () => undefined }));
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, clock });
  const lock = await client.lock("door", { ttlSeconds: 4 });
  const renewing = lock.lease.keepAliveOnce();
  clock.aheadMs = 5000;
  await renewing;
  assert.equal(lock.isHeld, false);
  // This renewal is sent after the clock jump, so its response arrives within the TTL.
  await lock.lease.keepAliveOnce();
  assert.equal(lock.isHeld, true);
  await lock.release();
});

test("a timeout may be fractional or very large, also for operations of several calls", async () => {
  for (const timeoutMs of [100_000 / 3, 1e12, Number.POSITIVE_INFINITY]) {
    await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs });
    const lock = await client.lock("window", { timeoutMs });
    assert.ok((await lock.lease.keepAliveOnce()) > 0);
    for await (const { key } of client.entries({ prefix: "window" })) assert.match(key, /^window/);
    await lock.release();
  }
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await assert.rejects(client.lock("window", { timeoutMs: -1 }), { kind: "CallTimeout" });
});

test("keeping one more lease alive does not scan the other leases", async (t) => {
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const { mock } = t.mock.method(Lease.prototype, "checkTime");
  for (let id = 1n; id <= 100n; id++) client.leases.keepAlive(id, 60);
  assert.ok(mock.callCount() <= 100, `${mock.callCount()} looks`);
});

test("a lease that was granted elsewhere is renewed at once", async () => {
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const { id } = await client.lease(60);
  await using other = new EtcdClient({ endpoints: etcd.clientUrl });
  const lease = other.leases.keepAlive(id, 60);
  assert.equal(lease.isCertain, false);
  let isRenewed = false;
  lease.on("renewed", () => {
    isRenewed = true;
  });
  for (let i = 0; !isRenewed && i < 300; i++) await delay(10);
  assert.deepEqual([isRenewed, lease.isCertain], [true, true]);
});

test("without a connection, every lease emits uncertain when its TTL passes", async () => {
  const clock = new JumpingClock();
  const proxy = await CutProxy.start(etcd.port);
  await using client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, clock });
  const told: string[] = [];
  for (const name of ["a", "b"]) (await client.lease(60)).on("uncertain", () => told.push(name));
  await proxy.close();
  clock.aheadMs = 60_000;
  await until(() => told.length >= 2);
  assert.deepEqual(told, ["a", "b"]);
});

test("two users that keep the same lease alive are both notified when it ends", async () => {
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const granted = await client.lease(2);
  const found = client.leases.keepAlive(granted.id, 2);
  await client.leases.revoke(granted.id);
  await until(() => granted.isEnded && found.isEnded);
  // The ID is free again, and a new lease with that ID is a different object.
  assert.equal((await client.lease(2, { id: granted.id })).isEnded, false);
});

test("renewals move from a member without a leader to one that responds", async () => {
  const cluster = await LocalCluster.start(3, {});
  const { clientUrl } = cluster.members[0]!;
  await using client = new EtcdClient({ endpoints: [clientUrl, etcd.clientUrl] });
  await using direct = new EtcdClient({ endpoints: etcd.clientUrl });
  try {
    await Promise.all([cluster.stopMember(1), cluster.stopMember(2)]);
    await until(() => cluster.members[0]!.server!.running.member.leader === NONE, "it has no leader");
    const granted = await direct.lease(60);
    const lease = client.leases.keepAlive(granted.id, 3);
    let isRenewed = false;
    lease.on("renewed", () => {
      isRenewed = true;
    });
    for (let i = 0; !isRenewed && i < 50; i++) await delay(100);
    assert.ok(isRenewed);
  } finally {
    await cluster.close();
  }
});

test("a closed client keeps no lease alive", async () => {
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.close();
  assert.equal(client.leases.keepAlive(1n, 10).error?.kind, "ClientClosed");
});

test("a lease ends at once when its client revokes it by ID, or when keepAliveOnce() does not find it", async () => {
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await using other = new EtcdClient({ endpoints: etcd.clientUrl });
  const lock = await client.lock("door");
  await client.leases.revoke(lock.lease.id);
  const lease = await client.lease(60);
  await other.leases.revoke(lease.id);
  await assert.rejects(lease.keepAliveOnce(), { kind: "LeaseNotFound" });
  assert.deepEqual([lock.isHeld, lock.signal.aborted], [false, true]);
  assert.deepEqual([lease.isCertain, lease.signal.aborted], [false, true]);
});

test("renewals move away from an unresponsive endpoint long before a ping would detect it", async () => {
  const proxy = await CutProxy.start(etcd.port);
  const silent = `127.0.0.1:${proxy.port}`;
  const clock = new JumpingClock();
  await using client = new EtcdClient({ endpoints: silent, clock, keepaliveIntervalMs: 1e6 });
  const lease = await client.lease(60);
  const renewal = (): Promise<unknown> => {
    clock.aheadMs += 20_000;
    return once(lease, "renewed", { signal: AbortSignal.timeout(20_000) });
  };
  try {
    await renewal();
    client.setEndpoints([silent, etcd.clientUrl]);
    proxy.freeze();
    const moved = renewal();
    while (lease.oldestSentMs === undefined) await delay(10);
    clock.aheadMs += 10_000;
    await moved;
    await renewal();
  } finally {
    lease.release();
    await proxy.close();
  }
});

test("a lease that the user may not renew does not block the renewal of other leases", async () => {
  await using guarded = await startEtcd();
  const endpoints = guarded.clientUrl;
  await using root = new EtcdClient({ endpoints, auth: { username: "root", password: "secret" } });
  for (const name of ["root", "user"]) await root.auth.addUser(name, "secret");
  await root.auth.grantRole("root", "root");
  await root.auth.enable();
  const clock = new JumpingClock();
  await using client = new EtcdClient({ endpoints, clock, auth: { username: "user", password: "secret" } });
  const refused = await client.lease(600);
  const other = await client.lease(600);
  await root.put("not the user's", "", { lease: refused.id });
  for (let round = 0; round < 2; round++) {
    clock.aheadMs += 600_000;
    await once(other, "renewed", { signal: AbortSignal.timeout(20_000) });
  }
  assert.deepEqual([refused.isCertain, other.isCertain], [false, true]);
});

/** A fake member. It grants lease 1 for 30 seconds, and takes one second to do so. */
function playedMember() {
  const clock = new HandClock();
  let listener: CallListener | undefined;
  const unanswered: Uint8Array[] = [];
  const open = (_path: string, given: CallListener): unknown => {
    listener = given;
    return { send: (request: Uint8Array) => unanswered.push(request), cancel: () => undefined };
  };
  const pool = {
    whenReady: (onChannel: (channel: unknown) => void) => onChannel({ open }),
    readyAfter: () => undefined,
  };
  const unary = async (): Promise<unknown> => {
    clock.advance(1000);
    return { id: 1n, ttl: 30, error: "" };
  };
  const setPause = clock.setTimer.bind(clock);
  const keeper = new LeaseKeeper({ clock, pool, unary, setPause, register: () => undefined } as unknown as Caller);
  return {
    clock,
    keeper,
    unanswered,
    grant: () => keeper.grant(30, 1n, {}),
    async goTo(ms: number): Promise<void> {
      clock.advance(ms - clock.now());
      await new Promise(setImmediate);
    },
    answer: (ttl: number, id = 1n) => listener!.onMessage(LeaseKeepAliveResponse.encode({ id, ttl })),
    breakOff: () => listener!.onEnd({ code: GrpcCode.Unavailable, message: "", trailers: [], unprocessed: false }),
  };
}

test("a lease's TTL counts from the matching request, not from the response or another request", async () => {
  const { grant, goTo, answer, breakOff } = playedMember();
  const lease = await grant();
  let warnings = 0;
  lease.on("uncertain", () => warnings++);
  const certainUntil = async (ms: number): Promise<void> => {
    await goTo(ms - 1);
    assert.equal(lease.isCertain, true, `before ${ms}`);
    await goTo(ms);
    assert.equal(lease.isCertain, false, `at ${ms}`);
  };
  await goTo(10_000);
  await certainUntil(30_000);
  answer(30);
  await certainUntil(40_000);
  breakOff();
  await goTo(50_000);
  answer(30);
  await certainUntil(80_000);
  answer(0);
  assert.deepEqual([warnings, lease.error?.kind], [3, "LeaseLost"]);
});

test("granting a lease with an earlier lease's ID ends the earlier one, which then cannot affect the new one's renewals", async () => {
  const { grant, goTo, answer } = playedMember();
  const earlier = await grant();
  const lease = await grant();
  assert.deepEqual([earlier.isEnded, lease.isEnded], [true, false]);
  earlier.release();
  await goTo(40_000);
  answer(30);
  assert.equal(lease.isCertain, true);
});

test("a member that renews leases one at a time catches up after a stall", async () => {
  const { keeper, unanswered, goTo, answer } = playedMember();
  // The leases need 3 renewals a second, and the member handles 10.
  const leases = Array.from({ length: 30 }, (_, i) => keeper.keep(BigInt(i + 1), 30, 0));
  for (let ms = 0; ms <= 120_000; ms += 100) {
    await goTo(ms);
    const request = ms < 25_000 ? undefined : unanswered.shift();
    if (request !== undefined) answer(30, LeaseKeepAliveRequest.decode(request).id);
  }
  assert.equal(leases.filter(({ isCertain }) => isCertain).length, leases.length);
  assert.ok(unanswered.length <= leases.length, `${unanswered.length} requests wait`);
});

test("renewals continue while their responses queue behind a large one, and each counts from its own request", async () => {
  const { grant, goTo, answer, unanswered } = playedMember();
  const lease = await grant();
  const askedAtSeconds: number[] = [];
  for (let second = 2; second <= 140; second++) {
    await goTo(1000 * second);
    if (unanswered.length > askedAtSeconds.length) askedAtSeconds.push(second);
  }
  assert.deepEqual(askedAtSeconds, [10, 25, 40, 55, 70, 85, 100, 115]);
  for (let i = 0; i < 7; i++) answer(30);
  assert.equal(lease.isCertain, false);
  answer(30);
  assert.equal(lease.isCertain, true);
  await goTo(145_000);
  assert.equal(lease.isCertain, false);
});

test("a system suspend counts against a lease, and setting the wall clock back does not extend it", async () => {
  const { clock, grant, goTo, answer, unanswered } = playedMember();
  let wallAheadMs = 1e12;
  clock.wallNow = () => clock.now() + wallAheadMs;
  const lease = await grant();
  wallAheadMs += 20_000;
  assert.equal(lease.isCertain, true);
  wallAheadMs += 20_000;
  assert.equal(lease.isCertain, false);
  // The lease is renewed at the next tick, without waiting for a third of its TTL of running time.
  await goTo(1500);
  assert.equal(unanswered.length, 1);
  answer(30);
  wallAheadMs -= 3_600_000;
  await goTo(31_499);
  assert.equal(lease.isCertain, true);
  await goTo(31_500);
  assert.equal(lease.isCertain, false);
  answer(30);
  assert.equal(lease.isCertain, true);
  wallAheadMs += 30_000;
  assert.equal(lease.isCertain, false);
});

test("a lease becomes uncertain as soon as its TTL passes, not at the next tick", async () => {
  const { keeper, goTo } = playedMember();
  const lease = keeper.keep(1n, 30, 100);
  let warnings = 0;
  lease.on("uncertain", () => warnings++);
  for (let ms = 500; ms <= 30_000; ms += 500) await goTo(ms);
  assert.equal(warnings, 0);
  await goTo(30_101);
  assert.equal(warnings, 1);
});

test("a late response to an earlier renewal does not shorten a lease", async () => {
  const { grant, goTo } = playedMember();
  const lease = await grant();
  lease.onRenewed(30, 20_000);
  lease.onRenewed(30, 10_000);
  await goTo(49_999);
  assert.equal(lease.isCertain, true);
});

test("a response to a released lease's renewal is not applied to a new lease with the same ID", async () => {
  const { keeper, grant, goTo, answer, breakOff } = playedMember();
  // This lease keeps the stream open.
  keeper.keep(2n, 3000, 0);
  const released = await grant();
  await goTo(10_000);
  released.release();
  await goTo(35_000);
  const attached = keeper.keep(1n, 30);
  answer(30);
  await goTo(40_000);
  assert.equal(attached.isCertain, false);
  answer(30);
  assert.equal(attached.isCertain, true);

  await goTo(45_000);
  const granted = await grant();
  answer(0);
  assert.equal(granted.isEnded, false);

  // A new stream has no outstanding responses.
  await goTo(55_000);
  granted.release();
  breakOff();
  const last = keeper.keep(1n, 30);
  await goTo(55_000);
  answer(30);
  assert.equal(last.isCertain, true);
});

test("every outstanding response for a released lease is ignored, even if it was released twice", async () => {
  const { keeper, grant, goTo, answer, unanswered } = playedMember();
  keeper.keep(2n, 3000, 0);
  const released = await grant();
  await goTo(10_000);
  await goTo(26_000);
  released.release();
  keeper.keep(1n, 30).release();
  const attached = keeper.keep(1n, 30);
  const owed = unanswered.filter((request) => LeaseKeepAliveRequest.decode(request).id === 1n).length - 1;
  assert.equal(owed, 3);
  for (let i = 0; i < owed; i++) answer(30);
  assert.equal(attached.isCertain, false);
  answer(30);
  assert.equal(attached.isCertain, true);
});
