/** Behaviour that must be identical on all members, including real etcd members in the same cluster. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { nestedTxn } from "../../../../test/support/nested-messages.ts";
import { MapTokenKeeper } from "../../../../test/support/token-keeper.ts";
import { concatBytes, EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { Permission, PermissionType } from "../../../base/proto/generated/auth.ts";
import { ClusterVersionSetRequest } from "../../../base/proto/generated/membership.ts";
import { InternalAuthenticateRequest } from "../../../base/proto/generated/raft-internal.ts";
import {
  AlarmType,
  AuthUserAddRequest,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { AlarmStore } from "../alarm/alarm-store.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { inOneBuffer } from "../kv/encoded-chunks.ts";
import { ResponseHeaderEncoder } from "../kv/response-header.ts";
import { Lessor } from "../lease/lessor.ts";
import { RaftCluster } from "../membership/cluster.ts";
import { Store } from "../mvcc/store.ts";
import { Applier } from "./applier.ts";
import { BackendQuota } from "./quota-cost.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "./raft-request.ts";

function member(
  quotaBytes: number,
  { keysPerStep = Number.POSITIVE_INFINITY, responseBytesMax = Number.POSITIVE_INFINITY } = {},
) {
  const backend = new MemoryBackend();
  const tokens = new MapTokenKeeper();
  const auth = new AuthStore(backend, tokens);
  const lessor = new Lessor({ backend, minTtlSeconds: 2, checkpointIntervalMs: 1000 });
  const store = new Store({ backend, leases: lessor, crc32c, responseBytesMax });
  const alarms = new AlarmStore(backend);
  const applier = new Applier({
    store,
    lessor,
    auth,
    alarms,
    cluster: new RaftCluster({ localId: 2n, clusterId: 1n, backend }),
    quota: new BackendQuota(quotaBytes),
    keysPerStep,
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }),
  });
  const request = new RaftRequestReader();
  const apply = (field: RequestField, body: Uint8Array, username = "", wanted = false, revision = auth.revision) => {
    const payload = encodeRaftRequest(field, body, 1n, { username, revision });
    request.read(payload);
    for (let turn = 0; turn < 100; turn++) {
      const result = applier.apply(request, payload, wanted, { index: 10, nowMs: 0 });
      if (!result.isUnfinished) return result;
    }
    assert.fail("the write does not end");
  };
  return { auth, tokens, alarms, lessor, store, apply };
}

/** Turns authentication on. Alice may read and write the key "a". */
function admitAlice(auth: AuthStore): void {
  for (const name of ["root", "alice"]) {
    auth.addUser(AuthUserAddRequest.create({ name }));
    auth.addRole(name);
    auth.grantRole(name, name);
  }
  auth.grantPermission("alice", Permission.create({ key: utf8("a"), permType: PermissionType.READWRITE }));
  auth.enable();
}

test("a committed compaction is applied without a permission check, because etcd's automatic compactions carry no user", () => {
  const { auth, store, apply } = member(-1);
  auth.addUser(AuthUserAddRequest.create({ name: "root" }));
  auth.grantRole("root", "root");
  for (const value of ["1", "2"]) apply(RequestField.Put, PutRequest.encode(PutRequest.create({ key: utf8(value) })));
  assert.equal(auth.enable(), undefined);
  const { error, compaction } = apply(
    RequestField.Compaction,
    CompactionRequest.encode({ revision: 2, physical: false }),
  );
  assert.deepEqual([error, compaction?.revision, store.compactRevision], [undefined, 2, 2]);
});

test("a committed write is applied even beyond the quota, and its proposer gets NoSpace", () => {
  const { store, apply } = member(1);
  const put = PutRequest.create({ key: utf8("k") });
  assert.equal(apply(RequestField.Put, PutRequest.encode(put)).error?.kind, "NoSpace");
  const txn = TxnRequest.create({ success: [RequestOp.create({ requestPut: put })] });
  assert.equal(apply(RequestField.Txn, TxnRequest.encode(txn)).error?.kind, "NoSpace");
  assert.equal(store.revision, 3);
  assert.equal(apply(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id: 1n, ttl: 5 })).error?.kind, "NoSpace");
  assert.ok(store.leases.has(1n));
  assert.equal(apply(RequestField.Txn, TxnRequest.encode(TxnRequest.create())).error, undefined);
});

