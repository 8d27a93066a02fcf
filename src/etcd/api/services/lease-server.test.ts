import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeCall, HandClock } from "../../../../test/support/fake-call.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { MapTokenKeeper } from "../../../../test/support/token-keeper.ts";
import { EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { AuthUserAddRequest, LeaseLeasesResponse, LeaseRevokeRequest } from "../../../base/proto/generated/rpc.ts";
import { Features } from "../../member/features.ts";
import type { Member } from "../../member/member.ts";
import type { MemberHost } from "../../member/member-host.ts";
import { NO_PEER_REQUESTS } from "../../member/peer-transport.ts";
import { newEntry } from "../../raft/types.ts";
import { encodeRaftRequest, RequestField } from "../../state/apply/raft-request.ts";
import { AuthStore } from "../../state/auth/auth-store.ts";
import { LeaseClock } from "../../state/lease/lease-clock.ts";
import { decodeLeaseKeys } from "../../state/lease/lease-time.ts";
import { Lessor } from "../../state/lease/lessor.ts";
import { liveInRange } from "../../state/mvcc/live-entries.ts";
import { StagedWrite } from "../../state/mvcc/staged-write.ts";
import { Store } from "../../state/mvcc/store.ts";
import { CommittedRevocations, MemberLeaseServer } from "./lease-server.ts";

const memory = { readBytesMax: Number.POSITIVE_INFINITY };

test("listing very many leases takes several event-loop iterations", async () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
  const ids = Array.from({ length: 12_000 }, (_, i) => BigInt(i + 1));
  for (const id of ids) lessor.grant(id, 60, 0);
  let turns = 1;
  const clock = {
    nextTurn(callback: () => void) {
      turns++;
      setImmediate(callback);
    },
  };
  const member = {
    clock,
    leaseClock: new LeaseClock(),
    config: { keysPerStep: 500 },
    state: { lessor, auth: { enabled: false, access: { enabled: false } } },
  };
  const server = new MemberLeaseServer(member as unknown as Member, NO_PEER_REQUESTS);
  const { leases } = LeaseLeasesResponse.decode(await server.leaseLeases(undefined));
  assert.deepEqual(
    leases.map(({ id }) => id),
    ids,
  );
  assert.ok(turns > 3);
});

for (const kind of ["leases", "keys"] as const) {
  test(`of many long lists of ${kind}, two are built at a time, and none for cancelled calls`, async (t) => {
    const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
    lessor.promote(0, 0, 100);
    for (let i = 1; i <= 1000; i++) {
      lessor.grant(BigInt(i), 60, 0);
      lessor.attach(1n, `k${i}`);
    }
    const clock = new HandClock();
    const member = {
      features: new Features(SILENT_LOGGER),
      clock,
      leaseClock: new LeaseClock(),
      config: { electionTicks: 10, heartbeatIntervalMs: 100, keysPerStep: 500 },
      isLeader: true,
      appliedIndex: 0,
      node: { basicStatus: () => ({ hardState: { commit: 0 } }) },
      state: { lessor, memory, auth: { enabled: false, access: { enabled: false } } },
    };
    const server = new MemberLeaseServer(member as unknown as Member, NO_PEER_REQUESTS);
    const made = t.mock.method(lessor, kind === "leases" ? "list" : "visibleKeys").mock;
    const calls = Array.from({ length: 50 }, () => new FakeCall());
    const outcomes = Promise.allSettled(
      calls.map((call) =>
        kind === "leases"
          ? server.leaseLeases(undefined, call)
          : server.leaseTimeToLive({ id: 1n, keys: true }, undefined, call),
      ),
    );
    await nextTurn();
    clock.turn();
    await nextTurn();
    assert.equal(made.callCount(), 2);
    for (const call of calls.slice(10)) call.cancel();
    while (clock.turn()) await nextTurn();
    assert.equal((await outcomes).filter(({ status }) => status === "fulfilled").length, 10);
    assert.equal(made.callCount(), 10);
  });
}

