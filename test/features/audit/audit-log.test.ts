import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createReadStream, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { dial } from "../../../bench/dial.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { KVService, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../../src/base/proto/message-codec.ts";
import { type Etcd, type PartialServerConfig, startEtcd } from "../../../src/start/index.ts";
import { json, text64 } from "../../support/gateway-client.ts";
import { until } from "../../support/until.ts";

const LINUX_ONLY = { skip: process.platform !== "linux" && "needs /dev/full and mkfifo" };
const SECRET = "hunter2";
const putOf = (key: string) => ({ key: utf8(key), value: utf8(SECRET) });
const parsed = (text: string): any[] =>
  text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line));

async function audited(t: TestContext, config: PartialServerConfig = {}, prepare?: (path: string) => void) {
  const dir = mkdtempSync(join(tmpdir(), "audit-"));
  const path = join(dir, "audit.log");
  prepare?.(path);
  const etcd = await startEtcd({ config: { auditLogPath: path, bcryptCost: 4, ...config } });
  const channel = await dial(etcd.clientUrl);
  const close = (): Promise<void> => {
    channel.close();
    return etcd.close();
  };
  t.after(() => close().then(() => rmSync(dir, { recursive: true })));
  const call = <Q extends object, R extends object>(method: MethodInfo<Q, R>, request: NoInfer<Init<Q>>) =>
    channel.unary(method.path, method.request.encode(request));
  const lines = async (): Promise<any[]> => {
    await close();
    const text = readdirSync(dir)
      .sort()
      .map((name) => readFileSync(join(dir, name), "utf8"))
      .join("");
    assert.ok(!text.includes(SECRET) && !text.includes(text64(SECRET)));
    return parsed(text);
  };
  return { etcd, channel, dir, path, call, lines };
}

async function dropped({ clientUrl }: Etcd): Promise<number> {
  const page = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(/^etcd_ts_audit_dropped_lines_total (\d+)/m.exec(page)![1]);
}

test("writes are recorded with keys, revision and result, over gRPC and the gateway", async (t) => {
  const { etcd, path, call, lines } = await audited(t);
  await call(KVService.put, putOf("a"));
  await call(KVService.range, { key: utf8("a") });
  await call(KVService.txn, { success: [{ requestRange: { key: utf8("a") } }] });
  await call(KVService.txn, {
    compare: [{ key: utf8("a"), version: 7 }],
    success: [{ requestPut: putOf("no") }],
    failure: [{ requestPut: putOf("b") }],
  });
  await json(etcd, "/v3/kv/deleterange", { key: text64("a"), range_end: text64("c"), prev_kv: true });
  const lease = await json(etcd, "/v3/lease/grant", { TTL: 60 });
  await assert.rejects(call(KVService.compact, { revision: 99 }));
  const all = await lines();
  assert.deepEqual(
    all.map(({ method, keys, revision, result, details }) => [method, keys, revision, result, details]),
    [
      ["KV.Put", [{ op: "put", key: "a" }], 2, "OK", undefined],
      [
        "KV.Txn",
        [
          { op: "put", key: "b" },
          { op: "compare", key: "a" },
        ],
        3,
        "OK",
        { succeeded: false },
      ],
      ["KV.DeleteRange", [{ op: "delete", key: "a", range_end: "c" }], 4, "OK", { deleted: 2 }],
      ["Lease.LeaseGrant", [], 4, "OK", { TTL: 60, ID: BigInt(lease.ID).toString(16) }],
      ["KV.Compact", [], undefined, "OutOfRange", { revision: 99 }],
    ],
  );
  assert.deepEqual([all[0].gateway, all[2].gateway], [undefined, true]);
  for (const { time, address } of all) assert.match(`${time} ${address}`, /^\d{4}-.*Z 127\.0\.0\.1:\d+$/);
  assert.equal(statSync(path).mode & 0o777, 0o600);
});

