/**
 * Situations that random requests do not reach, compared with real etcd: expiring leases, contended locks and
 * elections, learners, a full quota, downgrades and large events. Needs the program etcd (see reference.ts).
 */
import assert from "node:assert/strict";
import test from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { utf8 } from "../../src/base/bytes.ts";
import { ElectionService as Election } from "../../src/base/proto/generated/election.ts";
import { LockService as Lock } from "../../src/base/proto/generated/lock.ts";
import * as rpc from "../../src/base/proto/generated/rpc.ts";
import { until } from "../support/until.ts";
import { enveloped } from "./parity/grpc-wire.ts";
import { SideBySideCalls } from "./parity/side-by-side-calls.ts";
import { type Twin, Twins } from "./parity/twins.ts";
import { WatchPair } from "./parity/watch-pair.ts";
import { missing } from "./reference.ts";

const {
  AuthService: Auth,
  KVService: KV,
  LeaseService: Lease,
  ClusterService: Cluster,
  MaintenanceService: Maintenance,
  AlarmAction,
  AlarmType,
  DowngradeAction,
} = rpc;
const ALL = { key: utf8("\0"), rangeEnd: utf8("\0") };
const SOON = { headers: { "grpc-timeout": "300m" } };

function situation(name: string, flags: readonly string[], run: (calls: SideBySideCalls) => Promise<void>): void {
  test(`${name}: etcd-ts responds as etcd does`, { skip: missing("etcd") }, async () => {
    const twins = await Twins.start(flags);
    const calls = new SideBySideCalls(twins);
    try {
      await run(calls);
    } finally {
      await twins.close();
    }
    assert.equal(calls.differences, "");
  });
}

situation("leases", [], async (calls) => {
  for (const ttl of [0, -1, 1, 2, 3, 9_000_000_000, 9_000_000_001, -(2 ** 62)])
    await calls.ask(Lease.leaseGrant, { ttl }, { masked: ["ID"] });
  await calls.ask(Lease.leaseGrant, { id: -7n, ttl: 100 });
  await calls.ask(Lease.leaseGrant, { id: -7n, ttl: 100 });
  await calls.ask(Lease.leaseGrant, { id: 5n, ttl: 1 });
  for (const key of ["c", "a", "b"]) await calls.ask(KV.put, { key: utf8(key), lease: 5n });
  await calls.ask(KV.put, { key: utf8("b"), lease: -7n });
  const watches = new WatchPair(calls.twins);
  watches.send(rpc.WatchRequest.create({ createRequest: rpc.WatchCreateRequest.create({ ...ALL, prevKv: true }) }));
  // The lease expires at a different moment on each server.
  await calls.twins.both(async (twin) => {
    for (;;) {
      const request = rpc.LeaseTimeToLiveRequest.encode({ id: 5n });
      const body = Buffer.concat([Buffer.from([0, 0, 0, 0, request.length]), request]);
      const answer = await twin.wire.call(Lease.leaseTimeToLive.path, body, 5000);
      if (rpc.LeaseTimeToLiveResponse.decode(answer.messages[0]!).ttl === -1) return;
      await delay(50);
    }
  });
  calls.note("watched", await watches.differences());
  watches.close();
  await calls.ask(Lease.leaseTimeToLive, { id: 5n, keys: true });
  await calls.ask(Lease.leaseTimeToLive, { id: -7n, keys: true });
  await calls.ask(Lease.leaseTimeToLive, { id: 0n, keys: true });
  await calls.ask(Lease.leaseKeepAlive, { id: 5n });
  await calls.ask(Lease.leaseKeepAlive, { id: -7n });
  await calls.ask(Lease.leaseKeepAlive, { id: 0n });
  await calls.ask(Lease.leaseRevoke, { id: 0n });
  await calls.ask(Lease.leaseRevoke, { id: -7n });
  await calls.ask(KV.range, ALL);
});

