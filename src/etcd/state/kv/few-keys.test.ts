import assert from "node:assert/strict";
import { test } from "node:test";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { Compare, RangeRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import { hasShortResponse, readsFewKeys } from "./few-keys.ts";

/** A store with a hundred small values under the prefix "k", and one large value. */
function filledStore(): Store {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  store.beginWrite();
  for (let i = 0; i < 100; i++) store.put(`k${i}`, utf8(`k${i}`), utf8("v"), 0n);
  store.put("large", utf8("large"), new Uint8Array(100_000), 0n);
  store.endWrite();
  return store;
}

const one = RangeRequest.create({ key: utf8("k1") });
const hundred = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l") });
const large = RangeRequest.create({ key: utf8("large") });
const opsOf = (...ranges: RangeRequest[]): RequestOp[] =>
  ranges.map((requestRange) => RequestOp.create({ requestRange }));

test("a transaction reads few keys only if its compares and both branches together do", () => {
  const store = filledStore();
  const isFew = (txn: Partial<TxnRequest>): boolean => readsFewKeys(store, TxnRequest.create(txn));
  assert.equal(
    isFew({ compare: [Compare.create({ key: one.key })], success: opsOf(one, { ...hundred, limit: 5 }) }),
    true,
  );
  assert.equal(isFew({ success: opsOf(one), failure: opsOf(hundred) }), false);
  assert.equal(isFew({ success: opsOf(...Array<RangeRequest>(40).fill(one)) }), false);
  assert.equal(isFew({ compare: [Compare.create({ key: hundred.key, rangeEnd: hundred.rangeEnd })] }), false);
});

test("a response counts as short unless it may contain a large value or many small ones", () => {
  const store = filledStore();
  const requests: [request: RangeRequest | TxnRequest, isShort: boolean][] = [
    [one, true],
    [large, false],
    [hundred, false],
    [{ ...hundred, countOnly: true }, true],
    [TxnRequest.create({ success: opsOf(one, one) }), true],
    [TxnRequest.create({ success: opsOf(one), failure: opsOf(large) }), false],
  ];
  for (const [i, [request, isShort]] of requests.entries())
    assert.equal(hasShortResponse(store, request), isShort, `${i}`);
});
