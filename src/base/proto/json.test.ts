import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { base64, base64Bytes } from "./base64.ts";
import { HealthCheckResponse, ServingStatus } from "./generated/health.ts";
import { Compare, PutRequest, RangeRequest, RequestOp, TxnRequest, WatchResponse } from "./generated/rpc.ts";

test("toJson omits zero fields, but writes zero oneof members and empty messages that are set", () => {
  assert.deepEqual(RangeRequest.toJson(RangeRequest.create()), {});
  assert.deepEqual(Compare.toJson(Compare.create({ version: 0 })), { version: "0" });
  assert.deepEqual(Compare.toJson(Compare.create({ value: new Uint8Array(0) })), { value: "" });
  const success = [RequestOp.create({ requestPut: PutRequest.create() }), RequestOp.create()];
  assert.deepEqual(TxnRequest.toJson(TxnRequest.create({ success })), { success: [{ request_put: {} }, {}] });
});

test("toJson writes 64-bit integers as decimal strings, even beyond 2^53", () => {
  assert.deepEqual(WatchResponse.toJson(WatchResponse.create({ watchId: -1, compactRevision: 2 ** 62 })), {
    watch_id: "-1",
    compact_revision: "4611686018427387904",
  });
});

test("toJson writes the maximum int64 exactly, not rounded up to 2^63", () => {
  const response = WatchResponse.create({ watchId: Number(2n ** 63n - 1n) });
  assert.deepEqual(WatchResponse.toJson(response), { watch_id: "9223372036854775807" });
});

test("toJson writes an enum value that has no name as a number", () => {
  assert.deepEqual(HealthCheckResponse.toJson({ status: 9 as ServingStatus }), { status: 9 });
  assert.deepEqual(HealthCheckResponse.toJson({ status: ServingStatus.SERVING }), { status: "SERVING" });
});

test("base64 matches Node's, and decodes both alphabets with full padding or none", () => {
  for (let length = 0; length < 70; length++) {
    const bytes = Uint8Array.from({ length }, (_, i) => (i * 151 + length * 7) & 255);
    const standard = Buffer.from(bytes).toString("base64");
    assert.equal(base64(bytes), standard);
    for (const text of [standard, standard.replace(/=+$/, ""), Buffer.from(bytes).toString("base64url")])
      assert.deepEqual(base64Bytes(text), bytes, text);
  }
  const large = new Uint8Array(50_000).map((_, i) => i * 31);
  assert.equal(base64(large), Buffer.from(large).toString("base64"));
  for (const text of ["Y", "YQ=", "YQ===", "Y=Q=", "YQ==YQ==", "=", "====", "Y*==", "+-==", "é"])
    assert.equal(base64Bytes(text), undefined, text);
  assert.deepEqual(base64Bytes("Y\nQ=="), undefined); // The length is five, so padding is not allowed.
  assert.deepEqual(base64Bytes("Y\nWFhYQ"), Uint8Array.of(97, 97, 97, 97));
});

test("the end of a long base64 text is accepted or rejected as it would be on its own", async () => {
  await fc.assert(
    fc.property(fc.array(fc.constantFrom(..."AQRw+/-_==\n !Ł".split("")), { maxLength: 8 }), (characters) => {
      const end = characters.join("");
      const alone = base64Bytes(end);
      const expected = alone && Uint8Array.of(...new Uint8Array(300).fill(97), ...alone);
      assert.deepEqual(base64Bytes("YWFh".repeat(100) + end), expected);
    }),
    { numRuns: 3000 },
  );
});