situation("locks and elections", [], async (calls) => {
  for (const id of [7n, 8n]) await calls.ask(Lease.leaseGrant, { id, ttl: 1000 });
  const name = utf8("lock");
  await calls.ask(Lock.lock, { name, lease: 7n });
  await calls.ask(Lock.lock, { name, lease: 7n });
  await calls.ask(Lock.lock, { name, lease: 8n }, SOON);
  await calls.untilDeleted(utf8("lock/8"));
  await calls.ask(KV.range, ALL);
  await calls.ask(Lock.lock, { name, lease: 99n });
  await calls.ask(Lock.lock, { lease: 7n });
  await calls.ask(Lock.unlock, { key: utf8("lock/7") });
  await calls.ask(Lock.unlock, { key: utf8("lock/7") });
  await calls.ask(Lock.unlock, {});
  await calls.ask(Lock.lock, { name, lease: 8n });
  const vote = utf8("vote");
  await calls.ask(Election.leader, { name: vote });
  await calls.ask(Election.leader, {});
  const { real } = await calls.ask(Election.campaign, { name: vote, lease: 7n, value: utf8("one") });
  await calls.ask(Election.campaign, { name: vote, lease: 7n, value: utf8("two") });
  await calls.ask(Election.campaign, { name: vote, lease: 8n, value: utf8("three") }, SOON);
  await calls.untilDeleted(utf8("vote/8"));
  await calls.ask(Election.campaign, { name: vote, lease: 99n });
  await calls.ask(Election.leader, { name: vote });
  const leader = real?.leader;
  await calls.ask(Election.proclaim, { leader, value: utf8("four") });
  await calls.ask(Election.proclaim, { value: utf8("five") });
  if (leader !== undefined) {
    await calls.ask(Election.proclaim, { leader: { ...leader, rev: leader.rev + 1 }, value: utf8("six") });
    await calls.ask(Election.proclaim, { leader: { ...leader, lease: 99n }, value: utf8("six") });
    await calls.ask(Election.resign, { leader: { ...leader, rev: 1 } });
  }
  await calls.ask(Election.observe, { name: vote }, SOON);
  await calls.ask(Election.resign, { leader });
  await calls.ask(Election.resign, { leader });
  await calls.ask(Election.resign, {});
  await calls.ask(Election.proclaim, { leader, value: utf8("seven") });
  await calls.ask(Election.observe, { name: vote }, SOON);
  await calls.ask(KV.range, ALL);
});

situation("members of a cluster of one", [], async (calls) => {
  const masked = { masked: ["ID"] };
  for (const peerURLs of [[], [""], ["http://127.0.0.1:2380"], ["http://a"], ["x://a:1"]])
    await calls.ask(Cluster.memberAdd, { peerURLs, isLearner: true }, masked);
  const { real, ours } = await calls.ask(
    Cluster.memberAdd,
    { peerURLs: ["http://127.0.0.1:1"], isLearner: true },
    masked,
  );
  await calls.ask(Cluster.memberAdd, { peerURLs: ["http://127.0.0.1:2"], isLearner: true }, masked);
  await calls.ask(Cluster.memberAdd, { peerURLs: ["http://127.0.0.1:1"] }, masked);
  await calls.ask(Cluster.memberList, { linearizable: true }, masked);
  const members = [real, ours].map((response) => response?.members.find((member) => member.isLearner)?.id ?? 0n);
  // Member IDs depend on the time, so each server is asked about its own.
  for (const method of [Cluster.memberPromote, Maintenance.moveLeader, Cluster.memberRemove, Cluster.memberRemove]) {
    const field = method === Maintenance.moveLeader ? "targetID" : "id";
    const [theirs, mine] = await calls.twins.both((twin) => {
      const id = members[twin.maker === "real" ? 0 : 1]!;
      const request = method.request.encode({ [field]: id });
      const body = Buffer.concat([Buffer.from([0, 0, 0, 0, request.length]), request]);
      return twin.wire.call(method.path, body, 10_000);
    });
    const status = (answer: typeof theirs): unknown => [
      answer.headers["grpc-status"] ?? answer.trailers["grpc-status"],
      answer.headers["grpc-message"] ?? answer.trailers["grpc-message"],
    ];
    calls.compare(`${method.name} of the learner`, status(theirs), status(mine));
  }
  const self = (await calls.ask(Cluster.memberList, {})).real!.members[0]!.id;
  for (const peerURLs of [[], ["http://127.0.0.1:2380"], ["http://b:2", "http://a:1"]])
    await calls.ask(Cluster.memberUpdate, { id: self, peerURLs });
  await calls.ask(Cluster.memberPromote, { id: self });
  await calls.ask(Maintenance.moveLeader, { targetID: self });
  await calls.ask(Maintenance.moveLeader, {});
  await calls.ask(Cluster.memberList, {});
  await calls.ask(Cluster.memberRemove, { id: self });
});

