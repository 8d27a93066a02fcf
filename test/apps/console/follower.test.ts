/** Doctor, the console and `check perf` on a real follower, while it follows, is cut off, and has stopped. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { startConsole } from "../../../src/apps/console/start-console.ts";
import { metricValue } from "../../../src/apps/doctor/metrics.ts";
import { diagnose, type Report } from "../../../src/apps/doctor/report.ts";
import { Surveyor } from "../../../src/apps/doctor/surveyor.ts";
import type { Logger } from "../../../src/base/io/logger.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { callConsole } from "../../support/console-process.ts";
import { freePort } from "../../support/free-port.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM as skip } from "../../support/server-program.ts";
import { until } from "../../support/until.ts";

async function doctor(url: string): Promise<Report> {
  const surveyor = new Surveyor({ endpoints: [url] });
  return diagnose(await surveyor.survey().finally(() => surveyor.close()));
}

/** Doctor's findings, without those that a busy machine causes. */
const findingsOf = async (url: string): Promise<Report["findings"]> =>
  (await doctor(url)).findings.filter(({ check }) => check !== "disk-latency");

/** Two endpoints that liveness probes use, and two for readiness. */
const probes = (url: string): Promise<number[]> =>
  Promise.all(
    ["livez", "health?serializable=true", "readyz", "health"].map(
      async (page) => (await fetch(`${url}/${page}`)).status,
    ),
  );

test("a standby without a copy says so, serves no keys, and cannot be promoted", async (t) => {
  const [sourcePort, port] = [await freePort(), await freePort()];
  const url = `http://127.0.0.1:${port}`;
  const starting = startEtcd({ port, config: { follow: [`http://127.0.0.1:${sourcePort}`] } });
  await using client = new EtcdClient({ endpoints: [url], attemptsMax: 1 });
  await until(async () => (await client.maintenance.followStatus().catch(() => null))?.state === "copying");
  assert.deepEqual(await probes(url), [200, 200, 503, 503]);
  await assert.rejects(client.get("a"), /no copy to serve yet/);
  await assert.rejects(client.maintenance.followPromote({ force: true }), /no copy to serve yet/);
  assert.deepEqual(
    (await findingsOf(url)).map(({ summary }) => summary),
    ["the standby has no copy yet"],
  );
  await using _source = await startEtcd({ port: sourcePort });
  const standby = await starting;
  t.after(() => standby.close());
  assert.deepEqual(await probes(url), [200, 200, 200, 200]);
});

test("doctor and the console show a follower until it is promoted", async (t) => {
  const port = await freePort();
  let source = await startEtcd({ port });
  t.after(() => source.close());
  await using writer = new EtcdClient({ endpoints: [source.clientUrl] });
  await writer.put("a", "1");
  await using follower = await startEtcd({ config: { follow: [source.clientUrl] } });
  const url = follower.clientUrl;
  await using client = new EtcdClient({ endpoints: [url] });
  const reaches = (state: string): Promise<void> =>
    until(async () => (await client.maintenance.followStatus())?.state === state, state);
  const page = await startConsole({
    environment: processContext().environment,
    target: { cluster: { endpoints: [url] } },
    port: 0,
    assets: new Map(),
    allowWrites: true,
  });
  t.after(() => page.close());
  const session = async (): Promise<boolean[]> => {
    await callConsole(page.url, "overview", {});
    const { isStandby, allowWrites } = await callConsole(page.url, "session", {});
    return [isStandby, allowWrites];
  };

  await reaches("following");
  // The first comparison runs in the background, at the revision that the copy has by then.
  await until(async () => (await client.maintenance.followStatus())?.lastEqual !== undefined, "a comparison", 60_000);
  await writer.put("a", "2");
  await until(async () => (await client.maintenance.followStatus())?.revisionsCopied === 1);
  const { hash } = await writer.maintenance.hashKv({ revision: 2 });
  assert.deepEqual(await findingsOf(url), []);
  assert.match((await doctor(url)).checks[0]!.notes![0]!, new RegExp(`copy at revision 3.*revision 2 \\(hash ${hash}`));
  const { follow } = (await callConsole(page.url, "overview", {})).health.members[0]!;
  assert.deepEqual([follow?.state, follow?.endpoint, follow?.lastEqual?.hash], ["following", source.clientUrl, hash]);
  assert.deepEqual(await session(), [true, false]);
  assert.doesNotMatch(JSON.stringify(await doctor(source.clientUrl)), /"follow"/);

  await source.close();
  await reaches("connecting");
  assert.deepEqual(await probes(url), [200, 200, 200, 200]);
  assert.equal(await client.get("health"), undefined);
  assert.deepEqual(
    (await findingsOf(url)).map(({ code, severity }) => [code, severity]),
    [["follower-disconnected", "warning"]],
  );

  source = await startEtcd({ port });
  await reaches("stopped");
  assert.deepEqual(await probes(url), [200, 200, 503, 503]);
  await assert.rejects(client.get("health"), /has stopped/);
  assert.equal((await client.get("a"))?.value, "2");
  const [stopped, ...others] = await findingsOf(url);
  assert.deepEqual([stopped!.code, stopped!.severity, others], ["follower-stopped", "critical", []]);
  assert.deepEqual(
    stopped!.remedy.flatMap(({ command }) => command?.slice(1).join(" ") ?? []),
    [`--endpoints=${url} follow promote`, `--endpoints=${url} follow reset`],
  );

  await client.maintenance.followPromote({ force: true, timeoutMs: 30_000 });
  await until(async () => (await session()).join() === "false,true", "the console offers writes");
  assert.doesNotMatch(JSON.stringify(await doctor(url)), /"follow"/);
});