test("a lease still lists its keys until a staged deletion of them is complete", async (t) => {
  const backend = new MemoryBackend();
  const lessor = new Lessor({ backend, minTtlSeconds: 1 });
  const store = new Store({ backend, leases: lessor, crc32c });
  lessor.promote(0, 0, 100);
  lessor.grant(7n, 60, 0);
  const keys = [...Array.from({ length: 1000 }, (_, i) => `k${1000 + i}`), "stays"];
  store.beginWrite();
  for (const key of keys) store.put(key, utf8(key), EMPTY_BYTES, 7n);
  store.endWrite();
  const member = {
    features: new Features(SILENT_LOGGER),
    clock: new NodeClock(),
    leaseClock: new LeaseClock(),
    config: { electionTicks: 10, heartbeatIntervalMs: 100 },
    isLeader: true,
    appliedIndex: 0,
    node: { basicStatus: () => ({ hardState: { commit: 0 } }) },
    state: { lessor, memory },
  };
  const server = new MemberLeaseServer(member as unknown as Member, NO_PEER_REQUESTS);
  const named = async (): Promise<string[]> => [
    ...decodeLeaseKeys((await server.timeToLive({ id: 7n, keys: true })).keys),
  ];
  const detached = t.mock.method(lessor, "detach").mock;
  const write = new StagedWrite(store);
  const deletion = write.delete(liveInRange(store.index, "k", "l", 100));
  while (!deletion.next().done) {
    assert.ok(detached.callCount() <= 100);
    detached.resetCalls();
    assert.deepEqual(await named(), keys);
  }
  write.finish();
  assert.equal(detached.callCount(), 0);
  assert.deepEqual(await named(), ["stays"]);
});

/** Builds a follower whose leader responds only when the test allows it. */
function follower() {
  const clock = new HandClock();
  const asked: bigint[] = [];
  const answering = Promise.withResolvers<void>();
  const leaseTimeToLive = async (_urls: unknown, id: bigint) => {
    asked.push(id);
    await answering.promise;
    return { id, ttl: 1, grantedTTL: 2, keys: EMPTY_BYTES };
  };
  const member = {
    clock,
    leaseClock: new LeaseClock(),
    config: { electionTicks: 10, heartbeatIntervalMs: 100 },
    leader: 2n,
    onLeaderChange: new Set(),
    state: { auth: {}, cluster: { member: (id: bigint) => ({ id, peerURLs: ["http://leader:2380"] }) } },
  };
  const server = new MemberLeaseServer(member as unknown as Member, { ...NO_PEER_REQUESTS, leaseTimeToLive });
  const call = new FakeCall();
  const ids = Array.from({ length: 1000 }, (_, i) => BigInt(i + 1));
  const answers = Promise.all(
    ids.map(async (id) => (await server.leaseTimeToLive({ id, keys: false }, undefined, call)).id),
  );
  const pass = async (ms: number): Promise<void> => {
    await nextTurn();
    for (let passed = 0; passed < ms; passed++) clock.advance(1);
    await nextTurn();
  };
  return { asked, answering, answers, call, ids, pass };
}

test("a follower forwards many TTL queries on a few connections, and on more if those do not keep up", async () => {
  const { asked, answering, answers, ids, pass } = follower();
  await pass(0);
  assert.equal(asked.length, 16);
  await pass(500);
  assert.ok(asked.length > 100, `${asked.length} requests`);
  answering.resolve();
  assert.deepEqual(await answers, ids);
});

test("a follower does not forward TTL queries whose callers disconnected while queued", async () => {
  const { asked, answering, answers, call, pass } = follower();
  await pass(0);
  call.cancelled = true;
  answering.resolve();
  await Promise.all([assert.rejects(answers, { kind: "Canceled" }), pass(50)]);
  assert.equal(asked.length, 16);
});