situation("a member without its majority", [], async (calls) => {
  await calls.ask(Cluster.memberAdd, { peerURLs: ["http://127.0.0.1:1"] }, { masked: ["ID"] });
  // The member stays leader until it notices that it has lost its quorum.
  const { path, response } = Maintenance.status;
  const leaderOf = async ({ wire }: Twin): Promise<bigint> =>
    response.decode((await wire.call(path, enveloped(new Uint8Array(0)), 20_000)).messages[0]!).leader;
  await calls.twins.both((twin) => until(async () => (await leaderOf(twin)) === 0n));
  const soon = { headers: { "grpc-timeout": "1S" } };
  await calls.ask(KV.range, { key: utf8("a") }, soon);
  await calls.ask(KV.range, { key: utf8("a"), serializable: true }, soon);
  await calls.ask(KV.put, { key: utf8("a") }, soon);
  await calls.ask(KV.put, { key: utf8("a") }, { headers: { hasleader: "true" } });
  await calls.ask(Cluster.memberList, { linearizable: true }, soon);
  await calls.ask(Cluster.memberRemove, { id: 1n }, soon);
  await calls.ask(Cluster.memberUpdate, { id: 1n, peerURLs: ["http://a:1"] }, soon);
  await calls.ask(Cluster.memberAdd, { peerURLs: ["http://a:1"] }, soon);
  await calls.ask(Maintenance.moveLeader, { targetID: 1n }, soon);
  await calls.ask(Maintenance.hashKV, {}, soon);
  await calls.ask(Maintenance.alarm, {}, soon);
  await calls.ask(Lease.leaseGrant, { id: 1n, ttl: 100 }, soon);
  // No short deadline here: it would race with the call's own wait for a leader.
  await calls.ask(Lease.leaseTimeToLive, { id: 1n });
  await calls.ask(Maintenance.status, {}, { masked: ["raftTerm", "raft_term"] });
});

situation("a full quota", ["--quota-backend-bytes=3000000"], async (calls) => {
  // How many puts fit depends on each server's page layout. The last ones are small: they fit until the file exceeds
  // the quota, and nothing fits after them.
  await calls.twins.both(async (twin) => {
    for (let count = 0; ; count++) {
      const request = rpc.PutRequest.encode({ key: utf8("k"), value: new Uint8Array(count < 3 ? 600_000 : 1300) });
      const head = Buffer.alloc(5);
      head.writeUInt32BE(request.length, 1);
      const answer = await twin.wire.call(KV.put.path, Buffer.concat([head, request]), 10_000);
      if (answer.messages.length === 0) return;
    }
  });
  const any = { masked: ["revision"] };
  const refused = async (): Promise<void> => {
    await calls.ask(Maintenance.alarm, {}, any);
    await calls.ask(KV.put, { key: utf8("a") }, any);
    await calls.ask(KV.put, {}, any);
    await calls.ask(KV.put, { key: utf8("a"), value: utf8("b"), ignoreValue: true }, any);
    const requestPut = rpc.PutRequest.create({ key: utf8("a") });
    const requestDeleteRange = rpc.DeleteRangeRequest.create({ key: utf8("a") });
    await calls.ask(KV.txn, { success: [rpc.RequestOp.create({ requestPut })] }, any);
    await calls.ask(KV.txn, { failure: [rpc.RequestOp.create({ requestPut })] }, any);
    await calls.ask(KV.txn, { success: [rpc.RequestOp.create({ requestDeleteRange })] }, any);
    await calls.ask(Lease.leaseGrant, { id: 3n, ttl: 100 }, any);
    await calls.ask(KV.deleteRange, { key: utf8("none") }, any);
  };
  await refused();
  for (const path of ["/health", "/health?exclude=NOSPACE", "/readyz?verbose", "/livez"]) {
    const [real, ours] = await calls.twins.both((twin) => twin.http(path, {}));
    const lines = (body: string): string[] => body.split("\n").sort((a, b) => (a < b ? -1 : 1));
    calls.compare(path, [real.status, lines(real.body)], [ours.status, lines(ours.body)]);
  }
  await calls.twins.restart();
  await refused();
  const { real, ours } = await calls.ask(
    KV.range,
    { key: utf8("k"), keysOnly: true },
    {
      masked: ["revision", "mod_revision", "version"],
    },
  );
  await calls.twins.both((twin) => {
    const revision = (twin.maker === "real" ? real : ours)!.header!.revision;
    const request = rpc.CompactionRequest.encode({ revision, physical: true });
    return twin.wire.call(KV.compact.path, Buffer.concat([Buffer.from([0, 0, 0, 0, request.length]), request]), 10_000);
  });
  await calls.ask(Maintenance.defragment, {});
  await calls.ask(KV.put, { key: utf8("a") }, any);
  await calls.ask(Maintenance.alarm, { action: AlarmAction.DEACTIVATE, alarm: AlarmType.NOSPACE }, any);
  await calls.ask(KV.put, { key: utf8("a") }, any);
  const memberID = real!.header!.memberId;
  await calls.ask(Maintenance.alarm, { action: AlarmAction.DEACTIVATE, memberID, alarm: AlarmType.NOSPACE }, any);
  await calls.ask(KV.put, { key: utf8("a") }, any);
});

