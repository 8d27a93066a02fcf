/** `etcd-ts/server` as programs use it. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, type RmOptions, rmSync, writeFileSync } from "node:fs";
import fs from "node:fs/promises";
import { get } from "node:https";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.ts";
import { scratchFolder } from "../../test/support/scratch-folder.ts";
import { until } from "../../test/support/until.ts";
import { FileError } from "../base/io/file-system.ts";
import { type Logger, SILENT_LOGGER } from "../base/io/logger.ts";
import { EtcdClient } from "../client/index.ts";
import { Wal } from "../etcd/disk/wal/wal.ts";
import { DEFAULT_SERVER_CONFIG, type Etcd, hostUrl, startEtcd } from "./index.ts";

test("startEtcd() takes a data directory and a name among the settings as seriously as beside them", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-ts-embedded-"));
  const unfinished = ["tmp0", "0000000000000002-0000000000000009.snap.tmp"].map((name) =>
    join(dataDir, "member/snap", name),
  );
  try {
    const etcd = await startEtcd({ config: { dataDir, name: "one", snapshotCount: undefined as never } });
    try {
      assert.equal(etcd.dataDir, dataDir);
      for (const path of unfinished) writeFileSync(path, "a part of the leader's database, or of a snapshot");
      // Only a temporary folder needs no lock.
      await assert.rejects(startEtcd({ dataDir }), /locked by another process/);
      assert.ok(unfinished.every(existsSync), "who is refused leaves alone what the running member writes");
    } finally {
      await etcd.close();
    }
    assert.ok(existsSync(join(dataDir, "member/snap/db")));
    await (await startEtcd({ dataDir })).close();
    assert.deepEqual(unfinished.filter(existsSync), [], "what a crash left goes at the next start");
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
});

test("--max-concurrent-streams=0 is no limit", async () => {
  await using etcd = await startEtcd({ config: { maxConcurrentStreams: 0 } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("key", "value");
});

test("startEtcd() refuses timings that do not fit, and the data directory is free afterwards", async () => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-ts-embedded-"));
  try {
    await assert.rejects(
      startEtcd({ dataDir, config: { electionTimeoutMs: 50 } }),
      /--election-timeout\[50ms\] should be at least as 5 times as --heartbeat-interval\[100ms\]/,
    );
    await assert.rejects(
      startEtcd({ dataDir, config: { heartbeatIntervalMs: -1 } }),
      /--heartbeat-interval must be >0/,
    );
    await (await startEtcd({ dataDir })).close();
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
});

test("a start that is refused after the log was opened leaves it free", async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), "etcd-ts-embedded-"));
  try {
    t.mock.method(Wal.prototype, "save", () => Promise.reject(new FileError("write", "wal", "EIO")), { times: 1 });
    await (await startEtcd({ dataDir })).close();
    await assert.rejects(startEtcd({ dataDir, config: { forceNewCluster: true } }), /write wal/);
    await (await startEtcd({ dataDir })).close();
  } finally {
    rmSync(dataDir, { recursive: true, force: true });
  }
});

test("startEtcd() serves TLS when its settings say so", async () => {
  const clientTls = { ...DEFAULT_SERVER_CONFIG.clientTls, autoTls: true };
  const etcd = await startEtcd({ config: { clientTls, listenClientUrls: [hostUrl("https", "127.0.0.1:0")] } });
  try {
    const response = await new Promise<NodeJS.ReadableStream>((resolve, reject) => {
      get(`${etcd.clientUrl}/health`, { rejectUnauthorized: false, agent: false }, resolve).on("error", reject);
    });
    assert.deepEqual(await json(response), { health: "true", reason: "" });
  } finally {
    await etcd.close();
  }
});

test("the cluster knows the port that startEtcd() was given, so clients can take its members as endpoints", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: 10_000 });
  assert.deepEqual(await client.syncEndpoints(), [etcd.clientUrl]);
  await client.put("key", "value");
});

test("clientUrl leads to where the settings have the member listen", async () => {
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-socket-"));
  const listens = [hostUrl("http", "127.0.0.3:0"), hostUrl("http", "0.0.0.0:0"), hostUrl("unix", join(folder, "etcd"))];
  try {
    for (const url of listens) {
      await using etcd = await startEtcd({ config: { listenClientUrls: [url] } });
      await using client = new EtcdClient({ endpoints: etcd.clientUrl, attemptsMax: 1 });
      await client.put("key", "value");
      assert.deepEqual(await client.syncEndpoints(), [etcd.clientUrl]);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
});

test("a cluster of one begins with the peer URLs that the settings advertise", async () => {
  const urls = [hostUrl("http", `127.0.0.1:${await freePort()}`)];
  await using etcd = await startEtcd({ config: { listenPeerUrls: urls, advertisePeerUrls: urls } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  assert.deepEqual((await client.cluster.members())[0]?.peerURLs, [urls[0]!.text]);
});

test("a member that its cluster has removed says so to its program, and its clients go elsewhere", async () => {
  const ports = [await freePort(), await freePort()];
  const peerUrls = ports.map((port) => hostUrl("http", `127.0.0.1:${port}`));
  const initialCluster = peerUrls.map(({ text }, at) => `m${at}=${text}`).join(",");
  const members = await Promise.all(
    peerUrls.map((url, at) => {
      const urls = { listenPeerUrls: [url], advertisePeerUrls: [url] };
      return startEtcd({ name: `m${at}`, config: { ...urls, initialCluster, strictReconfigCheck: false } });
    }),
  );
  const [one, other] = members as [Etcd, Etcd];
  try {
    await using client = new EtcdClient({ endpoints: [one.clientUrl, other.clientUrl], timeoutMs: 10_000 });
    const { id } = (await client.cluster.members()).find(({ name }) => name === "m1")!;
    await client.cluster.remove(id);
    assert.match((await other.ended).message, /permanently removed from the cluster/);
    for (let i = 0; i < 4; i++) await client.put("key", "value");
  } finally {
    await Promise.all(members.map((member) => member.close()));
  }
  assert.ok(!existsSync(other.dataDir));
});

test("startEtcd() rejects when the disk fails before the member serves", { timeout: 60_000 }, async (t) => {
  t.mock.method(Wal.prototype, "append", () => Promise.reject(new FileError("write", "wal", "EIO")));
  await assert.rejects(startEtcd(), /write wal: input\/output error/);
  await assert.rejects(startEtcd({ port: await freePort() }), /write wal: input\/output error/);
});

const FAILS_AT_CLOSE: Logger = {
  ...SILENT_LOGGER,
  info(message) {
    if (message === "closed etcd server") throw new Error("no space left on device");
  },
  with: () => FAILS_AT_CLOSE,
};

test("a failure to remove a temporary folder is told, unless the start or the stop has failed before", async (t) => {
  const [sound, failing] = [await startEtcd(), await startEtcd({ logger: FAILS_AT_CLOSE })];
  const { rm } = fs;
  t.mock.method(fs, "rm", async (path: string, options: RmOptions) => {
    await rm(path, options);
    if (dirname(path) === tmpdir()) throw new Error("folder is busy");
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  const start = await startEtcd({ port: sound.port }).then(() => "started", String);
  const stops = [await failing.close().catch(String), await sound.close().catch(String)];
  assert.match(start, /address already in use/);
  assert.deepEqual(stops, ["Error: no space left on device", "Error: folder is busy"]);
});

test("a temporary folder goes with its member, also when that does not end well", async () => {
  const etcd = await startEtcd({ logger: FAILS_AT_CLOSE });
  assert.ok(existsSync(etcd.dataDir));
  await assert.rejects(etcd.close(), /no space left/);
  assert.ok(!existsSync(etcd.dataDir));
});

test("a member with relative directories goes on when its program changes the working directory", async (t) => {
  const before = process.cwd();
  const folder = scratchFolder(t);
  process.chdir(folder);
  const etcd = await startEtcd({ dataDir: "data", config: { walDir: "wal" } }).finally(() => process.chdir(before));
  const client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  try {
    await client.maintenance.defragment();
    await until(() => existsSync(join(folder, "wal/0.tmp")));
  } finally {
    await client.close();
    await etcd.close();
  }
});

test("with --socket-reuse-port a member listens where another one still does", {
  skip: process.platform !== "linux" && "needs Linux",
}, async () => {
  const config = { socketReusePort: true };
  await using first = await startEtcd({ config });
  await using second = await startEtcd({ config, port: first.port });
  await first.close();
  await using client = new EtcdClient({ endpoints: second.clientUrl });
  await client.put("key", "value");
});
