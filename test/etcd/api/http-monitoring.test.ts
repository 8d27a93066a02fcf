/** A server's monitoring endpoints: health, metrics, variables, profiles and slow requests. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { gunzipSync } from "node:zlib";
import { parseUrlList } from "../../../src/base/go/go-url.ts";
import type { LogFields, Logger } from "../../../src/base/io/logger.ts";
import { Profile } from "../../../src/base/proto/generated/profile.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { freePort } from "../../support/free-port.ts";
import { json, text64 } from "../../support/gateway-client.ts";
import { http1, metric, statusAndBody } from "../../support/http-client.ts";
import { until } from "../../support/until.ts";

test("health checks report their individual checks, and metrics addresses serve only metrics and health", async () => {
  const port = await freePort();
  const urls = parseUrlList([`http://127.0.0.1:${port}`]);
  assert.ok(urls.ok);
  await using etcd = await startEtcd({ config: { listenMetricsUrls: urls.urls } });
  const metricsUrl = `http://127.0.0.1:${port}`;
  for (const base of [etcd.clientUrl, metricsUrl]) {
    assert.deepEqual(statusAndBody(await http1(`${base}/health`)), [200, '{"health":"true","reason":""}']);
    assert.deepEqual(statusAndBody(await http1(`${base}/livez`)), [200, "ok\n"]);
    assert.deepEqual(
      statusAndBody(await http1(`${base}/readyz?verbose&exclude=non_learner&exclude=linearizable_read`)),
      [200, "[+]data_corruption ok\n[+]serializable_read ok\nok\n"],
    );
    assert.equal((await http1(`${base}/metrics`)).status, 200);
  }
  assert.equal((await http1(`${metricsUrl}/version`)).status, 404);
  assert.equal((await http1(`${metricsUrl}/health`)).headers["access-control-allow-origin"], undefined);
  await json(etcd, "/v3/maintenance/alarm", { action: "ACTIVATE", alarm: "CORRUPT" });
  assert.deepEqual(statusAndBody(await http1(`${etcd.clientUrl}/health`)), [
    503,
    '{"health":"false","reason":"ALARM CORRUPT"}\n',
  ]);
  assert.deepEqual(statusAndBody(await http1(`${etcd.clientUrl}/health?exclude=CORRUPT`)), [
    200,
    '{"health":"true","reason":""}',
  ]);
  assert.deepEqual(statusAndBody(await http1(`${etcd.clientUrl}/readyz/data_corruption`)), [
    503,
    "[-]data_corruption failed: alarm activated: CORRUPT\n\n",
  ]);
  assert.equal(await metric(etcd, 'etcd_server_healthcheck{name="data_corruption",type="readyz"}'), 0);
});

test("metrics count calls through the gateway, and are compressed if the client accepts it", async () => {
  await using etcd = await startEtcd({ config: { metrics: "extensive" } });
  await json(etcd, "/v3/kv/put", { key: text64("a"), value: text64("bc") });
  await json(etcd, "/v3/kv/range", { key: text64("a") });
  await json(etcd, "/v3/kv/range", {});
  assert.equal(await metric(etcd, "etcd_mvcc_put_total"), 1);
  assert.equal(await metric(etcd, "etcd_debugging_mvcc_total_put_size_in_bytes"), 3);
  const range = 'grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"}';
  assert.equal(await metric(etcd, `grpc_server_started_total{${range}`), 2);
  assert.equal(await metric(etcd, `grpc_server_handled_total{grpc_code="OK",${range}`), 1);
  assert.equal(await metric(etcd, `grpc_server_handled_total{grpc_code="InvalidArgument",${range}`), 1);
  assert.equal(await metric(etcd, `grpc_server_handling_seconds_count{${range}`), 2);
  await json(etcd, "/v3/kv/put", { key: text64("a"), lease: "99" });
  assert.equal(await metric(etcd, 'etcd_server_request_duration_seconds_count{success="true",type="Put"}'), 2);
  const packed = await fetch(`${etcd.clientUrl}/metrics`, { headers: { "accept-encoding": "gzip" } });
  assert.equal(packed.headers.get("content-encoding"), "gzip");
  assert.match(await packed.text(), /^# HELP etcd_cluster_version /);
});

test("the event-loop lag metric covers the time since the last scrape", async () => {
  await using etcd = await startEtcd();
  const lagSeconds = (): Promise<number> => metric(etcd, "nodejs_eventloop_lag_p99_seconds");
  await lagSeconds();
  await delay(50);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
  await delay(50);
  const stalledSeconds = await lagSeconds();
  assert.ok(stalledSeconds > 0.9, `${stalledSeconds} s`);
  await delay(50);
  assert.ok((await lagSeconds()) < stalledSeconds);
});

test("/debug/vars is served, and profiles only when they are enabled", async () => {
  await using etcd = await startEtcd({ config: { enablePprof: true } });
  const vars = JSON.parse((await http1(`${etcd.clientUrl}/debug/vars`)).body);
  assert.equal(vars["raft.status"].raftState, "StateLeader");
  assert.equal(typeof vars["raft.status"].id, "string");
  assert.ok(Array.isArray(vars.cmdline) && vars.memstats.HeapAlloc > 0);
  const profileOf = async (name: string): Promise<Response> =>
    fetch(`${etcd.clientUrl}/debug/pprof/${name}?seconds=0.05`);
  for (const [name, type] of Object.entries({ profile: "cpu", heap: "inuse_space", allocs: "alloc_space" })) {
    const { stringTable } = Profile.decode(gunzipSync(await (await profileOf(name)).arrayBuffer()));
    assert.ok(stringTable.includes(type), name);
  }
  assert.ok((JSON.parse(await (await profileOf("cpuprofile")).text()) as { nodes: unknown[] }).nodes.length > 0);
  assert.ok((JSON.parse(await (await profileOf("heapprofile")).text()) as { head: unknown }).head);
  assert.match((await http1(`${etcd.clientUrl}/debug/pprof/`)).body, /profile\?seconds=30/);
  await using plain = await startEtcd();
  assert.equal((await http1(`${plain.clientUrl}/debug/pprof/profile`)).status, 404);
});

test("the heap page promptly shows what holds the memory, as text and for pprof", async () => {
  await using etcd = await startEtcd({ config: { enablePprof: true } });
  await json(etcd, "/v3/kv/put", { key: text64("k"), value: text64("v".repeat(2 ** 20)) });
  const { body } = await http1(`${etcd.clientUrl}/debug/pprof/heap?debug=1`);
  const mebibytes = (name: string): number => Number(new RegExp(`([\\d.]+) MiB  ${name}$`, "m").exec(body)?.[1]);
  assert.ok(mebibytes("Raft log") >= 1 && mebibytes("Raft log") < 1.2, body);
  assert.ok(Math.abs(mebibytes("total") / (process.memoryUsage().rss / 2 ** 20) - 1) < 0.2, body);
  const profile = await (await fetch(`${etcd.clientUrl}/debug/pprof/heap`)).arrayBuffer();
  const { stringTable } = Profile.decode(gunzipSync(profile));
  for (const name of ["inuse_space", "key index", "leases", "page cache", "watches", "connections"])
    assert.ok(stringTable.includes(name), name);
});

test("a profile ends when its client goes away, and the next one can be taken", async () => {
  await using etcd = await startEtcd({ config: { enablePprof: true } });
  for (const name of ["profile", "heap"]) {
    const url = `${etcd.clientUrl}/debug/pprof/${name}`;
    await assert.rejects(fetch(`${url}?seconds=30`, { signal: AbortSignal.timeout(300) }), { name: "TimeoutError" });
    await until(async () => (await http1(`${url}?seconds=0.01`)).status === 200);
  }
});

test("slow requests are logged with their parameters, but never with values or passwords", async () => {
  const lines: { message: string; fields: LogFields }[] = [];
  const logger: Logger = {
    debug: () => undefined,
    info: () => undefined,
    warn: (message, fields) => void lines.push({ message, fields: fields ?? {} }),
    error: () => undefined,
    with: () => logger,
  };
  await using etcd = await startEtcd({
    logger,
    config: { warningApplyDurationMs: -1, warningUnaryRequestDurationMs: -1, bcryptCost: 4 },
  });
  await json(etcd, "/v3/kv/put", { key: text64("foo"), value: text64("private-value") });
  await json(etcd, "/v3/kv/range", { key: text64("foo") });
  await json(etcd, "/v3/auth/user/add", { name: "ann", password: "private-word" });
  await json(etcd, "/v3/kv/txn", {
    compare: [{ key: text64("foo"), target: "VALUE", value: text64("private-value") }],
    success: [{ request_put: { key: text64("foo"), value: text64("private-value") } }],
  });
  const find = (message: string, part: string): Record<string, string | number> | undefined =>
    lines.find((line) => line.message === message && JSON.stringify(line.fields).includes(part))?.fields as
      | Record<string, string | number>
      | undefined;
  const applied = find("apply request took too long", "put:<key");
  assert.match(String(applied?.["request"]), /put:<key:"foo" value_size:13 >/);
  assert.equal(applied?.["prefix"], "");
  assert.equal(
    find("apply request took too long", "read-only range ")?.["response"],
    `range_response_count:1 size:${find("request stats", "KV/Range")?.["response size"]}`,
  );
  const stats = find("request stats", "/etcdserverpb.KV/Put");
  assert.equal(stats?.["request count"], 1);
  assert.equal(stats?.["request content"], 'key:"foo" value_size:13 ');
  assert.match(String(stats?.["remote"]), /^127\.0\.0\.1:\d+$/);
  assert.equal(find("request stats", "/etcdserverpb.Auth/UserAdd")?.["request size"], -1);
  assert.ok(find("apply request took too long", "auth_user_add"));
  const everything = JSON.stringify(lines);
  for (const secret of ["private-value", text64("private-value"), "private-word", "$2a$", "$2b$"])
    assert.equal(everything.includes(secret), false, secret);
  assert.ok((await metric(etcd, "etcd_server_slow_apply_total")) > 3);
});

test("the debug endpoints show no password from the command line", async (t) => {
  process.argv.push("--discovery-password=hunter2");
  t.after(() => process.argv.pop());
  await using etcd = await startEtcd({ config: { enablePprof: true } });
  for (const path of ["vars", "pprof/cmdline"]) {
    const { body } = await http1(`${etcd.clientUrl}/debug/${path}`);
    assert.match(body, /--discovery-password=REDACTED/);
    assert.doesNotMatch(body, /hunter2/);
  }
});
