/** Which backups are joined to a live cluster's history, and what is left of it if the backup or the quorum fails. */
import assert from "node:assert/strict";
import { cp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { listChanges } from "../../../src/apps/inspect/changes/list-changes.ts";
import { spanScope } from "../../../src/apps/inspect/selection/scope.ts";
import { BackedSource } from "../../../src/apps/inspect/source/backed-source.ts";
import { ClusterSource } from "../../../src/apps/inspect/source/cluster-source.ts";
import { prefixSpan } from "../../../src/apps/inspect/source/key-span.ts";
import { outageOf } from "../../../src/apps/inspect/source/outage.ts";
import type { Source } from "../../../src/apps/inspect/source/source.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { withClosing } from "../../../src/base/io/closing.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { hostUrl, startEtcd } from "../../../src/start/index.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { freePort } from "../../support/free-port.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";

const environment = { ...processContext().environment, logger: SILENT_LOGGER };
const folder = scratchFolder();
const url = `file://${folder}/backup`;
const peerAddress = `127.0.0.1:${await freePort()}`;
const peerUrls = [hostUrl("http", peerAddress)];
const KEYS = [1, 2, 3, 4, 5].map((number) => `/prod/${number}`);
const auth = { username: "app", password: "pw" };

/** All these clusters have the same ID. */
async function withCluster(use: (client: EtcdClient) => Promise<void>, backup = {}): Promise<void> {
  const peers = { listenPeerUrls: peerUrls, advertisePeerUrls: peerUrls, initialCluster: `a=http://${peerAddress}` };
  const etcd = await startEtcd({ config: { name: "a", ...peers, bcryptCost: 4, ...backup } });
  await withClosing(etcd, async () => {
    await using client = new EtcdClient({ endpoints: etcd.clientUrl, timeoutMs: 60_000 });
    await use(client);
  });
}

async function list(source: Source) {
  const keys: string[] = [];
  const summary = await listChanges(source, {
    sinceMs: 0,
    selection: { prefix: utf8("/prod/") },
    scope: spanScope(prefixSpan("/prod/")),
    onChange: ({ key }) => keys.push(key),
  });
  return { keys, ...summary };
}

/** The cluster names no backup, as on stock etcd. The wait for uploads ends at once. */
function listWith(cluster: ClusterSource, at = url): ReturnType<typeof list> {
  let nowMs = 0;
  const clock = new Proxy(environment.clock, {
    get: (real, name) => (name === "now" ? () => (nowMs += 60_000) : Reflect.get(real, name).bind(real)),
  });
  const options = { environment: { ...environment, clock }, url: at, findBackup: async () => undefined };
  const source = new BackedSource(cluster, options);
  return withClosing(source, () => list(source));
}

async function restrict(root: EtcdClient): Promise<void> {
  for (const name of ["root", "app"]) {
    await root.auth.addUser(name, "pw");
    await root.auth.addRole(name);
    await root.auth.grantRole(name, name);
  }
  await root.auth.grantPermission("app", "read", { prefix: "/prod/" });
  await root.auth.enable();
}

await withCluster(
  async (client) => {
    await untilArchived(url, 1);
    for (const key of KEYS) await untilArchived(url, (await client.put(key, "v")).header.revision);
  },
  { backupUrl: url, backupIntervalMs: 100, walSegmentBytes: 1 << 20 },
);

test("the backup of another cluster with the same ID is refused, before and after a compaction", async () => {
  const refusal = { message: /is not this cluster's past: .* the key "\S+" differs at revision 6/, hint: /--from/ };
  for (const keys of [KEYS, KEYS.map((key) => `/staging${key}`)])
    await withCluster(async (client) => {
      for (const key of [...keys, "/a", "/b"]) await client.put(key, "other");
      await assert.rejects(listWith(new ClusterSource(client)), refusal);
      await client.compact(8);
      await assert.rejects(listWith(new ClusterSource(client)), refusal);
    });
});

test("a backup is used while the cluster retains a key of it, also for a user who may read one prefix", async () => {
  await withCluster(async (root) => {
    for (const key of [...KEYS, "/a", "/b"]) await root.put(key, "v");
    await root.compact(8);
    await restrict(root);
    await using app = new EtcdClient({ endpoints: root.endpoints, auth, timeoutMs: 60_000 });
    const { keys, gaps } = await listWith(new ClusterSource(app, { auth }));
    assert.deepEqual([keys, gaps], [KEYS, [{ from: 7, to: 7 }]]);
  });
});

test("a backup that shares no key with the cluster is not used", async () => {
  await withCluster(async (client) => {
    for (const key of KEYS) await client.put(`/staging${key}`, "v");
    await client.compact((await client.delete({ prefix: "/" })).header.revision);
    const { keys, isComplete, warnings } = await listWith(new ClusterSource(client));
    assert.deepEqual([keys, isComplete], [[], false]);
    assert.match(warnings.join(), /shares no key with the cluster.*--from/);
  });
});

test("a missing segment is a gap between what the backup and the cluster have", async () => {
  const copy = join(folder, "damaged");
  await cp(join(folder, "backup"), copy, { recursive: true });
  for (const name of await readdir(copy, { recursive: true }))
    if (/-4-[0-9a-f]+-[0-9a-f.]+-[rp]\.seg$/.test(name)) await rm(join(copy, name));
  await withCluster(async (client) => {
    for (const key of KEYS) await client.put(key, "v");
    await client.compact(6);
    const { keys, gaps, isComplete, warnings } = await listWith(new ClusterSource(client), `file://${copy}`);
    assert.deepEqual([keys, gaps, isComplete], [[KEYS[0], KEYS[1], KEYS[4]], [{ from: 4, to: 5 }], false]);
    assert.match(warnings.join(), /is damaged after revision 3/);
  });
});

test("without a quorum, a user who may read one prefix gets its changes", async () => {
  await withCluster(async (client) => {
    await client.put(KEYS[0]!, "v");
    await restrict(client);
    const { endpoints } = client;
    await using root = new EtcdClient({ endpoints, auth: { ...auth, username: "root" }, timeoutMs: 60_000 });
    await using app = new EtcdClient({ endpoints, auth, timeoutMs: 5000 });
    await app.get(KEYS[0]!, { timeoutMs: 60_000 });
    await root.cluster.add([`http://127.0.0.1:${await freePort()}`]);
    const member = new ClusterSource(app, { auth, serializable: true, lacksQuorum: true });
    assert.equal((await outageOf(new ClusterSource(app, { auth }), member))?.hasMember, true);
    assert.deepEqual((await list(member)).keys, [KEYS[0]]);
  });
});
