/** Backups with MinIO, the age program and real etcd. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { rmSync, statSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import type { KeyValue } from "../../src/client/kv/key-value.ts";
import { loadEncrypter } from "../../src/recovery/backup/archive/encryption.ts";
import { openStore } from "../../src/recovery/backup/open-archive.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { filesIn, HISTORY, writeBase, writeLog } from "../recovery/sample-archive.ts";
import { ACCESS_KEY, SECRET_KEY } from "../recovery/test-credentials.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";
import { archived, backup } from "./archived.ts";
import { startMinio } from "./minio.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { absent, etcdctl, missing, mustRun, OUR_ETCD, repository, run } from "./reference.ts";

const options = {
  skip: absent("minio", "age", "age-keygen", "gzip") || missing("etcd", "etcdctl", "etcdutl"),
  timeout: 300_000,
};

function ageKey(folder: string): { identity: string; recipient: string } {
  const identity = `${folder}/key.txt`;
  run(["age-keygen", "-o", identity]);
  return { identity, recipient: run(["age-keygen", "-y", identity]).stdout.trim() };
}

function historiesInLineage(kv: KeyValue): string {
  return [kv.key, kv.value, kv.createRevision, kv.modRevision, kv.version, kv.lease].join();
}

async function contents(client: EtcdClient) {
  const { kvs } = await client.range({ prefix: "/" });
  const keys = kvs.map(historiesInLineage);
  return {
    keys,
    leases: await client.leases.list(),
    users: await client.auth.users(),
    roles: await client.auth.roles(),
  };
}

test(
  "three members under load ship to MinIO, are killed and wiped, and real etcd serves the same data",
  options,
  async (t) => {
    await using minio = await startMinio();
    const { identity, recipient } = ageKey(scratchFolder(t));
    const cluster = await ProcessCluster.start(["ours", "ours", "ours"], {
      ours: [...OUR_ETCD, `--backup-url=${minio.url}`, `--backup-recipient=${recipient}`],
    });
    t.after(() => cluster.close());
    const { members, endpoints } = cluster;
    await using client = new EtcdClient({ endpoints });
    await archived(minio.url, 1);
    const lease = etcdctl(endpoints[0]!, "lease", "grant", "900").split(" ")[1]!;
    etcdctl(endpoints[0]!, "put", "/leased", "1", `--lease=${lease}`);
    await client.auth.addUser("reader", "password");
    await client.auth.addRole("readers");
    const before = await contents(client);
    const oldId = (await client.maintenance.status()).header!.clusterId;

    // A watch records every revision, also those of puts whose response is lost.
    const history: string[] = [];
    const watcher = client.watch({ prefix: "/load/" }, { startRevision: 3 });
    const stop = new AbortController();
    t.after(() => stop.abort());
    const watching = (async () => {
      for await (const { kv } of watcher) history[kv.modRevision] = historiesInLineage(kv);
    })();
    const load = Array.from({ length: 4 }, async (_, writer) => {
      for (let i = 0; !stop.signal.aborted; i++)
        await Promise.allSettled([client.put(`/load/${writer}/${i % 9}`, `${i}`, { signal: stop.signal }), delay(40)]);
    });
    await archived(minio.url, 100);
    await cluster.stop(members.find((member) => cluster.log(member).includes("now ships"))!, "SIGKILL");
    const revision = history.length + 50;
    await archived(minio.url, revision);
    await until(() => history.length > revision);
    await Promise.all(members.map((member) => cluster.stop(member, "SIGKILL")));
    stop.abort();
    await watcher.cancel();
    await Promise.all([...load, watching]);

    await backup("verify", minio.url, "--replay", `--identity=${identity}`);
    const newest = (await archived(minio.url, revision)).histories.findLast(({ periods }) =>
      periods.some(({ to }) => to.revision >= revision),
    )!;
    const last = Math.min(newest.periods.at(-1)!.to.revision, history.length - 1);
    const initial = members.map(({ name, address }) => `${name}=${address.peerUrl}`).join();
    for (const member of members) {
      assert.doesNotMatch(cluster.log(member), new RegExp(`${ACCESS_KEY}|${SECRET_KEY}`));
      rmSync(member.dataDir, { recursive: true });
      const own = [
        `--name=${member.name}`,
        `--data-dir=${member.dataDir}`,
        `--initial-advertise-peer-urls=${member.address.peerUrl}`,
      ];
      await backup(
        "restore",
        minio.url,
        `--identity=${identity}`,
        `--history=${newest.id}`,
        `--to-revision=${last}`,
        `--initial-cluster=${initial}`,
        ...own,
      );
    }
    for (const member of members) cluster.spawn(Object.assign(member, { kind: "real" }), "new");
    await cluster.ready();
    const latest = new Map(history.slice(3, last + 1).map((line) => [line.split(",")[0], line]));
    for (const endpoint of endpoints) {
      await using real = new EtcdClient({ endpoints: [endpoint] });
      assert.deepEqual(await contents(real), { ...before, keys: [...before.keys, ...latest.values()].sort() });
      const { clusterId, revision: raised } = (await real.maintenance.status()).header!;
      assert.deepEqual([clusterId === oldId, raised], [false, last + 1e9]);
    }
  },
);

test(
  "over 1000 objects and a multipart base are listed, restored and expired without a catalogue (k3s 8611)",
  options,
  async (t) => {
    await using minio = await startMinio();
    const folder = scratchFolder(t);
    const { identity, recipient } = ageKey(folder);
    const store = await openStore(minio.url);
    t.after(() => store.close());
    const writer = new StoreWriter(store, await loadEncrypter([recipient]));
    await writeBase(writer, 1, randomBytes(9 << 20));
    await writeLog(writer, 1050);
    assert.match(
      await backup("restore", minio.url, `--output=${folder}/db`, `--identity=${identity}`),
      /revision 1051/,
    );
    assert.match(mustRun("etcdutl", "snapshot", "status", `${folder}/db`, "-w=json"), /"totalKey":1050/);
    assert.ok(statSync(`${folder}/db`).size > 9 << 20, "the large value is there");
    await writeBase(writer, 20);
    assert.equal((await writer.expire(HISTORY, Number.POSITIVE_INFINITY)).removedObjects, 20);
    assert.match(await backup("list", minio.url), /objects: 1033.*\n.*revision 21\) to .*revision 1051\)\n$/);
    await assert.rejects(backup("list", minio.url.replace(/&ca-file.*/, "")), /certificate/);
  },
);

