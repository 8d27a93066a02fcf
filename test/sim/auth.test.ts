/**
 * Users, roles, passwords and tokens under faults: a change that is acknowledged to one client holds for all clients on
 * every member from then on. SIM_SEED and SIM_SEEDS choose the runs. Each planted bug must be found.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import {
  AuthenticateRequest,
  AuthenticateResponse,
  AuthRoleAddRequest,
  AuthUserGrantRoleRequest,
  AuthUserRevokeRoleRequest,
  PutRequest,
  RangeRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
} from "../../src/base/proto/generated/rpc.ts";
import { MemberLocalKv } from "../../src/etcd/api/services/local-kv-server.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { AccessChecks } from "../../src/etcd/state/auth/access-checks.ts";
import type { AuthInfo } from "../../src/etcd/state/auth/auth-info.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import { FakeCall } from "../support/fake-call.ts";
import { AuthWorld } from "./auth-clients.ts";
import { SimulatedCluster } from "./cluster.ts";
import type { Fault } from "./faults.ts";
import { Nemesis } from "./nemesis.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf } from "./serving-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 2);
const FAULTS: readonly Fault[] = [
  "crash",
  "crashAll",
  "crashAtDisk",
  "partition",
  "weather",
  "stop",
  "transfer",
  "diskStall",
  "clock",
];

/** Users, roles and whether authentication is enabled, byte for byte. */
function authState(node: SimulatedNode): string {
  const { backend } = node.running!.member.state;
  const entries: string[] = [];
  for (const bucket of [Bucket.Auth, Bucket.AuthUsers, Bucket.AuthRoles])
    backend.scan(bucket, new Uint8Array(0), undefined, (key, value) => {
      entries.push(Buffer.concat([key, value]).toString("latin1"));
    });
  return entries.join("\n");
}

async function run(seed: number, plant?: (running: RunningMember) => void): Promise<AuthWorld["counts"]> {
  const cluster = new SimulatedCluster({ seed, members: 3, ...(plant === undefined ? {} : { plant }) });
  try {
    cluster.startAll();
    const ready = (): boolean => cluster.alive.length === 3 && cluster.leader?.running?.member.isPublished === true;
    assert.ok(await cluster.runUntil(ready, 10_000), "the cluster starts");
    const users = new AuthWorld(cluster, cluster.random.fork());
    await cluster.await(users.setUp(), 10_000, "the first users");
    const nemesis = new Nemesis(cluster, { random: cluster.random.fork(), faults: FAULTS, meanMs: 1500 });
    users.start();
    nemesis.start();
    await cluster.run(20_000);
    nemesis.calm();
    await cluster.run(5000);
    users.stop();
    await cluster.run(4000);
    const applied = (): boolean =>
      cluster.alive.length === 3 &&
      cluster.alive.every(({ running }) => running!.member.appliedIndex === cluster.raft.committedIndex);
    assert.ok(await cluster.runUntil(applied, 30_000), "all come to the same applied index");
    const states = new Set(cluster.nodes.map(authState));
    assert.equal(states.size, 1, "users and roles are the same on all members");
    return users.counts;
  } catch (error) {
    throw new Error(`seed ${seed}: ${String(error)}\n${cluster.log.text(40)}`, { cause: error });
  } finally {
    for (const node of cluster.nodes) node.process.kill();
  }
}

test("permissions, passwords and tokens are consistent on all members under faults", async (t) => {
  const sums = { allowed: 0, denied: 0, unanswered: 0, rounds: 0, oldPasswords: 0 };
  for (let seed = FIRST; seed < FIRST + SEEDS; seed++) {
    const counts = await run(seed);
    for (const key of Object.keys(sums) as (keyof typeof sums)[]) sums[key] += counts[key];
  }
  t.diagnostic(JSON.stringify(sums));
  for (const [name, count] of Object.entries(sums)) assert.ok(count > SEEDS, `${name}: ${count}`);
});

/** Replaces one of the access checks for the length of a run. */
async function withCheck<K extends keyof AccessChecks>(
  name: K,
  twin: AccessChecks[K],
  work: () => Promise<void>,
): Promise<void> {
  const original = AccessChecks.prototype[name];
  AccessChecks.prototype[name] = twin;
  try {
    await work();
  } finally {
    AccessChecks.prototype[name] = original;
  }
}

