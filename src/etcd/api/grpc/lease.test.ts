import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, OpenGate } from "../../../../test/support/fake-call.ts";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
  ResponseHeader,
} from "../../../base/proto/generated/rpc.ts";
import { leaseMethods } from "./lease.ts";
import type { LeaseServer, RenewSettle } from "./lease-server.ts";
import { OpenStreams } from "./open-streams.ts";

class World {
  readonly gate = new OpenGate();
  readonly streams = new OpenStreams();
  revision = 1;
  nowMs = 0;
  /** The callbacks scheduled for the next event-loop iteration. */
  readonly turns: (() => void)[] = [];
  readonly renewals: { id: bigint; settle: RenewSettle }[] = [];
  /** The result with which renewals complete immediately. If undefined, they are collected in `renewals`. */
  ttl: number | EtcdError | undefined = 60;
  readonly server: LeaseServer = {
    header: () => ResponseHeader.create({ clusterId: 1n, memberId: 2n, revision: this.revision, raftTerm: 3 }),
    leaseGrant: ({ id, ttl }) => Promise.resolve(LeaseGrantResponse.create({ header: this.server.header(), id, ttl })),
    leaseRevoke: () => Promise.reject(etcdError("LeaseNotFound")),
    leaseRenew: (id, _identity, _call, settle) => {
      if (this.ttl === undefined) this.renewals.push({ id, settle });
      else if (typeof this.ttl === "number") settle(this.ttl, undefined);
      else settle(-1, this.ttl);
    },
    leaseTimeToLive: ({ id }) =>
      id === 7n
        ? Promise.resolve({ id, ttl: 9, grantedTTL: 10, keys: EMPTY_BYTES })
        : Promise.reject(etcdError(id === 8n ? "LeaderChanged" : "LeaseNotFound")),
    leaseLeases: () => Promise.reject(etcdError("PermissionDenied")),
    hasRenewalCapacity: () => this.renewals.length < 1000,
    now: () => this.nowMs,
    nextTurn: (callback) => void this.turns.push(callback),
  };

  async unary(name: string, message: Uint8Array): Promise<FakeCall> {
    const call = new FakeCall();
    const method = leaseMethods(this.gate, this.server, this.streams).get(`/etcdserverpb.Lease/${name}`)!;
    assert.equal(method.kind, "unary");
    if (method.kind === "unary") method.handle(call, message);
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
    return call;
  }

  keepAlive(): FakeCall {
    const call = new FakeCall();
    const method = leaseMethods(this.gate, this.server, this.streams).get("/etcdserverpb.Lease/LeaseKeepAlive")!;
    if (method.kind === "stream") method.open(call);
    return call;
  }
}

const renew = (call: FakeCall, id: bigint): void => call.onMessage!(LeaseKeepAliveRequest.encode({ id }));
const replies = (call: FakeCall): string[] =>
  call.sent.splice(0).map((bytes) => {
    const { id, ttl, header } = LeaseKeepAliveResponse.decode(bytes);
    return `${id}:${ttl}@${header!.revision}`;
  });

test("LeaseGrant and LeaseRevoke return the server's response, and require a user", async () => {
  const w = new World();
  const granted = await w.unary("LeaseGrant", LeaseGrantRequest.encode({ id: -5n, ttl: 30 }));
  assert.deepEqual(LeaseGrantResponse.decode(granted.sent[0]!), {
    header: w.server.header(),
    id: -5n,
    ttl: 30,
    error: "",
  });
  const revoked = await w.unary("LeaseRevoke", LeaseRevokeRequest.encode({ id: 5n }));
  assert.equal(revoked.error?.message, "etcdserver: requested lease not found");
  w.gate.error = etcdError("UserEmpty");
  for (const name of ["LeaseGrant", "LeaseRevoke", "LeaseTimeToLive"]) {
    assert.equal((await w.unary(name, new Uint8Array(0))).error?.message, "etcdserver: user name is empty");
  }
});

test("a caller without a token cannot grant, revoke or query a lease", async (t) => {
  const w = new World();
  t.mock.method(w.gate, "requireUser", () => {
    throw etcdError("UserEmpty");
  });
  for (const name of ["LeaseGrant", "LeaseRevoke", "LeaseTimeToLive"])
    assert.equal((await w.unary(name, EMPTY_BYTES)).error?.message, "etcdserver: user name is empty", name);
});

