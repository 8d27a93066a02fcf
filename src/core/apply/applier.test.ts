/** What members must do alike, also those of a real etcd in the same cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NoLeases } from "../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../test/support/memory-backend.ts";
import { nestedTxn } from "../../../test/support/nested-messages.ts";
import { MapTokenKeeper } from "../../../test/support/token-keeper.ts";
import { concatBytes, utf8 } from "../../base/bytes.ts";
import { crc32c } from "../../codec/crc32c.ts";
import { Permission, PermissionType } from "../../proto/generated/auth.ts";
import {
  AuthUserAddRequest,
  CompactionRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from "../../proto/generated/rpc.ts";
import { AlarmStore } from "../alarm/alarm-store.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { ResponseHeaderEncoder } from "../kv/response-header.ts";
import { Store } from "../mvcc/store.ts";
import { Applier, type ApplierParts } from "./applier.ts";
import { BackendQuota } from "./quota-cost.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "./raft-request.ts";

function member(quotaBytes: number) {
  const backend = new MemoryBackend();
  const auth = new AuthStore(backend, new MapTokenKeeper());
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  const parts: Partial<ApplierParts> = {
    store,
    auth,
    alarms: new AlarmStore(backend),
    quota: new BackendQuota(quotaBytes),
    keysPerStep: Number.POSITIVE_INFINITY,
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }),
  };
  const applier = new Applier(parts as ApplierParts);
  const request = new RaftRequestReader();
  const apply = (field: RequestField, body: Uint8Array, username = "", wanted = false) => {
    const payload = encodeRaftRequest(field, body, 1n, { username, revision: auth.revision });
    request.read(payload);
    return applier.apply(request, payload, wanted, { index: 1, nowMs: 0 });
  };
  return { auth, store, apply };
}

test("a compaction in the log is applied whoever proposed it: with authentication on, an etcd that compacts by itself names nobody", () => {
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

test("what was let into the log is applied also beyond the quota, and its proposer is told that there is no room", () => {
  const { store, apply } = member(1);
  const put = PutRequest.create({ key: utf8("k") });
  assert.equal(apply(RequestField.Put, PutRequest.encode(put)).error?.kind, "NoSpace");
  const txn = TxnRequest.create({ success: [RequestOp.create({ requestPut: put })] });
  assert.equal(apply(RequestField.Txn, TxnRequest.encode(txn)).error?.kind, "NoSpace");
  assert.equal(store.revision, 3);
  assert.equal(apply(RequestField.Txn, TxnRequest.encode(TxnRequest.create())).error, undefined);
});

test("a range in the log is passed over: nothing is read for anybody", () => {
  const { apply } = member(-1);
  const { error, response } = apply(RequestField.Range, RangeRequest.encode({ key: utf8("k") }), "", true);
  assert.deepEqual([error, response], [undefined, undefined]);
});

const putOf = (key: string) => ({ requestPut: { key: utf8(key) } });

test("a transaction that is as deep as etcd admits takes its branches by the state before it, and writes in order", () => {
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
  assert.deepEqual([error, events.map(({ key }) => key), store.revision], [undefined, ["a", "c", "b", "d"], 2]);
});

test("a transaction that is as deep as etcd admits needs permission for all its conditions and branches", () => {
  const { auth, apply } = member(-1);
  for (const name of ["root", "alice"]) {
    auth.addUser(AuthUserAddRequest.create({ name }));
    auth.addRole(name);
    auth.grantRole(name, name);
  }
  auth.grantPermission("alice", Permission.create({ key: utf8("a"), permType: PermissionType.READWRITE }));
  auth.enable();
  for (const [innermost, refusal] of [
    [{ failure: [putOf("a")] }, undefined],
    [{ failure: [putOf("b")] }, "PermissionDenied"],
    [{ compare: [{ key: utf8("b") }] }, "PermissionDenied"],
  ] as const)
    assert.equal(apply(RequestField.Txn, nestedTxn(4998, TxnRequest.encode(innermost)), "alice").error?.kind, refusal);
});