test("administrative and denied calls pass any filter, with the user and without secrets", async (t) => {
  const { etcd, channel, lines } = await audited(t, { auditLogPrefixes: ["/other"] });
  for (const name of ["root", "app"]) await json(etcd, "/v3/auth/user/add", { name, password: SECRET });
  await json(etcd, "/v3/auth/user/grant", { user: "root", role: "root" });
  await json(etcd, "/v3/auth/enable", {});
  await json(etcd, "/v3/auth/authenticate", { name: "root", password: `${SECRET}!` });
  const { token } = await json(etcd, "/v3/auth/authenticate", { name: "app", password: SECRET });
  await json(etcd, "/v3/kv/range", { key: text64("k") }, { authorization: token });
  await json(etcd, "/v3/lock/lock", { name: text64("l") }, { authorization: SECRET });
  await new Promise((onMessage) => {
    const { path, request } = WatchService.watch;
    channel.open(path, { onMessage, onEnd: onMessage }).send(request.encode({ createRequest: { key: utf8("w") } }));
  });
  const all = await lines();
  assert.ok(!JSON.stringify(all).includes(token));
  assert.deepEqual(all[2].details, { user: "root", role: "root" });
  assert.deepEqual(
    all
      .filter(({ denied }) => denied)
      .map(({ method, user, keys, details }) => [method, user, keys[0]?.key ?? details.name]),
    [
      ["Auth.Authenticate", undefined, "root"],
      ["KV.Range", "app", "k"],
      ["Lock.Lock", undefined, "l/"],
      ["Watch.Watch", undefined, "w"],
    ],
  );
});

test("the prefix filter keeps ranges that overlap it, and reads are recorded on request", async (t) => {
  const { call, lines } = await audited(t, { auditLogPrefixes: ["/ö/"], auditLogReads: true });
  await call(KVService.put, putOf("/a"));
  for (let i = 0; i < 4; i++) await call(KVService.put, { key: utf8(`/ö/${i}`), value: new Uint8Array(1 << 20) });
  assert.ok((await call(KVService.range, { key: utf8("/"), rangeEnd: utf8("\0") })).length > 4 << 20);
  for (const end of ["/ö/", "0"])
    await call(KVService.deleteRange, { key: utf8("/"), rangeEnd: utf8(end), prevKv: true });
  const all = (await lines()).map(({ keys: [{ op, key }], revision }) => `${op} ${key} ${revision}`);
  assert.deepEqual(all.slice(3), ["put /ö/3 6", "get / 6", "delete / 8"]);
});

test("unusual keys and malformed requests each produce one safely escaped line", async (t) => {
  const { channel, path, call, lines } = await audited(t);
  const odd = '"\\\n\x1b\x9b\u202e';
  for (const key of [utf8(odd), Uint8Array.of(255), utf8("k".repeat(5000))]) await call(KVService.put, { key });
  await assert.rejects(channel.unary(KVService.put.path, Uint8Array.of(10, 9)));
  assert.deepEqual(
    (await lines()).map(({ keys }) => keys[0]),
    [
      { op: "put", key: odd },
      { op: "put", key_base64: "/w==" },
      { op: "put", key: "k".repeat(1024), truncated: true },
      undefined,
    ],
  );
  assert.match(readFileSync(path, "utf8"), /^[ -~\n]+$/);
});

test("rotation loses no line, and keeps as many files as asked", async (t) => {
  for (const auditLogMaxBackups of [0, 2]) {
    const { dir, call, lines } = await audited(t, { auditLogMaxBytes: 4096, auditLogMaxBackups });
    await Promise.all(Array.from({ length: 200 }, () => call(KVService.put, putOf("k"))));
    const all = await lines();
    if (auditLogMaxBackups === 0) assert.equal(all.length, 200);
    else assert.equal(readdirSync(dir).length, 3);
  }
});

test("the start fails if the audit log cannot be opened", async (t) => {
  const { dir } = await audited(t);
  await assert.rejects(startEtcd({ config: { auditLogPath: dir } }), /cannot open the audit log.*EISDIR/);
});

test("a full disk drops and counts lines", LINUX_ONLY, async (t) => {
  const { etcd, call } = await audited(t, { auditLogPath: "/dev/full", auditLogMaxBytes: 0 });
  for (let i = 1; i <= 3; i++) {
    await call(KVService.put, putOf("k"));
    await until(async () => (await dropped(etcd)) === i);
  }
});

test("a stalled disk blocks no write, and each line is either written or counted", LINUX_ONLY, async (t) => {
  const { etcd, path, call } = await audited(t, {}, (pipe) => execFileSync("mkfifo", [pipe]));
  const success = Array.from({ length: 100 }, (_, i) => ({ requestPut: putOf(String(i).padEnd(1000)) }));
  let [calls, text] = [0, ""];
  try {
    for (; calls < 120; calls++) await call(KVService.txn, { success });
    await until(async () => (await dropped(etcd)) > 0);
  } finally {
    createReadStream(path, "utf8").on("data", (chunk) => {
      text += String(chunk);
    });
  }
  await until(async () => parsed(text).length + (await dropped(etcd)) === calls);
  await call(KVService.put, putOf("last"));
  await until(() => text.includes('"last"') && text.endsWith("\n"));
  assert.equal(parsed(text).at(-2).dropped_total, await dropped(etcd));
});
