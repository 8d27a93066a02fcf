/** Every member applies an admitted request, and again at each start. So no such request may crash the process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { PutRequest } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";
import { delimited, nestedGroups, nestedTxn } from "../../support/nested-messages.ts";

const put = (lease: bigint): Uint8Array => PutRequest.encode({ key: utf8("k"), lease });
const txnOf = (op: Uint8Array): Uint8Array => delimited(2, delimited(2, op));

test("requests at the nesting limit are applied and logged, and deeper ones are rejected", async (t) => {
  await using etcd = await startEtcd({
    config: { maxTxnOps: 100_000, warningApplyDurationMs: 1e-6, warningUnaryRequestDurationMs: 1e-6 },
  });
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port: etcd.port } });
  t.after(() => channel.close());
  const outcome = (method: string, request: Uint8Array): Promise<string> =>
    channel.unary(`/etcdserverpb.KV/${method}`, request, { timeoutMs: 10_000 }).then(() => "OK", String);

  for (const [lease, expected] of [
    [5n, /lease not found/],
    [0n, /^OK$/],
  ] as const) {
    const withGroups = (levels: number): Uint8Array => Buffer.concat([put(lease), nestedGroups(levels)]);
    for (const levels of [1000, 10_001]) assert.match(await outcome("Put", withGroups(levels)), expected);
    assert.match(await outcome("Put", withGroups(10_002)), /error unmarshalling/);
    assert.match(await outcome("Txn", nestedTxn(499, txnOf(withGroups(10_001)))), expected);
    for (const levels of [500, 20_000])
      assert.match(await outcome("Txn", nestedTxn(levels, txnOf(put(lease)))), /error unmarshalling/);
  }
});