test("LeaseTimeToLive returns -1 for a missing lease, and passes other errors on", async () => {
  const w = new World();
  const reply = async (id: bigint) => {
    const call = await w.unary("LeaseTimeToLive", LeaseTimeToLiveRequest.encode({ id }));
    return call.error?.message ?? LeaseTimeToLiveResponse.decode(call.sent[0]!);
  };
  const header = w.server.header();
  assert.deepEqual(await reply(7n), { header, id: 7n, ttl: 9, grantedTTL: 10, keys: [] });
  assert.deepEqual(await reply(9n), { header, id: 9n, ttl: -1, grantedTTL: 0, keys: [] });
  assert.equal(await reply(8n), "etcdserver: leader changed");
  assert.equal((await w.unary("LeaseLeases", new Uint8Array(0))).error?.code, 7);
});

test("keepalive responses are in order, each has the header from before its renewal, and a missing lease has TTL 0", () => {
  const w = new World();
  const call = w.keepAlive();
  renew(call, 1n);
  w.ttl = etcdError("LeaseNotFound");
  renew(call, 2n);
  assert.deepEqual(replies(call), ["1:60@1", "2:0@1"]);
  w.ttl = undefined;
  renew(call, 3n);
  renew(call, 3n);
  w.revision = 5;
  call.onHalfClose!();
  assert.deepEqual(replies(call), []);
  assert.equal(w.renewals.length, 1);
  w.renewals.shift()!.settle(-1, etcdError("LeaseNotFound"));
  w.renewals.shift()!.settle(7, undefined);
  assert.deepEqual(replies(call), ["3:0@1", "3:7@5"]);
  assert.equal(call.ended, true);
  assert.equal(call.error, undefined);
});

/** Opens a stream whose renewals stay pending until the test completes them. */
function waitingCall(ids: readonly bigint[]): { w: World; call: FakeCall } {
  const w = new World();
  w.ttl = undefined;
  const call = w.keepAlive();
  for (const id of ids) renew(call, id);
  return { w, call };
}

test("a stream's different leases are renewed concurrently, up to a limit, and the responses are in order", () => {
  const { w, call } = waitingCall(Array.from({ length: 200 }, (_, i) => BigInt(i + 1)));
  assert.equal(w.renewals.length, 128);
  w.renewals[1]!.settle(7, undefined);
  w.renewals[3]!.settle(0, etcdError("PermissionDenied"));
  assert.deepEqual(replies(call), []);
  w.renewals[0]!.settle(5, undefined);
  assert.deepEqual([replies(call), w.renewals.length, call.error], [["1:5@1", "2:7@1"], 130, undefined]);
  w.renewals[2]!.settle(9, undefined);
  assert.deepEqual([replies(call), call.error], [["3:9@1"], etcdError("PermissionDenied")]);
});

test("a lease is renewed again if its response waited long for an earlier one", () => {
  const { w, call } = waitingCall([1n, 2n, 3n]);
  call.onHalfClose!();
  for (const { settle } of w.renewals.splice(1)) settle(5, undefined);
  w.nowMs = 6000;
  w.renewals.shift()!.settle(60, undefined);
  assert.deepEqual([replies(call), w.renewals.length, call.ended], [["1:60@1"], 2, false]);
  for (const { settle } of w.renewals) settle(0, etcdError("LeaseNotFound"));
  assert.deepEqual([replies(call), call.ended], [["2:0@1", "3:0@1"], true]);
});

test("a lease is renewed again if its response waited long for the client to read", () => {
  const { w, call } = waitingCall([1n, 2n]);
  call.room = 1;
  for (const { settle } of w.renewals.splice(0)) settle(5, undefined);
  w.nowMs = 6000;
  call.drain(1000);
  assert.deepEqual([replies(call), w.renewals.length], [["1:5@1"], 1]);
});

const HUNDRED = Array.from({ length: 100 }, (_, i) => BigInt(i + 1));

test("a keepalive request causes at most three renewals, even if every response waits for a slow one", () => {
  const { w, call } = waitingCall(HUNDRED);
  let renewals = 0;
  while (w.renewals.length > 0) {
    const [slow, ...fast] = w.renewals.splice(0);
    renewals += 1 + fast.length;
    for (const { settle } of fast) settle(5, undefined);
    w.nowMs += 300;
    slow!.settle(5, undefined);
  }
  assert.deepEqual([call.sent.length, renewals], [100, 100 + 99 + 98]);
});

test("a member with many pending renewals runs only one at a time per stream", () => {
  const { w } = waitingCall([]);
  for (const call of HUNDRED.map(() => w.keepAlive())) for (const id of HUNDRED) renew(call, id);
  assert.equal(w.renewals.length, 1000 + 90);
});