test("a range in the Raft log is skipped without reading anything", () => {
  const { apply } = member(-1);
  const { error, response } = apply(RequestField.Range, RangeRequest.encode({ key: utf8("k") }), "", true);
  assert.deepEqual([error, response], [undefined, undefined]);
});

const putOf = (key: string) => ({ requestPut: { key: utf8(key) } });

test("a transaction at etcd's maximum depth chooses its branches by the state before it, and writes in order", () => {
  const { store, apply } = member(-1);
  const isMissing = { key: utf8("a"), version: 0 };
  const exists = { key: utf8("a"), version: 1 };
  const innermost = TxnRequest.encode({
    compare: [isMissing],
    success: [putOf("c"), { requestTxn: { compare: [exists], success: [putOf("no")], failure: [putOf("b")] } }],
    failure: [putOf("no")],
  });
  const txn = concatBytes([
    TxnRequest.encode({ success: [putOf("a")] }),
    nestedTxn(4997, innermost),
    TxnRequest.encode({ success: [putOf("d")] }),
  ]);
  const { error, events } = apply(RequestField.Txn, txn);
  assert.deepEqual(
    [error, itemsOf(events).map(({ key }) => key), store.revision],
    [undefined, ["a", "c", "b", "d"], 2],
  );
});

test("a transaction at etcd's maximum depth needs permission for all its compares and branches", () => {
  const { auth, apply } = member(-1);
  admitAlice(auth);
  for (const [innermost, refusal] of [
    [{ failure: [putOf("a")] }, undefined],
    [{ failure: [putOf("b")] }, "PermissionDenied"],
    [{ compare: [{ key: utf8("b") }] }, "PermissionDenied"],
  ] as const)
    assert.equal(apply(RequestField.Txn, nestedTxn(4998, TxnRequest.encode(innermost)), "alice").error?.kind, refusal);
});

const A = { key: utf8("a") };

for (const [name, field, body, withoutSpace] of [
  ["a put", RequestField.Put, PutRequest.encode(A), "NoSpace"],
  ["a transaction that may put", RequestField.Txn, TxnRequest.encode({ failure: [putOf("a")] }), "NoSpace"],
  ["a new lease", RequestField.LeaseGrant, LeaseGrantRequest.encode({ id: 2n, ttl: 5 }), "NoSpace"],
  ["a deletion", RequestField.DeleteRange, DeleteRangeRequest.encode(A), undefined],
  [
    "a transaction that deletes",
    RequestField.Txn,
    TxnRequest.encode({ success: [{ requestDeleteRange: A }] }),
    undefined,
  ],
  ["a revocation", RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id: 1n }), undefined],
  ["a compaction", RequestField.Compaction, CompactionRequest.encode({ revision: 2 }), undefined],
] as const)
  test(`${name} is rejected under a CORRUPT alarm, and ${withoutSpace ? "also" : "not"} under a NOSPACE alarm`, () => {
    const { alarms, lessor, store, apply } = member(-1);
    lessor.grant(1n, 5, 0);
    apply(RequestField.Put, PutRequest.encode({ ...A, lease: 1n }));
    const state = () => [store.revision, store.compactRevision, lessor.has(2n)].join();
    const before = state();
    alarms.activate(3n, AlarmType.NOSPACE);
    alarms.activate(3n, AlarmType.CORRUPT);
    assert.deepEqual([apply(field, body).error?.kind, state()], ["Corrupt", before]);
    alarms.deactivate(3n, AlarmType.CORRUPT);
    assert.deepEqual([apply(field, body).error?.kind, state() !== before], [withoutSpace, withoutSpace === undefined]);
  });

test("a write is rejected when users or roles have changed since it was proposed", () => {
  const { auth, apply } = member(-1);
  admitAlice(auth);
  const put = (revision: number) => apply(RequestField.Put, PutRequest.encode(A), "alice", false, revision).error?.kind;
  assert.deepEqual([put(auth.revision - 1), put(auth.revision)], ["AuthOldRevision", undefined]);
});

