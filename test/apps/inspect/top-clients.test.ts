/** The clients of a cluster, as `etcdctl top` and the console see them. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { WebSocket } from "ws";
import { LoadReader } from "../../../src/apps/inspect/cluster-load.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import type { ClusterClient, ClusterLoad } from "../../../src/base/client-load.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { KVService } from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient, type EtcdClientOptions } from "../../../src/client/etcd-client.ts";
import { GrpcChannel } from "../../../src/wire/client/grpc-channel.ts";
import { Transport } from "../../../src/wire/server/transport.ts";
import { callConsole, spawnConsole } from "../../support/console-process.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { repository } from "../../support/repository.ts";
import { until } from "../../support/until.ts";

const LIMIT_MS = 60_000;
const cluster = await LocalCluster.start(3, { bcryptCost: 4 });
const urls = cluster.members.map(({ clientUrl }) => clientUrl);
const client = new EtcdClient({ endpoints: urls[0]!, timeoutMs: LIMIT_MS });
const ETCDCTL = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${urls[0]}`, "--command-timeout=60s"];
after(async () => {
  await client.close();
  await cluster.close();
});
for (let at = 0; at < 15; at++) await client.put(`/registry/pods/ns/${at}`, "x".repeat(100_000));

async function top(...args: string[]): Promise<string> {
  return (await promisify(execFile)(process.execPath, [...ETCDCTL, "top", "--count=1", "--interval=100ms", ...args]))
    .stdout;
}

async function loadFor(options: Partial<EtcdClientOptions> = {}): Promise<ClusterLoad> {
  const all = { endpoints: urls[0]!, timeoutMs: LIMIT_MS, ...options };
  await using own = new EtcdClient(all);
  const reader = new LoadReader(own, all);
  return await reader.read().finally(() => reader.close());
}

/** Repeats `work` until the report has a client that passes the test. */
async function seen(
  work: () => Promise<unknown>,
  isSought: (client: ClusterClient, rank: number) => boolean,
  options: Partial<EtcdClientOptions> = {},
): Promise<ClusterClient> {
  let found: ClusterClient | undefined;
  const isSeen = async (): Promise<boolean> => {
    await work();
    found = (await loadFor(options)).clients.find(isSought);
    return found !== undefined;
  };
  await until(isSeen, "the client is listed", LIMIT_MS);
  return found!;
}

test("a client that lists everything on a new connection each time comes first, over all members", async () => {
  const list = async (endpoint: string): Promise<void> => {
    const address = { host: "127.0.0.1", port: Number(new URL(endpoint).port) };
    const channel = await GrpcChannel.dial({ address, clock: new NodeClock(), userAgent: "runaway" });
    await channel.unary(
      KVService.range.path,
      KVService.range.request.encode({ key: utf8("/registry/"), rangeEnd: utf8("/registry0") }),
    );
    channel.close();
  };
  const runaway = await seen(
    () => Promise.all(urls.map(list)),
    ({ userAgent, members }, rank) => rank === 0 && userAgent === "runaway" && members.length === 3,
  );
  assert.deepEqual([runaway.address, runaway.resources, runaway.writesPerSecond], ["127.0.0.1", ["/registry/"], 0]);
  assert.ok(runaway.sentBytesPerSecond / runaway.readsPerSecond > 700_000);
});

test("the gateway's calls count for their user agent, cut to a bounded length", async () => {
  const headers = { "user-agent": "script".padEnd(5000, "x") };
  const body = JSON.stringify({ key: btoa("/app/config/a") });
  const put = async (): Promise<string> =>
    (await fetch(`${urls[1]}/v3/kv/put`, { method: "POST", headers, body })).text();
  const script = await seen(
    put,
    ({ userAgent, writesPerSecond }) => userAgent.startsWith("script") && writesPerSecond > 0,
  );
  assert.deepEqual([script.userAgent.length, script.resources, script.members], [128, ["/app/config/"], ["m1"]]);
  assert.doesNotMatch(await (await fetch(`${urls[1]}/metrics`)).text(), /scriptx|runaway/);
});

test("top and the console list an idle watcher on a WebSocket, until it leaves", async (t) => {
  const socket = new WebSocket(`${urls[2]!.replace("http", "ws")}/v3/watch`, { headers: { "user-agent": "browser" } });
  t.after(() => socket.terminate());
  await once(socket, "open");
  socket.send(JSON.stringify({ create_request: { key: btoa("/jobs/\x1b[2J/a") } }));
  await once(socket, "message");
  assert.match(await top("--limit=0"), / 1 +1 {2}127\.0\.0\.1 \(browser\) {2}\/jobs\/\\x1b\[2J\/\n.*HOTTEST KEYS/s);
  assert.match(await top("--limit=1"), /\(others; --limit 0 lists them\)/);
  const isBrowser = ({ userAgent, watches }: ClusterClient): boolean => userAgent === "browser" && watches === 1;
  const report = JSON.parse(await top("--limit=0", "-w", "json"));
  assert.deepEqual([report.members, report.clients.some(isBrowser)], [["m0", "m1", "m2"], true]);
  const running = await spawnConsole([...ETCDCTL, "console", "--port=0"]);
  t.after(() => running.stop());
  assert.ok((await callConsole(running.url, "clients", {})).clients.some(isBrowser));
  socket.close();
  const hasLeft = async (): Promise<boolean> =>
    !(await loadFor()).clients.some((each) => each.userAgent === "browser" && each.watches + each.connections > 0);
  await until(hasLeft, "the watcher has left", LIMIT_MS);
});

test("a server without the call is named, with what it cannot show", async (t) => {
  const server = new Transport({ clock: new NodeClock(), logger: SILENT_LOGGER, router: new Map() });
  t.after(() => server.destroy());
  const { port } = await server.listen({ host: "127.0.0.1", port: 0 });
  const { members, missingMembers } = await loadFor({ endpoints: `http://127.0.0.1:${port}` });
  assert.deepEqual([members, missingMembers.map(({ kind }) => kind)], [[], ["unsupported"]]);
});

test("a member that is down is named, and counted again when it is back", async (t) => {
  const reader = new LoadReader(client, { endpoints: urls[0]!, timeoutMs: 1000 });
  t.after(() => reader.close());
  await cluster.stopMember(2);
  assert.ok((await reader.read()).missingMembers.some(({ member, kind }) => member === "m2" && kind === "failed"));
  await cluster.startMember(2);
  await until(async () => (await reader.read()).members.length === 3, "all members report", LIMIT_MS);
});

test("calls count for their user, and only who may read all keys sees them", async () => {
  for (const name of ["root", "app", "auditor"]) await client.auth.addUser(name, "secret");
  await client.auth.grantRole("root", "root");
  for (const [name, prefix] of Object.entries({ app: "/app/", auditor: "" })) {
    await client.auth.addRole(name);
    await client.auth.grantPermission(name, "read", { prefix });
    await client.auth.grantRole(name, name);
  }
  await client.auth.enable();
  await cluster.settle();
  const as = (username: string): Partial<EtcdClientOptions> => ({ auth: { username, password: "secret" } });
  await using app = new EtcdClient({ endpoints: urls[0]!, timeoutMs: LIMIT_MS, ...as("app") });
  const isApp = ({ name, readsPerSecond }: ClusterClient): boolean => name === "app" && readsPerSecond > 0;
  assert.equal((await seen(() => app.get("/app/config/a"), isApp, as("auditor"))).connections, 1);
  assert.match(
    await top("--user=app:secret"),
    /No clients from m0, m1, m2: only a user who may read all keys.*HOTTEST/s,
  );
});
