/** Tests reading a whole range at one revision over connections that break. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { CutProxy } from "../../../test/support/cut-proxy.ts";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { startLocalProxy } from "../../../test/support/local-proxy.ts";
import { utf8, utf8Text } from "../../base/bytes.ts";
import { type EtcdErrorName, etcdError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { KVService, RangeRequest, RangeResponse, RangeStreamResponse } from "../../base/proto/generated/rpc.ts";
import { startEtcd } from "../../start/index.ts";
import type { GrpcMethod, ServerCall } from "../../wire/grpc/server-call.ts";
import { EtcdClient } from "../etcd-client.ts";
import type { KeyValue } from "./key-value.ts";
import { op } from "./operation.ts";

test("entries() keeps its first revision when it resumes on another connection", async () => {
  const etcd = await startEtcd();
  const proxy = await CutProxy.start(etcd.port);
  const writer = new EtcdClient({ endpoints: etcd.clientUrl });
  const reader = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  const value = "x".repeat(100_000);
  const keys = Array.from({ length: 200 }, (_, i) => `k/${i + 100}`);
  try {
    for (let i = 0; i < keys.length; i += 10) {
      const writes = keys.slice(i, i + 10).map((key) => op.put(key, value));
      await writer
        .txn()
        .then(...writes)
        .commit();
    }
    for (const by of ["stream", "page"] as const) {
      const told: string[] = [];
      for await (const { key } of reader.entries({ prefix: "k/" }, { by, pageSize: 10 })) {
        told.push(key);
        if (told.length !== 5) continue;
        await writer.put(`k/late/${by}`, "late");
        proxy.cut();
      }
      assert.deepEqual(
        told.filter((key) => !key.startsWith("k/late/") || key.endsWith(by)),
        keys,
        by,
      );
    }
  } finally {
    await reader.close();
    await writer.close();
    await proxy.close();
    await etcd.close();
  }
});

/**
 * A client of two members: one has the keys a, b and c, and the other rejects all reads. `refusals` counts the
 * rejections.
 */
async function besideRefusing(
  t: TestContext,
  refusal: EtcdErrorName,
): Promise<{ client: EtcdClient; refusals: () => number }> {
  let refusals = 0;
  const refuse = (call: ServerCall): void => {
    refusals++;
    call.fail(etcdError(refusal));
  };
  const other = await echoTransport({
    router: new Map<string, GrpcMethod>([[KVService.range.path, { kind: "unary", handle: refuse }]]),
  });
  const etcd = await startEtcd();
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  t.after(() => Promise.all([client.close(), etcd.close(), other.transport.close(0)]));
  for (const key of ["a", "b", "c"]) await client.put(key, "");
  const endpoint = `127.0.0.1:${other.port}`;
  client.setEndpoints([etcd.clientUrl, endpoint]);
  // After this, both members are connected.
  await assert.rejects(client.maintenance.status({ endpoint }), { code: GrpcCode.Unimplemented });
  return { client, refusals: () => refusals };
}

async function keysOf(entries: AsyncIterable<KeyValue>): Promise<string> {
  let keys = "";
  for await (const { key } of entries) keys += key;
  return keys;
}

test("one timeout covers all attempts to start entries()", async (t) => {
  const refuse = (call: ServerCall): void => void setTimeout(() => call.fail(etcdError("Timeout")), 50);
  const { transport, port } = await echoTransport({
    router: new Map<string, GrpcMethod>([[KVService.range.path, { kind: "unary", handle: refuse }]]),
  });
  t.after(() => transport.close(0));
  await using client = new EtcdClient({ endpoints: `127.0.0.1:${port}`, timeoutMs: 300 });
  await assert.rejects(keysOf(client.entries({ prefix: "" })), { kind: "CallTimeout" });
});

test("entries() moves away from a partitioned member after its first timeout", async (t) => {
  const { client, refusals } = await besideRefusing(t, "Timeout");
  for (let i = 0; i < 2; i++) assert.equal(await keysOf(client.entries({ prefix: "" })), "abc");
  assert.ok(refusals() > 0 && refusals() <= 2, `it was asked ${refusals()} times`);
});

test("serializable entries() skips a member that has not reached the first page's revision", async (t) => {
  const { client, refusals } = await besideRefusing(t, "FutureRev");
  // Repeat until round-robin sends the first page to the other member.
  while (refusals() === 0) await client.get("a").catch(() => undefined);
  const options = { by: "page", pageSize: 1, serializable: true } as const;
  assert.equal(await keysOf(client.entries({ prefix: "" }, options)), "abc");
  await assert.rejects(keysOf(client.entries({ prefix: "" }, { ...options, revision: 99 })), { kind: "FutureRev" });
});

test("entries() falls back to pages without RangeStream, as before etcd 3.7 and behind a proxy", async (t) => {
  const etcd = await startEtcd();
  const proxy = await startLocalProxy([etcd.clientUrl]);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  t.after(() => Promise.all([client.close(), proxy.close(), etcd.close()]));
  for (const key of ["a", "b", "c"]) await client.put(key, "");
  await assert.rejects(keysOf(client.entries({ prefix: "" }, { by: "stream" })), { code: GrpcCode.Unimplemented });
  assert.equal(await keysOf(client.entries({ prefix: "" }, { pageSize: 2 })), "abc");
  assert.equal(await keysOf(client.entries({ prefix: "" }, { pageSize: 1, limit: 2 })), "ab");
});

test("entries() whose stream breaks after each key repeats no key, respects its limit, and keeps one revision", async (t) => {
  const revisions = new Set<number>();
  const limits: number[] = [];
  const oneKey = (call: ServerCall): void => {
    call.onMessage = (message) => {
      const { key, revision, limit } = RangeRequest.decode(message);
      revisions.add(revision);
      const next = ["a", "b", "c"].find((name) => name >= utf8Text(key));
      if (next === undefined) return call.end();
      limits.push(limit);
      call.send(RangeStreamResponse.encode({ rangeResponse: { kvs: [{ key: utf8(next) }] } }));
      call.fail(etcdError("Timeout"));
    };
  };
  const { transport, port } = await echoTransport({
    router: new Map<string, GrpcMethod>([
      [
        KVService.range.path,
        { kind: "unary", handle: (call) => call.reply(RangeResponse.encode({ header: { revision: 7 } })) },
      ],
      [KVService.rangeStream.path, { kind: "stream", open: oneKey }],
    ]),
  });
  t.after(() => transport.close(0));
  await using client = new EtcdClient({ endpoints: `127.0.0.1:${port}`, retryDelayMs: 0 });
  assert.equal(await keysOf(client.entries({ prefix: "" }, { limit: 2 })), "ab");
  assert.equal(await keysOf(client.entries("b", { by: "stream" })), "b");
  assert.deepEqual([limits, [...revisions]], [[2, 1, 0], [7]]);
});
