/** The console's server on a real member, without a browser. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { after, test } from "node:test";
import type { Child, Listing } from "../../../src/apps/console/protocol.ts";
import { startConsole } from "../../../src/apps/console/start-console.ts";
import { rawBytes } from "../../../src/base/text/raw-text.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { authorization, callConsole as call } from "../../support/console-process.ts";
import { jsonValue, message, protobufValue } from "../../support/kubernetes-values.ts";

const etcd = await startEtcd();
const cluster = { endpoints: [etcd.clientUrl] };
const client = new EtcdClient(cluster);
const options = { environment: processContext().environment, target: { cluster }, port: 0, assets: new Map() };
const reader = await startConsole({ ...options, allowWrites: false });
const writer = await startConsole({ ...options, allowWrites: true });
after(async () => {
  for (const each of [reader, writer, client, etcd]) await each.close();
});

async function send(path: string, headers: Record<string, string>, body = "{}"): Promise<IncomingMessage> {
  const [response] = await once(
    request(new URL(path, reader.url), { method: "POST", headers, agent: false }).end(body),
    "response",
  );
  return response.resume();
}

async function put(key: string, value: string | Uint8Array = ""): Promise<number> {
  return (await client.put(rawBytes(key), value)).header.revision;
}

async function allPages(page: (cursor: string | undefined) => Promise<Listing>, cursor?: string): Promise<Child[]> {
  const { children, next } = await page(cursor);
  return [...children, ...(next === undefined ? [] : await allPages(page, next))];
}

test("a call needs this console's token, a loopback Host and its own Origin", async () => {
  const token = authorization(reader.url);
  for (const [headers, status] of [
    [token, 200],
    [{ ...token, host: "localhost:9000", origin: "http://localhost:9000" }, 200],
    [{}, 401],
    [authorization(writer.url), 401],
    [{ ...token, origin: new URL(writer.url).origin }, 403],
    [{ ...token, origin: "null" }, 403],
    [{ ...token, host: "localhost.invalid" }, 403],
  ] as const)
    assert.equal((await send("/api/session", headers)).statusCode, status, JSON.stringify(headers));
  const policy = String((await send("/", {})).headers["content-security-policy"]);
  assert.match(policy, /default-src 'none'.*frame-ancestors 'none'/);
  assert.doesNotMatch(policy, /unsafe/);
});

test("malformed and oversized requests are refused", async () => {
  const token = authorization(reader.url);
  for (const body of [
    "",
    "null",
    "{",
    "{}",
    '{"key":1}',
    '{"key":""}',
    '{"key":"a","revision":-1}',
    '{"key":"a","x":1}',
  ])
    assert.equal((await send("/api/value", token, body)).statusCode, 400, body);
  assert.equal((await send("/api/constructor", token)).statusCode, 400);
  assert.equal((await send("/api/session", { ...token, "content-length": String(1 << 30) })).statusCode, 400);
});

test("without --allow-writes every write is refused, and only etcd dev controls members", async () => {
  const target = { key: "kept", revision: await put("kept") };
  await assert.rejects(call(reader.url, "put", { ...target, value: "x" }), { kind: "forbidden" });
  await assert.rejects(call(reader.url, "delete", target), { kind: "forbidden" });
  await assert.rejects(call(reader.url, "applyPlan", { id: (await call(reader.url, "undeletePlan", target)).id }), {
    kind: "forbidden",
  });
  await assert.rejects(call(writer.url, "controlMember", { id: "default", action: "wipe" }), { kind: "forbidden" });
  assert.equal((await call(reader.url, "count", {})).revision, target.revision);
});

test("an edit needs the current revision, keeps the lease, and never replaces protobuf", async () => {
  const lease = await client.lease(600);
  const { revision } = (await client.put("edit", "a", { lease: lease.id })).header;
  const edits = await Promise.allSettled(
    ["b", "c"].map((value) => call(writer.url, "put", { key: "edit", value, revision })),
  );
  assert.deepEqual(edits.map(({ status }) => status).sort(), ["fulfilled", "rejected"]);
  assert.equal((await client.get("edit"))?.lease, lease.id);
  await assert.rejects(call(writer.url, "put", { key: "edit", value: "", revision: 0 }), { kind: "conflict" });
  const pod = await put("pod", protobufValue({ apiVersion: "v1", kind: "Pod" }, message({})));
  await assert.rejects(call(writer.url, "put", { key: "pod", value: "{}", revision: pod }), { kind: "forbidden" });
});

test("a deletion and an undelete affect no more keys than were confirmed", async () => {
  const prefix = "gone/";
  const stale = await put("gone/a");
  await put("gone/b");
  await assert.rejects(call(writer.url, "delete", { prefix, revision: stale }), { kind: "conflict" });
  await put("gone/a");
  await assert.rejects(call(writer.url, "delete", { key: "gone/a", revision: stale }), { kind: "conflict" });
  const { count, revision } = await call(writer.url, "count", { prefix });
  await assert.rejects(call(writer.url, "delete", { prefix: "", revision }), { kind: "invalid" });
  await call(writer.url, "delete", { prefix, revision });
  const plan = async (): Promise<{ id: string }> => ({
    id: (await call(writer.url, "undeletePlan", { prefix, revision })).id,
  });
  await put("gone/b");
  const outdated = await plan();
  await client.delete("gone/b");
  await assert.rejects(call(writer.url, "applyPlan", outdated), { kind: "conflict" });
  assert.deepEqual(await call(writer.url, "applyPlan", await plan()), { written: count });
});

test("no response has a secret until it is revealed", async () => {
  const secret = "HIDDEN";
  const json = jsonValue(
    "Secret/a",
    { annotations: { applied: secret } },
    { data: { kind: secret }, stringData: { b: secret } },
  );
  const protobuf = protobufValue(
    { apiVersion: "v1", kind: "Secret" },
    message({ 1: message({ 1: "a" }), 2: message({ 1: "k", 2: secret }), 99: secret }),
  );
  const values = {
    "any/json": json,
    "any/protobuf": protobuf,
    "/registry/secrets/a/cut": json.slice(0, -3),
    "/registry/secrets/a/torn": protobuf.subarray(0, -3),
    "db/password": secret,
  };
  const leak = new RegExp([secret, btoa(secret), Buffer.from(secret).toString("hex")].join("|"));
  for (const [key, value] of Object.entries(values)) {
    await put(key, value);
    const params = { key, revision: await put(key, value), managedFields: true };
    await client.delete(key);
    for (const name of ["value", "change", "compareKey", "versions", "undeletePlan"] as const)
      for (const raw of [false, true])
        assert.doesNotMatch(JSON.stringify(await call(reader.url, name, { ...params, raw })), leak, `${name} ${key}`);
    assert.match(JSON.stringify(await call(reader.url, "value", { ...params, reveal: true })), leak, key);
  }
});

test("folders and searches list every key once across pages", async () => {
  const numbered = (prefix: string, length: number): string[] =>
    Array.from({ length }, (_, i) => `${prefix}${1000 + i}`);
  const leaves = numbered("/t/leaf", 450);
  const keys = [
    "/t/",
    "/t//x",
    "/t/big",
    ...numbered("/t/big/", 450),
    "/t/big0",
    ...leaves,
    ...numbered("/t/\udcff/", 200),
  ];
  await Promise.all(keys.map((key) => put(key)));
  assert.deepEqual(await allPages((cursor) => call(reader.url, "folder", { prefix: "/t/", cursor })), [
    { key: "/t/" },
    { key: "/t//", count: 1 },
    { key: "/t/big" },
    { key: "/t/big/", count: 450 },
    { key: "/t/big0" },
    ...leaves.map((key) => ({ key })),
    { key: "/t/\udcff/", count: 200 },
  ]);
  assert.deepEqual(
    await allPages((cursor) => call(reader.url, "search", { query: "/T/", cursor })),
    keys.map((key) => ({ key })),
  );
});

test("a folder's next page is as long as the list loaded so far", async () => {
  await Promise.all(Array.from({ length: 500 }, (_, i) => put(`long/${i}`)));
  assert.equal((await call(reader.url, "folder", { prefix: "long/", loaded: 400 })).children.length, 400);
});

test("plain JSON is only indented, and every value has a raw view", async () => {
  const shown = async (value: string | Uint8Array, raw: boolean): Promise<string> =>
    (await call(reader.url, "value", { key: "raw", revision: await put("raw", value), raw }))!.text;
  assert.equal(await shown('{"b":1.10,"a":"&"}', false), '{\n  "b": 1.10,\n  "a": "&"\n}');
  for (const text of ["", "\ufeff{ }\r\n", jsonValue("Pod/a")]) assert.equal(await shown(text, true), text);
  for (const bytes of [
    Buffer.from("k8s:enc:aescbc:v1:k:\0"),
    protobufValue({ apiVersion: "v1", kind: "Pod" }, message({})),
  ])
    assert.equal(await shown(bytes, true), `# binary, in hex\n${Buffer.from(bytes).toString("hex")}`);
});

test("a version that outlived a compaction still shows, and an older one is reported as compacted", async () => {
  const [first, second] = [await put("old", "1"), await put("old", "2")];
  await client.compact(await put("later"));
  const change = await call(reader.url, "change", { key: "old", revision: second });
  assert.deepEqual([change.after?.text, change.isBeforeCompacted], ["2", true]);
  await assert.rejects(call(reader.url, "change", { key: "old", revision: first }), { kind: "compacted" });
});