test("keepalive callers are identified one at a time, and nothing is renewed after a rejection or cancellation", (t) => {
  for (const refusal of [etcdError("InvalidAuthToken"), undefined]) {
    const { w, call } = waitingCall([]);
    const { mock } = t.mock.method(w.gate, "identify", () => undefined);
    for (const id of HUNDRED) renew(call, id);
    mock.calls[0]!.arguments[1]!(undefined, undefined);
    if (refusal === undefined) call.cancel();
    mock.calls[1]!.arguments[1]!(undefined, refusal);
    assert.deepEqual([mock.callCount(), w.renewals.length], [2, 1]);
  }
});

test("thousands of queued keepalives are served in order, over many event-loop iterations", () => {
  const w = new World();
  const call = w.keepAlive();
  call.room = 1;
  const ids = Array.from({ length: 5000 }, (_, i) => BigInt(i + 1));
  for (const id of ids) renew(call, id);
  call.onHalfClose!();
  assert.deepEqual(replies(call), ["1:60@1"]);
  assert.equal(call.receiving, false);
  call.room = Number.POSITIVE_INFINITY;
  call.onDrain!();
  const answered: string[] = [];
  let turns = 0;
  for (;;) {
    const inTurn = replies(call);
    assert.ok(inTurn.length < 300, `${inTurn.length} in one turn`);
    answered.push(...inTurn);
    const next = w.turns.shift();
    if (next === undefined) break;
    turns++;
    next();
  }
  assert.ok(turns > 10);
  assert.deepEqual(
    answered,
    ids.slice(1).map((id) => `${id}:60@1`),
  );
  assert.equal(call.ended, true);
});

test("a keepalive stream fails with the renewal's error, and sends nothing after a cancellation", () => {
  const w = new World();
  w.ttl = etcdError("NotPrimaryLessor");
  const call = w.keepAlive();
  renew(call, 1n);
  assert.deepEqual(call.error, etcdError("NotPrimaryLessor"));
  w.ttl = undefined;
  const cancelled = w.keepAlive();
  renew(cancelled, 1n);
  cancelled.cancel();
  w.renewals.shift()!.settle(5, undefined);
  assert.deepEqual([cancelled.sent, cancelled.ended], [[], false]);
  const malformed = w.keepAlive();
  malformed.onMessage!(new Uint8Array([0x08]));
  assert.equal(malformed.error?.code, 13);
  w.gate.refusal = etcdError("NotSupportedForLearner");
  assert.equal(w.keepAlive().error?.code, 9);
});

test("a stopping member fails current and future keepalive streams, and leaves finished ones alone", () => {
  const w = new World();
  const [open, halfClosed, cancelled] = [w.keepAlive(), w.keepAlive(), w.keepAlive()];
  halfClosed.onHalfClose!();
  cancelled.cancel();
  w.ttl = undefined;
  renew(open, 1n);
  w.streams.close(etcdError("Stopped"));
  w.renewals.shift()!.settle(5, undefined);
  assert.deepEqual(
    [open, halfClosed, cancelled, w.keepAlive()].map(({ error }) => error),
    [etcdError("Stopped"), undefined, undefined, etcdError("Stopped")],
  );
  assert.deepEqual(replies(open), []);
});

test("a keepalive stream applies back-pressure in both directions to a client that does not read", () => {
  const w = new World();
  const call = w.keepAlive();
  call.room = 1;
  for (let i = 1; i <= 300; i++) renew(call, BigInt(i));
  assert.equal(call.sent.length, 1);
  assert.equal(call.receiving, false);
  call.drain(1000);
  for (const turn of w.turns) turn();
  assert.equal(call.receiving, true);
  assert.deepEqual(
    replies(call),
    Array.from({ length: 300 }, (_, i) => `${i + 1}:60@1`),
  );
});

test("queued keepalive requests are charged to the client's memory until their renewals start", (t) => {
  const w = new World();
  const call = w.keepAlive();
  const charged = t.mock.method(call.charge, "set").mock;
  call.room = 1;
  for (let i = 0; i <= 1000; i++) renew(call, 1n);
  assert.deepEqual(charged.calls.at(-1)?.arguments, ["request", 32_000]);
  call.drain(2000);
  for (const turn of w.turns) turn();
  assert.deepEqual(charged.calls.at(-1)?.arguments, ["request", 0]);
});
