import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall } from "../../../../test/support/fake-call.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { PutRequest, RangeRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { Member } from "../../member/member.ts";
import { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import { Store } from "../../state/mvcc/store.ts";
import type { WatchService } from "../grpc/watch.ts";
import { MemberKvServer } from "./kv-server.ts";
import type { MemberLeaseServer } from "./lease-server.ts";
import { MemberLocalKv } from "./local-kv-server.ts";

test("the reads of a thousand lock waiters are spread over many iterations, and skipped for disconnected clients", async () => {
  let nowMs = 0;
  let turns = 0;
  const member = {
    clock: {
      // Each read takes one millisecond.
      now: () => nowMs++,
      nextTurn: (callback: () => void) =>
        setImmediate(() => {
          turns++;
          callback();
        }),
    },
    config: { maxTxnOps: 128 },
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 3),
    state: {
      store: new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c }),
      auth: { enabled: false },
    },
    linearizableRead: () => Promise.resolve(),
  } as unknown as Member;
  const parts = { kv: new MemberKvServer(member), leases: {} as MemberLeaseServer, watches: {} as WatchService };
  const local = new MemberLocalKv(member, parts);
  const line = RangeRequest.create({ key: utf8("lock/"), rangeEnd: utf8("lock0") });
  const answers = await Promise.all(Array.from({ length: 1000 }, () => local.range(line, undefined)));
  assert.equal(answers.length, 1000);
  assert.ok(turns >= 250, `${turns} turns`);
  const call = new FakeCall();
  const late = local.range(line, undefined, call);
  call.cancel();
  await assert.rejects(late, /canceled/);
});

test("a lock's key is not proposed if it exceeds the quota", async () => {
  const noSpaceRefusal = async (): Promise<Error> => etcdError("NoSpace");
  const kv = { txnOpsMax: 128, hasSpaceForTxn: () => false, noSpaceRefusal } as unknown as MemberKvServer;
  const local = new MemberLocalKv({} as Member, { kv, leases: {} as MemberLeaseServer, watches: {} as WatchService });
  const success = [RequestOp.create({ requestPut: PutRequest.create({ key: utf8("lock/1") }) })];
  await assert.rejects(local.txn(TxnRequest.create({ success }), undefined), { kind: "NoSpace" });
});

/** Builds the in-process key space of a member with an empty store. */
function localKvOf(linearizableRead: () => Promise<void>, auth: object = { enabled: false }): MemberLocalKv {
  const member = {
    clock: { now: () => 0, nextTurn: setImmediate },
    config: { maxTxnOps: 128 },
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 3),
    state: { store: new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c }), auth },
    linearizableRead,
  } as unknown as Member;
  const parts = { kv: new MemberKvServer(member), leases: {} as MemberLeaseServer, watches: {} as WatchService };
  return new MemberLocalKv(member, parts);
}

test("an in-process range fails if its linearizable read fails", async () => {
  const local = localKvOf(() => Promise.reject(etcdError("NoLeader")));
  await assert.rejects(local.range(RangeRequest.create({ key: utf8("lock/1") }), undefined), { kind: "NoLeader" });
});

test("an in-process range rejects a caller that was identified before users or roles changed", async () => {
  const local = localKvOf(() => Promise.resolve(), {
    enabled: false,
    access: { refuseStale: () => "AuthOldRevision" },
  });
  const reading = local.range(RangeRequest.create({ key: utf8("lock/1") }), { username: "alice", revision: 1 });
  await assert.rejects(reading, { kind: "AuthOldRevision" });
});
