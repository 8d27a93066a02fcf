import assert from "node:assert/strict";
import { test } from "node:test";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { concatBytes, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import {
  Compare,
  CompareTarget,
  RangeRequest,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import { ConditionalTxn } from "./conditional-txn.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { planReadonlyTxn } from "./txn.ts";

const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
const all = { key: utf8("k"), rangeEnd: utf8("l") };

interface Case {
  readonly isLastRewritten: boolean;
  /** The revision that the failure branch reads. Defaults to a future revision. */
  readonly otherRevision?: number;
}

/**
 * Plans a transaction that lists ten keys if no key was overwritten, and otherwise reads `otherRevision`. Its compare
 * takes several slices.
 */
function planned({ isLastRewritten, otherRevision = 99 }: Case): { store: Store; large: ConditionalTxn } {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  store.beginWrite();
  for (let i = 0; i < 10; i++) store.put(`k${i}`, utf8(`k${i}`), utf8("v"), 0n);
  store.endWrite();
  store.beginWrite();
  if (isLastRewritten) store.put("k9", utf8("k9"), utf8("v"), 0n);
  store.endWrite();
  const request = TxnRequest.create({
    compare: [Compare.create({ ...all, target: CompareTarget.VERSION, version: 1 })],
    success: [RequestOp.create({ requestRange: RangeRequest.create(all) })],
    failure: [RequestOp.create({ requestRange: RangeRequest.create({ ...all, revision: otherRevision }) })],
  });
  const { large } = planReadonlyTxn(store, request, header, { keys: 2, bytes: 1000, entries: 1000 });
  assert.ok(large instanceof ConditionalTxn);
  return { store, large };
}

function runTxn(given: Case): TxnResponse {
  const { store, large } = planned(given);
  try {
    while (!large.prepare(store.backend));
    const chunks: Uint8Array[] = [];
    while (!large.isWritten) chunks.push(large.nextChunk(store.backend, header)!);
    return TxnResponse.decode(concatBytes(chunks));
  } finally {
    large.close();
  }
}

test("an invalid revision in the branch that is not taken causes no error", () => {
  const { succeeded, responses } = runTxn({ isLastRewritten: false });
  assert.deepEqual([succeeded, responses[0]?.responseRange?.kvs.length], [true, 10]);
});

test("an invalid revision fails the transaction when the compare's last key selects that branch", () => {
  assert.throws(() => runTxn({ isLastRewritten: true }), { kind: "FutureRev" });
  assert.throws(() => runTxn({ isLastRewritten: true, otherRevision: -2 }), { kind: "Compacted" });
});

test("a transaction that is closed before its branch is known no longer blocks compaction", () => {
  const { store, large } = planned({ isLastRewritten: true, otherRevision: 2 });
  assert.deepEqual([large.prepare(store.backend), store.isHeldBelow(Number.POSITIVE_INFINITY)], [false, true]);
  large.close();
  assert.equal(store.isHeldBelow(Number.POSITIVE_INFINITY), false);
});

test("until its branch is known, a transaction takes no memory for the ranges of its branches", () => {
  const { store } = planned({ isLastRewritten: false });
  const heldBytes = (successes: number, failures: number): number => {
    const ranges = (length: number) => Array.from({ length }, () => ({ requestRange: all }));
    const compare = [{ ...all, target: CompareTarget.VERSION, version: 1 }];
    const request = TxnRequest.encode({ compare, success: ranges(successes), failure: ranges(failures) });
    const slice = { keys: 2, bytes: 1000, entries: 1000 };
    return planReadonlyTxn(store, TxnRequest.decode(request), header, slice).large!.heldBytes;
  };
  assert.equal(heldBytes(200, 300), 0);
});

test("a transaction of many gets holds little more than its response", () => {
  const { store } = planned({ isLastRewritten: false });
  const success = Array.from({ length: 4000 }, () => ({ requestRange: { ...all, limit: 1 } }));
  const large = planReadonlyTxn(store, TxnRequest.decode(TxnRequest.encode({ success })), header).large!;
  let heldBytesMax = 0;
  while (!large.prepare(store.backend)) heldBytesMax = Math.max(heldBytesMax, large.heldBytes);
  const bytes = large.messageBytes(header);
  assert.ok(heldBytesMax > bytes / 2 && heldBytesMax < bytes + 10_000, `${heldBytesMax} for ${bytes}`);
  let chunks = 0;
  while (large.nextChunk(store.backend, header) !== undefined) chunks++;
  assert.ok(chunks <= 1 + bytes / 200_000, `${chunks} chunks`);
  large.close();
});
