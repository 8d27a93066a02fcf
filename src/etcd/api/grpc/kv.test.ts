import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, OpenGate } from "../../../../test/support/fake-call.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { RangeRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { UnaryMethod } from "../../../wire/grpc/server-call.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import { Store } from "../../state/mvcc/store.ts";
import { kvMethods } from "./kv.ts";
import type { KvServer } from "./kv-server.ts";

const requestRange = RangeRequest.create({ key: utf8("a") });
const READS: Readonly<Record<string, Uint8Array>> = {
  Range: RangeRequest.encode(requestRange),
  Txn: TxnRequest.encode(TxnRequest.create({ success: [RequestOp.create({ requestRange })] })),
};

for (const [name, request] of Object.entries(READS)) {
  test(`${name}: the caller is identified after the read's wait, so a user change during the wait is seen`, () => {
    const gate = new OpenGate();
    const waiting: (() => void)[] = [];
    const callers: (AuthInfo | undefined)[] = [];
    const noteCaller = (identity: AuthInfo | undefined): void => void callers.push(identity);
    const server: Partial<KvServer> = {
      store: new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c }),
      header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }),
      txnOpsMax: 128,
      hasSpaceForTxn: () => true,
      waitRead: (settle) => void waiting.push(() => settle(undefined)),
      waitTurn: (settle) => settle(undefined),
      checkRange: noteCaller,
      checkTxn: noteCaller,
      checkIdentityFresh: noteCaller,
      observe: () => undefined,
      now: () => 0,
    };
    const method = kvMethods(gate, server as KvServer).get(`/etcdserverpb.KV/${name}`) as UnaryMethod;
    const call = new FakeCall();
    gate.identity = { username: "alice", revision: 1 };
    method.handle(call, request);
    const now = { username: "alice", revision: 2 };
    gate.identity = now;
    for (const settle of waiting) settle();
    assert.equal(call.error, undefined);
    assert.equal(call.sent.length, 1);
    assert.deepEqual(callers, [now, now]);
  });
}

test("transactions that wait for authentication or a read index survive reuse of the receive buffer", () => {
  const waiting: (() => void)[] = [];
  const seen: Uint8Array[] = [];
  const gate = new OpenGate();
  gate.identify = (_call, settle) => void waiting.push(() => settle(undefined, undefined));
  const server: Partial<KvServer> = {
    txnOpsMax: 128,
    hasSpaceForTxn: () => true,
    now: () => 0,
    waitRead: (_settle, _call, read) => void waiting.push(() => seen.push(TxnRequest.encode(read as TxnRequest))),
    propose: (_field, write) => void seen.push(write),
  };
  const method = kvMethods(gate, server as KvServer).get("/etcdserverpb.KV/Txn") as UnaryMethod;
  const requests = [READS["Txn"]!, TxnRequest.encode({ success: [{ requestPut: { key: utf8("a") } }] })];
  const received = new Uint8Array(100);
  for (const request of requests) {
    received.set(request, 10);
    method.handle(new FakeCall(), received.subarray(10, 10 + request.length));
    received.fill(0);
  }
  for (const goOn of waiting) goOn();
  assert.deepEqual(seen, requests);
});