for (const [name, field, bodyOf] of [
  ["deletion", RequestField.DeleteRange, (key: string) => DeleteRangeRequest.encode({ key: utf8(key) })],
  ["revocation", RequestField.LeaseRevoke, (_key: string, id: bigint) => LeaseRevokeRequest.encode({ id })],
] as const)
  test(`a ${name} deletes only keys that its user may write`, () => {
    const { auth, lessor, store, apply } = member(-1);
    admitAlice(auth);
    for (const [key, lease, refusal, deleted] of [
      ["a", 1n, undefined, 1],
      ["b", 2n, "PermissionDenied", 0],
    ] as const) {
      lessor.grant(lease, 5, 0);
      apply(RequestField.Put, PutRequest.encode({ key: utf8(key), lease }), "root");
      const before = store.revision;
      const { error } = apply(field, bodyOf(key, lease), "alice");
      assert.deepEqual([error?.kind, store.revision - before], [refusal, deleted]);
    }
  });

test("a login creates the same token on a member where no caller is waiting for it", () => {
  const { auth, tokens, apply } = member(-1);
  admitAlice(auth);
  apply(RequestField.Authenticate, InternalAuthenticateRequest.encode({ name: "alice", simpleToken: "prefix" }));
  assert.deepEqual([...tokens.tokens], [["prefix.9", "alice"]]);
});

test("a multi-step transaction reports the quota like a short one, and can fail in a later step", () => {
  const { store, apply } = member(1, { keysPerStep: 1 });
  const txn = (fields: Parameters<typeof TxnRequest.encode>[0]) => apply(RequestField.Txn, TxnRequest.encode(fields));
  assert.equal(txn({ success: ["a", "b", "c"].map(putOf) }).error?.kind, "NoSpace");
  const compare = [{ ...A, rangeEnd: utf8("z"), version: 1 }];
  assert.equal(txn({ compare, success: [{ requestPut: { ...A, lease: 9n } }] }).error?.kind, "LeaseNotFound");
  assert.deepEqual([txn({ success: [{ requestDeleteRange: A }] }).error, store.revision], [undefined, 3]);
});

test("a write whose response is too large is applied, and its proposer gets an error that says why", () => {
  const { store, apply } = member(-1, { responseBytesMax: 1 });
  const { error } = apply(RequestField.Txn, TxnRequest.encode({ success: [putOf("a")] }), "", true);
  assert.deepEqual([error?.code, store.revision], [GrpcCode.ResourceExhausted, 2]);
});

test("a lease grant returns the TTL that was granted, and one entry can checkpoint several leases", () => {
  const { lessor, apply } = member(-1);
  for (const id of [1n, 2n]) {
    const { response } = apply(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id, ttl: 1 }), "", true);
    assert.equal(LeaseGrantResponse.decode(inOneBuffer(response!)).ttl, 2);
  }
  const checkpoints = [1n, 2n].map((id) => ({ id, remainingTTL: 1 }));
  apply(RequestField.LeaseCheckpoint, LeaseCheckpointRequest.encode({ checkpoints }));
  for (const { id } of checkpoints) assert.equal(lessor.lookup(id)?.remainingTtlSeconds, 1);
});

test("only a lowered cluster version forces a snapshot, and no entry inherits the previous entry's result", () => {
  const { apply } = member(-1);
  const setVersion = (ver: string) => apply(RequestField.ClusterVersionSet, ClusterVersionSetRequest.encode({ ver }));
  apply(RequestField.Compaction, CompactionRequest.encode({ revision: 1 }));
  assert.deepEqual([setVersion("3.7.0").forceSnapshot, setVersion("3.6.0").forceSnapshot], [false, true]);
  const { response, compaction, forceSnapshot } = apply(RequestField.Range, EMPTY_BYTES);
  assert.deepEqual([response, compaction, forceSnapshot], [undefined, undefined, false]);
});

test("an unknown or malformed entry stops the member, which would otherwise diverge from the cluster", () => {
  const { apply } = member(-1);
  assert.throws(() => apply(12 as RequestField, EMPTY_BYTES), /is known to this release/);
  assert.throws(() => apply(RequestField.Put, Uint8Array.of(10, 5)), { name: "ProtoError" });
});