test("a stopped standby that has the key `health` serves it, and fails every health check", async (t) => {
  const port = await freePort();
  let source = await startEtcd({ port });
  t.after(() => source.close());
  await using writer = new EtcdClient({ endpoints: [source.clientUrl] });
  await writer.put("health", "ok");
  await using standby = await startEtcd({ config: { follow: [source.clientUrl] } });
  await using client = new EtcdClient({ endpoints: [standby.clientUrl] });
  const proxy = await startLocalProxy([standby.clientUrl]);
  t.after(() => proxy.close());
  const checks = async (): Promise<unknown[]> => [
    await client.maintenance.isServing(),
    (await fetch(`http://127.0.0.1:${proxy.port}/health`)).status,
    // `endpoint health` reads the key, and then lists the alarms.
    (await client.get("health"))?.value,
    await client.maintenance.alarms().catch((error: Error) => /has stopped/.exec(error.message)?.[0]),
  ];
  await source.close();
  assert.deepEqual(await checks(), [true, 200, "ok", []]);
  source = await startEtcd({ port });
  await until(async () => (await client.maintenance.followStatus())?.state === "stopped");
  assert.deepEqual(await checks(), [false, 503, "ok", "has stopped"]);
  await client.maintenance.followPromote({ force: true, timeoutMs: 30_000 });
  assert.deepEqual(await checks(), [true, 200, "ok", []]);
});

test("a follower at its quota does not claim to refuse a resource", async (t) => {
  await using source = await startEtcd();
  await using writer = new EtcdClient({ endpoints: [source.clientUrl] });
  await writer.put("a", "1");
  const warnings: string[] = [];
  const ignore = (): void => undefined;
  const config = {
    follow: [source.clientUrl],
    quotaBackendBytes: 2 << 20,
    autoMaintenance: true,
    quotaGuard: "always" as const,
  };
  const logger: Logger = {
    debug: ignore,
    info: ignore,
    error: ignore,
    warn: (text) => void warnings.push(text),
    with: () => logger,
  };
  await using follower = await startEtcd({ config, logger });
  for (let i = 0; i < 21; i++) await writer.put(`/big/${i}`, new Uint8Array(100_000));
  await until(() => warnings.some((text) => text.startsWith("the quota is reached, and copying pauses")));
  const surveyor = new Surveyor({ endpoints: [follower.clientUrl] });
  t.after(() => surveyor.close());
  const metrics = await surveyor.metrics(follower.clientUrl);
  assert.equal(metrics.ok && metricValue(metrics.value, "etcd_ts_quota_restricted"), 0);
  const findings = await findingsOf(follower.clientUrl);
  assert.ok(findings.some(({ code }) => code === "quota-near"));
  assert.doesNotMatch(JSON.stringify([findings, warnings]), /delete keys|refus/i);
});

test("check perf ends at a follower's first refusal", { skip }, async () => {
  await using source = await startEtcd();
  await using follower = await startEtcd({ config: { follow: [source.clientUrl] } });
  const args = [join(SERVER_PROGRAM, "../etcdctl.js"), `--endpoints=${follower.clientUrl}`, "check", "perf"];
  await assert.rejects(promisify(execFile)(process.execPath, args, { timeout: 30_000 }), {
    code: 1,
    stdout: "",
    stderr: /read-only standby of/,
  });
});