async function findsIt(expected: RegExp, plant?: (running: RunningMember) => void): Promise<void> {
  for (let seed = FIRST; seed < FIRST + 30; seed++) {
    const found = await run(seed, plant).then(
      () => undefined,
      (error: Error) => error,
    );
    if (found === undefined) continue;
    assert.match(found.message, expected);
    return;
  }
  assert.fail("not found with 30 seeds");
}

test("the simulation finds: writes are not checked when they are applied", () =>
  withCheck(
    "refusePut",
    () => undefined,
    () => findsIt(/a write (of a\d+ by (alice is answered behind|bob is answered)|without a token is answered)/),
  ));

test("the simulation finds: reads are checked before they have waited for the log", () =>
  findsIt(/a read of a\d+ by alice is (answered behind|denied)/, (running) => {
    // The planted bug: reads use the local state, without requesting a read index.
    running.member.reads.add = (waiter) => waiter(undefined);
  }));

test("a client that waits for a lock keeps reading while users and roles change", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  await cluster.await(new AuthWorld(cluster, cluster.random.fork()).setUp(), 10_000, "the users");
  const { member, kv, leases, watches } = leader.running!;
  const local = new MemberLocalKv(member, { kv, leases, watches });
  const read = member.linearizableRead.bind(member);
  let roles = 0;
  member.linearizableRead = async () => {
    const role = AuthRoleAddRequest.encode({ name: `role ${roles++}` });
    await member.proposer.request(RequestField.AuthRoleAdd, role, { identity: member.state.auth.rootInfo() });
    return read();
  };
  const caller = { username: "root", revision: member.state.auth.revision };
  const range = (identity: AuthInfo | undefined): Promise<unknown> =>
    cluster.await(local.range(RangeRequest.create({ key: utf8("key") }), identity), 5000, "a read");
  await range(local.lasting(caller));
  await assert.rejects(range(caller), /revision of auth store is old/);
  const watched = { key: utf8("key"), rangeEnd: utf8(""), startRevision: 0 };
  assert.throws(() => local.watch(watched, undefined), /user name is empty/);
});

test("a watch gets nothing written after its permission was revoked, even if both are applied in one event-loop iteration", async () => {
  const { cluster, leader } = await clusterOf(1, 1, {}, { busy: false });
  await cluster.await(new AuthWorld(cluster, cluster.random.fork()).setUp(), 10_000, "the users");
  const { member, methods, watches } = leader.running!;
  const { auth } = member.state;
  const propose = (field: RequestField, request: Uint8Array, revision = auth.revision): Promise<unknown> =>
    member.proposer.request(field, request, { identity: { username: "root", revision } });
  const grant = AuthUserGrantRoleRequest.encode({ user: "alice", role: "root" });
  await cluster.await(propose(RequestField.AuthUserGrantRole, grant), 1000, "the role");
  const login = new FakeCall();
  const authenticate = methods.get("/etcdserverpb.Auth/Authenticate")!;
  assert.ok(authenticate.kind === "unary");
  authenticate.handle(login, AuthenticateRequest.encode({ name: "alice", password: "alice" }));
  assert.ok(await cluster.runUntil(() => login.ended, 1000));
  const call = new FakeCall();
  call.metadata = (name) => (name === "token" ? AuthenticateResponse.decode(login.sent[0]!).token : undefined);
  watches.open(call);
  const key = utf8("key");
  call.onMessage!(WatchRequest.encode({ createRequest: WatchCreateRequest.create({ key }) }));
  const revoked = propose(
    RequestField.AuthUserRevokeRole,
    AuthUserRevokeRoleRequest.encode({ name: "alice", role: "root" }),
  );
  // The put has the auth revision of a member that has already applied the revocation.
  const written = propose(RequestField.Put, PutRequest.encode({ key }), auth.revision + 1);
  await cluster.await(Promise.all([revoked, written]), 1000, "the revocation and the put");
  await cluster.run(100);
  const replies = call.sent.map((message) => WatchResponse.decode(message));
  assert.deepEqual(
    replies.map(({ canceled, events }) => (canceled ? "canceled" : `${events.length} events`)),
    ["0 events", "canceled"],
  );
});
