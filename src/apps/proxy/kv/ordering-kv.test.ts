import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  ResponseHeader,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { CallScope } from "../call-scope.ts";
import type { KvLayer } from "./kv-layer.ts";
import { OrderingKv } from "./ordering-kv.ts";

const scope = new CallScope({ token: "", requireLeader: false });

/**
 * Fake members that respond with these revisions in order, repeating the last one. A linearizable count returns the
 * cluster's revision, or fails if there is none.
 */
function answering(revisions: number[], clusterRevision?: number): { kv: OrderingKv; asked: () => number } {
  let asked = 0;
  const header = (): ResponseHeader => {
    asked++;
    return ResponseHeader.create({ revision: revisions.length > 1 ? revisions.shift()! : revisions[0]! });
  };
  const below = {
    range: async ({ countOnly, serializable }: RangeRequest) => {
      if (!countOnly || serializable) return RangeResponse.create({ header: header() });
      if (clusterRevision === undefined) throw new Error("no leader");
      return RangeResponse.create({ header: ResponseHeader.create({ revision: clusterRevision }) });
    },
    put: () => Promise.resolve(PutResponse.create({ header: header() })),
    deleteRange: () => Promise.resolve(DeleteRangeResponse.create({ header: header() })),
    txn: () => Promise.resolve(TxnResponse.create({ header: header() })),
  } as unknown as KvLayer;
  return { kv: new OrderingKv(below, () => 3), asked: () => asked };
}

const revisionOf = async (kv: OrderingKv): Promise<number> =>
  (await kv.range(RangeRequest.create(), scope)).header!.revision;

test("a read that is older than the previous response is retried until a member is up to date", async () => {
  const { kv, asked } = answering([10, 7, 9, 10, 12]);
  assert.equal(await revisionOf(kv), 10);
  assert.equal(await revisionOf(kv), 10);
  assert.equal(asked(), 4);
  assert.equal(await revisionOf(kv), 12);
});

test("a read that is older than the last write is retried", async () => {
  const { kv } = answering([10, 8, 10, 11, 10, 11]);
  await kv.put(PutRequest.create(), scope);
  assert.equal(await revisionOf(kv), 10);
  await kv.deleteRange(DeleteRangeRequest.create(), scope);
  assert.equal(await revisionOf(kv), 11);
});

test("a read fails after five rounds if no member is up to date", async () => {
  const { kv, asked } = answering([10, 7]);
  await revisionOf(kv);
  await assert.rejects(revisionOf(kv), {
    message: "etcdclient: no cluster members have a revision higher than the previously received revision",
  });
  assert.equal(asked(), 1 + 5 * 3 + 1);
});

test("members that all lag are not mistaken for a restored cluster", async () => {
  const { kv } = answering([10, 7], 10);
  await revisionOf(kv);
  await assert.rejects(revisionOf(kv), /no cluster members/);
});

test("after a restore to an earlier revision, reads succeed and are ordered from that revision", async () => {
  const requestRange = RangeRequest.create({ key: Uint8Array.of(1) });
  const txn = TxnRequest.create({ success: [RequestOp.create({ requestRange })] });
  for (const read of [revisionOf, async (kv: OrderingKv) => (await kv.txn(txn, scope)).header!.revision]) {
    const { kv } = answering([10, ...Array<number>(2 * 16).fill(7), 6, 7], 7);
    await read(kv);
    assert.deepEqual(await Promise.all([read(kv), read(kv)]), [7, 7]);
  }
});

test("a transaction that writes is sent once, even to a cluster restored to an earlier revision", async () => {
  const { kv, asked } = answering([10, 7, 8, 10]);
  await revisionOf(kv);
  await kv.txn(TxnRequest.create({ success: [RequestOp.create({ requestPut: PutRequest.create() })] }), scope);
  assert.equal(asked(), 2);
  assert.equal((await kv.txn(TxnRequest.create(), scope)).header!.revision, 10);
});

test("a transaction with a nested write is sent once", async () => {
  const { kv, asked } = answering([10, 7, 10]);
  await revisionOf(kv);
  const requestTxn = TxnRequest.create({ failure: [RequestOp.create({ requestPut: PutRequest.create() })] });
  await kv.txn(TxnRequest.create({ success: [RequestOp.create({ requestTxn })] }), scope);
  assert.equal(asked(), 2);
});

test("a transaction that writes only in its failure branch is sent once", async () => {
  const { kv, asked } = answering([10, 7]);
  await revisionOf(kv);
  await kv.txn(TxnRequest.create({ failure: [RequestOp.create({ requestPut: PutRequest.create() })] }), scope);
  assert.equal(asked(), 2);
});

/** A layer that has seen revision 10 of a cluster that was restored to 7. Linearizable counts wait in `counts`. */
async function restored() {
  const member = { revision: 10 };
  const counts: { readonly scope: CallScope; readonly answer: () => void }[] = [];
  const range = async ({ countOnly }: RangeRequest, asking: CallScope): Promise<RangeResponse> => {
    const header = ResponseHeader.create(member);
    if (countOnly) await new Promise<void>((answer) => counts.push({ scope: asking, answer }));
    return RangeResponse.create({ header });
  };
  const kv = new OrderingKv({ range } as KvLayer, () => 3);
  await revisionOf(kv);
  member.revision = 7;
  return { kv, member, counts };
}

test("the check for a restore uses the client's token and requires a leader", async () => {
  const { kv, counts } = await restored();
  void kv.range(RangeRequest.create(), new CallScope({ token: "alice", requireLeader: false, deadlineMs: 5 }));
  await turn();
  const { token, deadlineMs, requireLeader } = counts[0]!.scope;
  assert.deepEqual([token, deadlineMs, requireLeader], ["alice", 5, true]);
});

test("a read that detects a restore late does not reset the order below newer responses", async () => {
  const { kv, member, counts } = await restored();
  const [first, second] = [revisionOf(kv), revisionOf(kv)];
  await turn();
  member.revision = 9;
  counts[0]!.answer();
  assert.equal(await first, 9);
  member.revision = 8;
  counts[1]!.answer();
  await turn();
  // Only a linearizable count could make the layer accept revision 8.
  assert.equal(await Promise.race([second, turn("asks")]), "asks");
});