/** Builds a follower with authentication on. Lease 7 has a key that the user "guest" may not access. */
function guardedFollower(requests: Partial<typeof NO_PEER_REQUESTS>) {
  const auth = new AuthStore(new MemoryBackend(), new MapTokenKeeper());
  for (const name of ["root", "guest"])
    auth.addUser(AuthUserAddRequest.create({ name, options: { noPassword: true } }));
  auth.grantRole("root", "root");
  auth.enable();
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
  lessor.grant(7n, 60, 0);
  lessor.attach(7n, "secret");
  const member = {
    clock: new NodeClock(),
    leaseClock: new LeaseClock(),
    config: { electionTicks: 10, heartbeatIntervalMs: 100, keysPerStep: 500 },
    leader: 2n,
    onLeaderChange: new Set(),
    state: { auth, lessor, memory, cluster: { member: (id: bigint) => ({ id, peerURLs: ["http://leader:2380"] }) } },
  };
  const server = new MemberLeaseServer(member as unknown as Member, { ...NO_PEER_REQUESTS, ...requests });
  return { auth, lessor, server, user: (username: string) => ({ username, revision: auth.revision }) };
}

test("a follower checks renewal permissions itself, because the leader does not learn the caller", async () => {
  const { server, user } = guardedFollower({
    renewLease: async () => 60,
    renewLeases: async (_urls, ids) => ids.map(() => 60),
  });
  await assert.rejects(server.renew(7n, undefined), { kind: "UserEmpty" });
  await assert.rejects(server.renew(7n, user("guest")), { kind: "PermissionDenied" });
  assert.equal(await server.renew(7n, user("root")), 60);
});

test("a request for a lease's keys is not forwarded if the caller may not read them", async (t) => {
  const leaseTimeToLive = t.mock.fn(async () => ({ id: 7n, ttl: 1, grantedTTL: 2, keys: EMPTY_BYTES }));
  const { server, user } = guardedFollower({ leaseTimeToLive });
  await assert.rejects(server.leaseTimeToLive({ id: 7n, keys: true }, user("guest")), { kind: "PermissionDenied" });
  assert.equal(leaseTimeToLive.mock.callCount(), 0);
});

test("leases and their keys are not returned if users or roles changed while they were collected", async (t) => {
  const { auth, lessor, server, user } = guardedFollower({
    async leaseTimeToLive() {
      auth.addRole("one");
      return { id: 7n, ttl: 1, grantedTTL: 2, keys: EMPTY_BYTES };
    },
  });
  await assert.rejects(server.leaseTimeToLive({ id: 7n, keys: true }, user("root")), { kind: "AuthOldRevision" });
  const list = lessor.list.bind(lessor);
  t.mock.method(lessor, "list", (perSlice: number) => {
    auth.addRole("another");
    return list(perSlice);
  });
  await assert.rejects(server.leaseLeases(user("root")), { kind: "AuthOldRevision" });
});

test("a lease's keys are not returned if users or roles changed while the response was checked", async (t) => {
  const { auth, server, user } = guardedFollower({
    async leaseTimeToLive() {
      t.mock.method(auth.access, "refuseAdmin", () => void auth.addRole("one"));
      return { id: 7n, ttl: 1, grantedTTL: 2, keys: EMPTY_BYTES };
    },
  });
  await assert.rejects(server.leaseTimeToLive({ id: 7n, keys: true }, user("root")), { kind: "AuthOldRevision" });
});

test("CommittedRevocations reports a revocation from its commit until it is applied, regardless of later commits", () => {
  const ids = [1n, 2n, 3n];
  const log = ids.map((id) => ({
    ...newEntry(encodeRaftRequest(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id }), 0n)),
    index: Number(id),
  }));
  const hardState = { commit: 0 };
  const node = { basicStatus: () => ({ hardState }), entriesAfter: (index: number) => log.slice(index) };
  const member = { node, appliedIndex: 0 };
  const revocations = new CommittedRevocations(member as unknown as MemberHost);
  const revokedAt = (applied: number, commit: number): bigint[] => {
    member.appliedIndex = applied;
    hardState.commit = commit;
    return ids.filter((id) => revocations.has(id));
  };
  assert.deepEqual(revokedAt(0, 1), [1n]);
  assert.deepEqual(revokedAt(0, 2), [1n, 2n]);
  assert.deepEqual(revokedAt(1, 2), [2n]);
  assert.deepEqual(revokedAt(1, 3), [2n, 3n]);
});