test(
  "a single follower among etcd members ships, and age, gzip and etcd's etcdutl restore its base",
  options,
  async (t) => {
    const folder = scratchFolder(t);
    const url = `file://${folder}/archive`;
    const { identity, recipient } = ageKey(folder);
    // With this election timeout the other two elect the leader.
    const ours = [
      `--backup-url=${url}`,
      `--backup-recipient=${recipient}`,
      "--election-timeout=50000",
      "--initial-election-tick-advance=false",
    ];
    const cluster = await ProcessCluster.start(["real", "real", "ours"], { flagsOf: (at) => (at === 2 ? ours : []) });
    try {
      await archived(url, 1);
      const leader = await cluster.ready();
      assert.equal(leader.kind, "real");
      for (const key of ["a", "b"]) etcdctl(leader.url, "put", key, "1");
      await archived(url, 3);
      await backup("restore", url, `--identity=${identity}`, `--output=${folder}/db`);
      const [live] = JSON.parse(etcdctl(leader.url, "endpoint", "hashkv", "-w=json"));
      assert.equal(JSON.parse(mustRun("etcdutl", "hashkv", `${folder}/db`, "-w=json")).hash, live.HashKV.hash);
      const compared = await backup("verify", url, `--identity=${identity}`, `--endpoints=${leader.url}`);
      assert.match(compared, new RegExp(`both have hash ${live.HashKV.hash} at revision 3`));
    } finally {
      await cluster.close();
    }
    assert.equal(
      run(["age", "-d", "-i", identity, "-o", `${folder}/base.db.gz`, filesIn(folder, /\.age$/)[0]!]).code,
      0,
    );
    assert.equal(run(["gzip", "-d", `${folder}/base.db.gz`]).code, 0);
    mustRun("etcdutl", "snapshot", "restore", `${folder}/base.db`, `--data-dir=${folder}/data`);
  },
);

test(
  "etcdctl backup run saves snapshots of stock etcd, outlasts its restart and expires old ones",
  options,
  async (t) => {
    const folder = scratchFolder(t);
    const url = `file://${folder}/archive`;
    const cluster = await ProcessCluster.start(["real"]);
    t.after(() => cluster.close());
    const member = cluster.members[0]!;
    const command = [`${repository}/dist/cli/etcdctl.js`, "backup", "run", url, `--endpoints=${member.url}`];
    assert.match(run([process.execPath, ...command]).stdout, /^Saved and verified .*revision 1\)/);
    assert.match(run([process.execPath, ...command, "--recipient="]).stderr, /--recipient is empty/);
    const [first] = filesIn(folder, /\.gz$/);
    await cluster.stop(member, "SIGKILL");
    const child = spawn(process.execPath, [...command, "--every=500ms", "--retention=1s", "--command-timeout=2s"]);
    const exited = once(child, "exit");
    try {
      assert.match(String(await once(child.stderr, "data")), /will try again/);
      await cluster.restart(member, "SIGKILL");
      etcdctl(member.url, "put", "a", "1");
      await archived(url, 2);
      await until(() => !filesIn(folder, /\.gz$/).includes(first!));
    } finally {
      child.kill("SIGTERM");
      await exited;
    }
    await backup("verify", url, "--replay");
    assert.match(await backup("restore", url, `--data-dir=${folder}/data`), /revision 2\)/);

    for (const key of ["a", "b"]) etcdctl(member.url, "put", key, "2");
    const compare = ["verify", url, `--endpoints=${member.url}`];
    etcdctl(member.url, "compaction", "1", "--physical");
    assert.match(await backup(...compare), /at revision 4; writes after the last snapshot.*both have hash/s);
    etcdctl(member.url, "compaction", "3", "--physical");
    await assert.rejects(backup(...compare), /not compared with the cluster: it has compacted revision 2/);
  },
);