situation("an alarm of a type that nobody knows", [], async (calls) => {
  await calls.ask(Maintenance.alarm, { action: AlarmAction.ACTIVATE, memberID: 1n, alarm: 7 as rpc.AlarmType });
  await calls.twins.restart();
  for (const query of ["", "?exclude=7", "?exclude=UNKNOWN", "?exclude=NOSPACE"]) {
    const [real, ours] = await calls.twins.both((twin) => twin.http(`/health${query}`, {}));
    calls.compare(query, [real.status, real.body], [ours.status, ours.body]);
  }
});

situation("authentication from its beginning to its end", [], async (calls) => {
  const hash = Buffer.from("$2a$04$Qd1Pr9jJmYKNjnDcRjDsNuv0Q4cJ5mC5sTn0p5i7sV3gqkBLkT2nK").toString("base64");
  await calls.ask(Auth.authEnable, {});
  await calls.ask(Auth.authDisable, {});
  await calls.ask(Auth.authenticate, { name: "root", password: "pw" });
  await calls.ask(Auth.userAdd, { name: "root" });
  await calls.ask(Auth.userAdd, { name: "root", password: "pw", options: { noPassword: true } });
  await calls.ask(Auth.userAdd, { name: "hashed", hashedPassword: hash });
  await calls.ask(Auth.userAdd, { name: "both", password: "pw", hashedPassword: hash });
  await calls.ask(Auth.userAdd, { name: "none", options: { noPassword: true } });
  await calls.ask(Auth.userAdd, { name: "empty", password: "" });
  await calls.ask(Auth.userChangePassword, { name: "root", password: "pw" });
  await calls.ask(Auth.userChangePassword, { name: "none", password: "pw" });
  await calls.ask(Auth.userChangePassword, { name: "both", hashedPassword: "!" });
  await calls.ask(Auth.authEnable, {});
  await calls.ask(Auth.roleAdd, { name: "root" });
  await calls.ask(Auth.userGrantRole, { user: "root", role: "root" });
  await calls.ask(Auth.userDelete, { name: "root" });
  await calls.ask(Auth.userAdd, { name: "root", password: "pw" });
  await calls.ask(Auth.authEnable, {});
  await calls.ask(Auth.userGrantRole, { user: "root", role: "root" });
  for (const [key, rangeEnd] of [
    ["", ""],
    ["b", "a"],
    ["a", "a"],
    ["a", "\0"],
    ["\0", "\0"],
    ["", "\0"],
    ["", "b"],
  ] as const)
    for (const permType of [0, 1, 2, 9]) {
      const perm = { permType: permType as never, key: utf8(key), rangeEnd: utf8(rangeEnd) };
      await calls.ask(Auth.roleGrantPermission, { name: "root", perm });
    }
  await calls.ask(Auth.roleGet, { role: "root" });
  await calls.ask(Auth.authEnable, {});
  await calls.ask(Auth.authEnable, {});
  await calls.ask(Auth.authStatus, {});
  for (const [name, password] of [
    ["root", "no"],
    ["root", ""],
    ["none", ""],
    ["none", "pw"],
    ["empty", ""],
    ["both", "pw"],
    ["", ""],
    ["x", "y"],
  ] as const)
    await calls.ask(Auth.authenticate, { name, password });
  const logIn = async (): Promise<void> => {
    const { real, ours } = await calls.ask(Auth.authenticate, { name: "root", password: "pw" });
    calls.headers = (twin) => ({ token: (twin.maker === "real" ? real : ours)?.token ?? "" });
  };
  await logIn();
  await calls.ask(Auth.userRevokeRole, { name: "root", role: "root" });
  await calls.ask(Auth.roleDelete, { role: "root" });
  await calls.ask(Auth.userDelete, { name: "root" });
  await calls.ask(Auth.roleRevokePermission, { role: "root", key: utf8("a"), rangeEnd: utf8("\0") });
  await calls.ask(Auth.roleRevokePermission, { role: "root", key: utf8("a"), rangeEnd: utf8("\0") });
  await calls.ask(Auth.userChangePassword, { name: "root", password: "pw" });
  await calls.ask(KV.range, { key: utf8("a") });
  await logIn();
  await calls.twins.restart();
  await calls.ask(KV.range, { key: utf8("a") });
  await logIn();
  await calls.ask(Auth.authDisable, {});
  await calls.ask(KV.range, { key: utf8("a") });
  await calls.ask(Auth.authDisable, {});
  await calls.ask(Auth.authEnable, {});
  await calls.ask(KV.range, { key: utf8("a") });
});

