/** Snapshots of members that may be out of date, and watches on a cluster whose revision goes back. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readdirSync, statSync } from "node:fs";
import { connect, createServer, type ServerHttp2Stream } from "node:http2";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import { promisify } from "node:util";
import { EtcdClient } from "../../src/client/index.ts";
import { hostUrl, startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

function etcdctl(cwd: string, url: string, command: string) {
  const args = [`${repository}/dist/cli/etcdctl.js`, `--endpoints=${url}`, ...command.split(" ")];
  const env = { PATH: process.env.PATH, TMPDIR: cwd };
  return promisify(execFile)(process.execPath, args, { cwd, env, encoding: "latin1", maxBuffer: 1 << 26 });
}

test("without a quorum, a snapshot of a voter or a learner is written, and is no success", { skip }, async (t) => {
  const cwd = scratchFolder(t);
  const cluster = await LocalCluster.start(2, { strictReconfigCheck: false });
  t.after(() => cluster.close());
  const url = cluster.members[0]!.clientUrl;
  await using client = new EtcdClient({ endpoints: [url] });
  await client.put("a", "1");
  const peerUrl = hostUrl("http", `127.0.0.1:${await freePort()}`);
  const voters = (await client.cluster.members()).map(({ name, peerURLs }) => `${name}=${peerURLs[0]}`);
  await etcdctl(cwd, url, `member add l --learner --peer-urls=${peerUrl.text}`);
  await using learner = await startEtcd({
    config: {
      name: "l",
      listenPeerUrls: [peerUrl],
      advertisePeerUrls: [peerUrl],
      initialCluster: [...voters, `l=${peerUrl.text}`].join(),
      initialClusterState: "existing",
    },
  });
  assert.match((await etcdctl(cwd, learner.clientUrl, "snapshot save good.db")).stdout, /^Snapshot saved/);

  await cluster.stopMember(1);
  await until(async () => (await client.maintenance.status()).leader === 0n);
  let bytes = 0;
  const read = async (serializable: boolean): Promise<void> => {
    for await (const chunk of client.maintenance.snapshot({ serializable })) bytes += chunk.length;
  };
  const failure = (place: string) => ({
    code: 1,
    stderr: new RegExp(`written to ${place}, but may lack .* no quorum`),
  });
  await Promise.all([
    assert.rejects(etcdctl(cwd, url, "snapshot save voter.db"), { ...failure("voter.db"), stdout: "" }),
    assert.rejects(etcdctl(cwd, url, "snapshot save -"), { ...failure("stdout"), stdout: /^.{20000}/s }),
    assert.rejects(etcdctl(cwd, learner.clientUrl, "snapshot save learner.db"), failure("learner.db")),
    assert.rejects(read(false), { kind: "Stale" }),
  ]);
  assert.equal(bytes, statSync(`${cwd}/voter.db`).size);
  await read(true);
  for (const file of ["voter.db", "learner.db"])
    assert.equal((await etcdctl(cwd, url, `get a --from=${file}`)).stdout, "a\n1\n");
});

test("behind a proxy, a snapshot of a member that is cut off is no success", { skip }, async (t) => {
  const cwd = scratchFolder(t);
  const cluster = await LocalCluster.start(3, {});
  t.after(() => cluster.close());
  const [a, b, c] = cluster.members.map(({ clientUrl }) => clientUrl) as [string, string, string];
  await using client = new EtcdClient({ endpoints: [a, b], timeoutMs: 60_000 });
  const sessions = new Map([a, b, c].map((url) => [url, connect(url).on("error", () => undefined)]));
  let calls = 0;
  let snapshotUrl = a;
  const proxy = createServer().on("stream", (stream: ServerHttp2Stream, headers) => {
    const url = headers[":path"]!.endsWith("/Snapshot") ? snapshotUrl : [a, b][calls++ % 2]!;
    const upstream = sessions.get(url)!.request(headers);
    let trailers = {};
    for (const each of [stream, upstream]) each.on("error", () => undefined);
    upstream.on("trailers", (received) => (trailers = received));
    stream.on("wantTrailers", () => stream.sendTrailers(trailers));
    upstream.on("response", (response) => {
      const endStream = response["grpc-status"] !== undefined;
      stream.respond(response, { endStream, waitForTrailers: !endStream });
      if (!endStream) upstream.pipe(stream);
    });
    stream.pipe(upstream);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    for (const session of sessions.values()) session.destroy();
    proxy.close();
  });
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;

  const { member } = cluster.members[2]!.server!.running;
  await member.linearizableRead();
  // Cuts the member off from Raft, so that it misses a change that creates no revision.
  t.mock.method(member.raft, "step", () => undefined);
  const addRole = () =>
    client.auth.addRole("late").then(
      () => true,
      ({ kind }) => kind === "RoleAlreadyExist",
    );
  await until(addRole, "the other two commit", 60_000);
  for (const { server } of cluster.members.slice(0, 2)) await server!.running.member.linearizableRead();
  assert.match((await etcdctl(cwd, url, "snapshot save good.db")).stdout, /^Snapshot saved/);

  snapshotUrl = c;
  const failure = { code: 1, stderr: /may lack acknowledged writes: it ends at Raft index \d+, but/ };
  await using proxied = new EtcdClient({ endpoints: [url] });
  const read = async (): Promise<void> => {
    for await (const chunk of proxied.maintenance.snapshot()) assert.ok(chunk.length > 0);
  };
  await assert.rejects(read(), { kind: "Stale", message: /ends at Raft index/ });
  for (const command of ["snapshot save old.db", "snapshot save -", `backup run ${cwd}/archive`])
    await assert.rejects(etcdctl(cwd, url, command), failure, command);
  assert.ok(statSync(`${cwd}/old.db`).size > 0);
});

test("a snapshot of a standby is a success only while it reaches its source", { skip }, async (t) => {
  const cwd = scratchFolder(t);
  const source = await startEtcd();
  t.after(() => source.close());
  await using standby = await startEtcd({ config: { follow: [source.clientUrl] } });
  assert.match((await etcdctl(cwd, standby.clientUrl, "snapshot save good.db")).stdout, /^Snapshot saved/);
  await source.close();
  const failure = { code: 1, stderr: /a standby, and was last equal to its source \d+ s ago/ };
  await Promise.all([
    assert.rejects(etcdctl(cwd, standby.clientUrl, "snapshot save old.db"), failure),
    assert.rejects(etcdctl(cwd, standby.clientUrl, `backup run ${cwd}/archive`), failure),
  ]);
  assert.deepEqual(
    readdirSync(cwd, { recursive: true, encoding: "utf8" })
      .filter((name) => /\.db$|archive\//.test(name))
      .sort(),
    ["good.db", "old.db"],
  );
});

test("watches notice a revision that went back, in the client, in etcdctl and behind the proxy", {
  skip,
}, async (t) => {
  const [cwd, port, proxyPort] = [scratchFolder(t), await freePort(), await freePort()];
  let etcd = await startEtcd({ port });
  t.after(() => etcd.close());
  const proxy = await startLocalProxy([etcd.clientUrl], { listen: { host: "127.0.0.1", port: proxyPort } });
  t.after(() => proxy.close());
  await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  await using proxied = new EtcdClient({ endpoints: [`127.0.0.1:${proxyPort}`] });
  for (let i = 0; i < 9; i++) await client.put("a", "old");
  const command = etcdctl(cwd, etcd.clientUrl, "watch a --rev=10");
  await new Promise((resolve) => command.child.stdout!.once("data", resolve));
  const failing = [client.watch("a"), proxied.watch("a")];
  const skipping = [client, proxied].map((each) => each.watch("a", { onCompaction: "skip" }));
  await Promise.all([...failing, ...skipping].map(({ established }) => established));
  const message = /revision went back from 10 to 1/;
  const ends = [
    assert.rejects(failing[0]!.next(), { kind: "Compacted", compactRevision: 2, message }),
    assert.rejects(failing[1]!.next(), { kind: "Compacted", compactRevision: 2 }),
    assert.rejects(command, { stderr: message }),
  ];
  await etcd.close();
  etcd = await startEtcd({ port });
  await Promise.all(ends);
  await client.put("a", "new");
  for (const watcher of skipping) assert.equal((await watcher.next()).value?.kv.value, "new");
});
