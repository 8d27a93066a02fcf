import assert from "node:assert/strict";
import { test } from "node:test";
import { applyTxn } from "../../../../test/support/apply-txn.ts";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { CountingBackend } from "../../../../test/support/memory-backend.ts";
import { concatBytes, equalBytes, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { SortOrder, SortTarget, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { CompactionStep } from "../mvcc/compaction.ts";
import { Store } from "../mvcc/store.ts";
import type { Applied } from "./applied.ts";
import { EncodedChunks, inOneBuffer } from "./encoded-chunks.ts";
import { LargeRange } from "./large-range.ts";
import { LargeWriteResponse } from "./large-write-response.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { TxnInSteps } from "./txn.ts";

const KEYS = 100;
const VALUE_BYTES = 10_000;
const ALL = { key: utf8("k"), rangeEnd: utf8("l") };
const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 1);

type Ops = NonNullable<Parameters<typeof TxnRequest.encode>[0]["success"]>;

const put = (key: string) => ({ requestPut: { key: utf8(key), value: utf8("put") } });
const list = (more = {}) => ({ requestRange: { ...ALL, ...more } });
const txnOf = (success: Ops): TxnRequest => TxnRequest.decode(TxnRequest.encode({ success }));

function overwrite(store: Store, round: number): void {
  store.beginWrite();
  for (let i = 0; i < KEYS; i++) store.put(`k${i}`, utf8(`k${i}`), new Uint8Array(VALUE_BYTES).fill(round - i), 0n);
  store.endWrite();
}

/** Returns a filled store at revision 3. */
function filled(responseBytesMax = Number.POSITIVE_INFINITY): { store: Store; backend: CountingBackend } {
  const backend = new CountingBackend();
  const store = new Store({ backend, leases: new MapLeases(), crc32c, responseBytesMax });
  for (const round of [1, 2]) overwrite(store, round);
  return { store, backend };
}

function staged(store: Store, success: Ops): Applied {
  const write = new TxnInSteps(store, txnOf(success), true, 20);
  while (!write.step());
  return write.finish(header);
}

function responseOf(store: Store, success: Ops): LargeWriteResponse {
  const { response } = staged(store, success);
  assert.ok(response instanceof EncodedChunks && response.unreadLists.length > 0);
  return new LargeWriteResponse(store, response);
}

const CASES: Record<string, Ops> = {
  "behind a put": [put("x"), list()],
  "in front of a put of one of its keys": [list(), put("k5")],
  "between a put and the deletion of all": [
    put("k5"),
    list(),
    { requestDeleteRange: { key: ALL.key, rangeEnd: utf8("\0") } },
  ],
  "of an older revision": [put("x"), list({ revision: 2 })],
  "sorted and limited": [put("k5"), list({ sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND, limit: 50 })],
  "several, nested, among short and empty ones": [
    list({ limit: 2 }),
    { requestTxn: { success: [list(), put("k7"), list({ countOnly: true })] } },
    { requestPut: { key: utf8("k8"), prevKv: true } },
    list(),
    { requestRange: { key: utf8("none") } },
  ],
};

for (const [name, success] of Object.entries(CASES)) {
  const expected = inOneBuffer(applyTxn(filled().store, txnOf(success), header).response!);

  test(`a large range in a write returns the state at its position in the transaction, despite later writes and compactions: ${name}`, async () => {
    const { store, backend } = filled();
    const large = responseOf(store, success);
    overwrite(store, 3);
    store.scheduleCompaction(large.atRevision + 1);
    store.scheduleCompaction(store.revision);
    assert.equal(compactionStep(store, 1000), CompactionStep.Waiting);
    backend.endBatch();
    const reader = await backend.pin();
    assert.ok(large.prepare());
    while (store.compaction !== undefined) assert.notEqual(compactionStep(store, 1000), CompactionStep.Waiting);
    const chunks: Uint8Array[] = [];
    while (!large.isWritten) chunks.push(large.nextChunk(reader, header, 30_000)!);
    assert.equal(large.nextChunk(reader, header), undefined);
    assert.ok(chunks.every(({ length }) => length < 30_000 + 2 * VALUE_BYTES));
    assert.equal(large.messageBytes(), expected.length);
    assert.ok(equalBytes(concatBytes(chunks), expected));
  });

  test(`a write's response can be read without a pinned reader until its atRevision is compacted away: ${name}`, () => {
    const { store, backend } = filled();
    const large = responseOf(store, success);
    store.scheduleCompaction(large.atRevision);
    while (store.compaction !== undefined) assert.notEqual(compactionStep(store, 1000), CompactionStep.Waiting);
    const chunks: Uint8Array[] = [];
    while (!large.isWritten) chunks.push(large.nextChunk(backend, header)!);
    assert.ok(equalBytes(concatBytes(chunks), expected));
  });
}

test("a write neither reads nor buffers the values of a large range", () => {
  const { store, backend } = filled(300_000);
  backend.reads = 0;
  const large = responseOf(store, [put("x"), list()]);
  assert.equal(backend.reads, 0);
  assert.ok(large.messageBytes() > KEYS * VALUE_BYTES && large.heldBytes < 300_000);
});

test("a range result that is smaller than its per-key metadata is encoded immediately", () => {
  const { response } = staged(filled().store, [put("x"), list({ keysOnly: true }), list({ limit: 10 })]);
  assert.ok(response instanceof EncodedChunks);
  assert.deepEqual(response.unreadLists, []);
});

test("the per-key metadata of a write's ranges counts towards its limit, and is freed when the response is rejected", (t) => {
  const { mock: closed } = t.mock.method(LargeRange.prototype, "close");
  const { response, events, error } = staged(filled(300_000).store, [
    put("x"),
    list(),
    { requestTxn: { success: [list()] } },
  ]);
  assert.deepEqual([response, events.length, closed.callCount()], [undefined, 1, 2]);
  assert.match(String(error?.message), /larger than max \(2\d{6} vs\. 300000\)/);
});

test("a response that is closed before being sent frees its ranges and releases its revision", (t) => {
  const { store } = filled();
  const large = responseOf(store, [put("x"), list(), list()]);
  const { mock: closed } = t.mock.method(LargeRange.prototype, "close");
  assert.ok(store.isHeldBelow(store.revision));
  large.close();
  assert.deepEqual([store.isHeldBelow(Number.POSITIVE_INFINITY), closed.callCount()], [false, 2]);
  large.close();
});
