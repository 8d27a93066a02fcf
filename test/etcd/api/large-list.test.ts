/** Lists bigger than any buffer arrive whole, from a server in this process over a real socket. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { PutRequest, RangeRequest, RangeResponse, TxnRequest } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";

test("a list of tens of megabytes arrives whole, also several at once", { timeout: 180_000 }, async () => {
  const etcd = await startEtcd();
  const channel = await GrpcChannel.dial({
    clock: new NodeClock(),
    address: { host: "127.0.0.1", port: etcd.port },
    limits: { messageBytesMax: 2 ** 31 - 1 },
  });
  try {
    const keys = 20_000;
    const value = new Uint8Array(500).fill(120);
    for (let i = 0; i < keys; i += 100) {
      const success = Array.from({ length: 100 }, (_, j) => ({
        requestPut: { key: utf8(`/k/${String(i + j).padStart(8, "0")}`), value },
      }));
      await channel.unary("/etcdserverpb.KV/Txn", TxnRequest.encode({ success }), { timeoutMs: 60_000 });
    }
    const list = async (init: Partial<RangeRequest>): Promise<RangeResponse> =>
      RangeResponse.decode(
        await channel.unary(
          "/etcdserverpb.KV/Range",
          RangeRequest.encode({ key: utf8("/"), rangeEnd: utf8("0"), ...init }),
          { timeoutMs: 60_000 },
        ),
      );
    for (const response of await Promise.all([list({}), list({ serializable: true }), list({})])) {
      assert.equal(response.kvs.length, keys);
      assert.equal(response.count, keys);
      assert.ok(response.kvs.every((kv) => kv.value.length === value.length));
    }
    const some = await list({ limit: 5000 });
    assert.equal(some.kvs.length, 5000);
    assert.equal(some.count, keys);
    assert.equal(some.more, true);
  } finally {
    channel.close();
    await etcd.close();
  }
});

test("consecutive responses that reuse one buffer each arrive intact", async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const address = { host: "127.0.0.1", port: etcd.port };
  // The sizes range from below the threshold for lent buffers to above the limit of a response that is built in one
  // step.
  const sizes = [1000, 40_000, 70_000, 300_000, 900_000, 1_200_000];
  const readers = sizes.map(async (bytes, i) => {
    const channel = await GrpcChannel.dial({ clock: new NodeClock(), address });
    const range = { key: utf8(`${i}/`), rangeEnd: utf8(`${i}0`) };
    const value = Buffer.alloc(bytes, i + 1);
    await channel.unary("/etcdserverpb.KV/Put", PutRequest.encode({ key: range.key, value }));
    for (let round = 0; round < 20; round++) {
      const asked = Array.from({ length: 8 }, () =>
        channel.unary("/etcdserverpb.KV/Range", RangeRequest.encode(range)),
      );
      for (const reply of await Promise.all(asked)) assert.ok(value.equals(RangeResponse.decode(reply).kvs[0]!.value));
    }
    channel.close();
  });
  await Promise.all(readers);
});
