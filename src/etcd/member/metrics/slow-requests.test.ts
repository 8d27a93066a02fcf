import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { concatBytes, utf8 } from "../../../base/bytes.ts";
import type { Logger } from "../../../base/io/logger.ts";
import {
  DeleteRangeRequest,
  DeleteRangeResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import type { MemberMetrics } from "./member-metrics.ts";
import { SlowRequests } from "./slow-requests.ts";

test("the statistics of a slow call are computed without decoding the keys in its response", () => {
  const said: unknown[] = [];
  const logger = { warn: (_: string, fields: object) => said.push(fields) } as unknown as Logger;
  const config = { warningApplyDurationMs: 100, warningUnaryRequestDurationMs: 300 };
  const slowness = { warn: (_: unknown, event: { fields(): object }) => void said.push(event.fields()) };
  const slow = new SlowRequests({ clock: new HandClock(), logger, metrics: {} as MemberMetrics, slowness, config });
  const countsOf = (method: string, request: Uint8Array, response: Uint8Array): unknown[] => {
    said.length = 0;
    slow.unary(`/etcdserverpb.KV/${method}`, request, { response, tookMs: 400, remoteAddress: "" });
    const fields = said[0] as Record<string, unknown>;
    return [fields["request count"], fields["response count"], fields["response size"]];
  };
  const key = utf8("k");
  // Field 2 or 3 with a KeyValue that cannot be decoded.
  const garbage = (field: number): Uint8Array => new Uint8Array([(field << 3) | 2, 1, 0xff]);
  const deleted = concatBytes([DeleteRangeResponse.encode({ deleted: 300 }), garbage(3)]);
  assert.deepEqual(countsOf("DeleteRange", DeleteRangeRequest.encode({ key }), deleted), [0, 300, 6]);
  const range = concatBytes([garbage(2), RangeResponse.encode({ count: 7 })]);
  assert.deepEqual(countsOf("Range", RangeRequest.encode({ key }), range), [0, 7, 5]);
  const txn = TxnRequest.encode({ success: [{ requestRange: { key } }, { requestRange: { key } }], failure: [] });
  assert.deepEqual(countsOf("Txn", txn, TxnResponse.encode({ succeeded: true })), [2, 0, 2]);
  assert.deepEqual(countsOf("Txn", txn, new Uint8Array(0)), [0, 0, 0]);
  // The request's operations are not decoded either, except for those that the summary shows.
  const long = concatBytes([Buffer.alloc(200_000, Uint8Array.of(0x1a, 0)), garbage(3)]);
  assert.deepEqual(countsOf("Txn", long, new Uint8Array(0)), [100_001, 0, 0]);
});