situation("downgrades", [], async (calls) => {
  for (const version of [
    "",
    "3",
    "3.6",
    "3.6.0",
    "3.6.9",
    "3.5",
    "3.7",
    "3.7.0",
    "3.8",
    "4.0",
    "x",
    "v3.6",
    "3.6.0-rc.1",
  ])
    for (const action of [DowngradeAction.VALIDATE, DowngradeAction.CANCEL])
      await calls.ask(Maintenance.downgrade, { action, version });
  await calls.ask(Maintenance.downgrade, { action: 7 as never, version: "3.6" });
  await calls.ask(Maintenance.downgrade, { action: DowngradeAction.ENABLE, version: "3.5.0" });
  await calls.ask(Maintenance.downgrade, { action: DowngradeAction.ENABLE, version: "3.6.0" });
  await calls.ask(Maintenance.downgrade, { action: DowngradeAction.ENABLE, version: "3.6.0" });
  await calls.ask(Maintenance.downgrade, { action: DowngradeAction.VALIDATE, version: "3.6.0" });
  await calls.ask(Maintenance.downgrade, { action: DowngradeAction.CANCEL });
  await calls.ask(Maintenance.downgrade, { action: DowngradeAction.CANCEL });
});

situation("large events", ["--max-request-bytes=600000"], async (calls) => {
  const requestPut = (i: number): rpc.PutRequest =>
    rpc.PutRequest.create({ key: utf8(`k${i}`), value: new Uint8Array(100_000 + i) });
  for (let round = 0; round < 4; round++)
    await calls.ask(KV.txn, {
      success: Array.from({ length: 5 }, (_, i) => rpc.RequestOp.create({ requestPut: requestPut(round * 5 + i) })),
    });
  for (const fragment of [true, false]) {
    const watches = new WatchPair(calls.twins);
    const createRequest = rpc.WatchCreateRequest.create({ ...ALL, startRevision: 1, fragment });
    watches.send(rpc.WatchRequest.create({ createRequest }));
    calls.note(`fragment ${fragment}`, await watches.differences());
    const [real, ours] = watches.shapes;
    calls.compare(`messages, fragment ${fragment}`, real, ours);
    watches.close();
  }
});

situation("writes that touch megabytes of values", [], async (calls) => {
  const keys = Array.from({ length: 10 }, (_, i) => utf8(`k${i}`));
  const range = { key: utf8("k"), rangeEnd: utf8("l") };
  const put = { requestPut: { key: utf8("other") } };
  const deletion = { ...range, prevKv: true };
  const txn = (request: Parameters<typeof rpc.TxnRequest.encode>[0]) =>
    calls.ask(KV.txn, rpc.TxnRequest.decode(rpc.TxnRequest.encode(request)));
  const writes = [
    () => txn({ success: [put, { requestRange: range }] }),
    () => txn({ success: [put, ...keys.map((key) => ({ requestRange: { key } }))] }),
    () => txn({ success: [{ requestTxn: { success: [{ requestDeleteRange: deletion }] } }, put] }),
    () => calls.ask(KV.deleteRange, deletion),
    () => calls.ask(Lease.leaseRevoke, { id: 5n }),
  ];
  await calls.ask(Lease.leaseGrant, { id: 5n, ttl: 600 });
  const watches = new WatchPair(calls.twins);
  watches.send(rpc.WatchRequest.create({ createRequest: rpc.WatchCreateRequest.create({ ...ALL, prevKv: true }) }));
  calls.note("created", await watches.differences());
  for (const write of writes) {
    for (const [i, key] of keys.entries())
      await calls.ask(KV.put, { key, value: new Uint8Array(200_000).fill(i), lease: 5n });
    await write();
    calls.note("watched", await watches.differences());
  }
  watches.close();
});
