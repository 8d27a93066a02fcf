/** The leases in keys-only ranges, with the real lessor. Random requests and transactions: `kv-model.test.ts`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { concatBytes, EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import {
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  SortOrder,
  SortTarget,
} from "../../../base/proto/generated/rpc.ts";
import { Lessor } from "../lease/lessor.ts";
import { StagedWrite } from "../mvcc/staged-write.ts";
import { Store } from "../mvcc/store.ts";
import { LargeRange } from "./large-range.ts";
import { encodeRangeResponse, executeRange } from "./range.ts";
import { RangeStream } from "./range-stream.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";

const LEASES = [0n, 7n, -1n, 0x7fff_ffff_8000_0001n];
const KEYS = Array.from({ length: 1500 }, (_, i) => `k${String(i).padStart(4, "0")}`);
const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
const all = { key: utf8("k"), rangeEnd: utf8("l") };

function leasedStore(): Store {
  const backend = new MemoryBackend();
  const leases = new Lessor({ backend, minTtlSeconds: 1 });
  for (const id of LEASES.slice(1)) leases.grant(id, 60, 0);
  return new Store({ backend, leases, crc32c });
}

/** Puts all keys in one revision. */
function put(store: Store, keys: readonly string[], leaseOf: (i: number) => bigint): void {
  store.beginWrite();
  for (const [i, key] of keys.entries()) store.put(key, utf8(key), utf8("v"), leaseOf(i));
  store.endWrite();
}

const atOnce = (store: Store, request: RangeRequest): RangeResponse =>
  RangeResponse.decode(encodeRangeResponse(executeRange(store, request), header));

function finish(range: LargeRange, reader: Parameters<LargeRange["prepare"]>[0]): RangeResponse {
  while (!range.prepare(reader));
  const chunks: Uint8Array[] = [];
  while (!range.isWritten) chunks.push(range.nextChunk(reader, header)!);
  return RangeResponse.decode(concatBytes(chunks));
}

const leasesOf = ({ kvs }: Pick<RangeResponse, "kvs">): string[] => kvs.map((kv) => `${latin1(kv.key)} ${kv.lease}`);

test("a keys-only range returns the same leases as a plain range: small, sliced or streamed, at any revision and in any order", () => {
  const store = leasedStore();
  put(store, KEYS, (i) => LEASES[i % 4]!);
  put(store, KEYS.slice(500, 1000), (i) => LEASES[i % 3]!);
  store.deleteKeys(KEYS.slice(900, 1100));
  const orders = [{}, { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND, limit: 700 }];
  const spans = [all, { key: utf8("k0001") }, { key: utf8("k1499"), rangeEnd: Uint8Array.of(0) }];
  for (const revision of [2, 3, 4])
    for (const fields of spans.flatMap((span) => orders.map((order) => ({ ...span, ...order, revision })))) {
      const expected = leasesOf(atOnce(store, RangeRequest.create(fields)));
      const request = RangeRequest.create({ ...fields, keysOnly: true });
      assert.deepEqual(leasesOf(atOnce(store, request)), expected);
      assert.deepEqual(leasesOf(finish(new LargeRange(store, request, revision), store.backend)), expected);
      if (request.limit > 0) continue;
      const streamed: string[] = [];
      for (const stream = new RangeStream(store, request, 10_000); !stream.isDone;) {
        const chunk = stream.step(header);
        if (chunk !== undefined) streamed.push(...leasesOf(RangeStreamResponse.decode(chunk).rangeResponse!));
      }
      assert.deepEqual(streamed, expected);
    }
  assert.equal(store.isHeldBelow(5), false);
});

test("a large keys-only range holds its revision and returns that revision's leases while its keys change", () => {
  const store = leasedStore();
  put(store, KEYS, () => 7n);
  const range = new LargeRange(store, RangeRequest.create({ ...all, keysOnly: true }), 2);
  range.prepare(store.backend);
  put(store, KEYS, () => 0n);
  while (!range.prepare(store.backend)) assert.ok(store.isHeldBelow(3));
  assert.deepEqual(new Set(finish(range, store.backend).kvs.map(({ lease }) => lease)), new Set([7n]));
});

test("a staged write sees the leases of its own puts, while other readers see the old leases", () => {
  const store = leasedStore();
  put(store, ["k"], () => 7n);
  const write = new StagedWrite(store);
  write.put("k", utf8("k"), EMPTY_BYTES, -1n);
  const request = RangeRequest.create({ ...all, keysOnly: true });
  assert.deepEqual(leasesOf(finish(new LargeRange(store, request, 3), write.reader)), ["k -1"]);
  assert.deepEqual(leasesOf(atOnce(store, request)), ["k 7"]);
});

test("a keys-only range without leases reads no value, looks up no lease, and allocates no memory for leases", (t) => {
  const store = leasedStore();
  put(store, KEYS, () => 0n);
  const request = RangeRequest.create({ ...all, keysOnly: true });
  const heldBytes = (): number => {
    const range = new LargeRange(store, request, store.revision);
    finish(range, store.backend);
    return range.heldBytes;
  };
  put(store, ["j", "l"], () => 7n);
  const calls = [t.mock.method(store, "storedAt"), t.mock.method(store.leases, "leaseOf")];
  const plainBytes = heldBytes();
  atOnce(store, request);
  assert.deepEqual(
    calls.map(({ mock }) => mock.callCount()),
    [0, 0],
  );
  put(store, KEYS.slice(0, 1), () => 7n);
  assert.ok(heldBytes() > plainBytes);
});
