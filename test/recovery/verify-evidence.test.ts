/** `backup verify` as evidence: what it restored, how old that is, and whether the cluster agrees. */
import assert from "node:assert/strict";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import { generateX25519Identity, identityToRecipient } from "age-encryption";
import type { Report } from "../../src/cli/backup/verify-report.ts";
import { EtcdClient } from "../../src/client/index.ts";
import type { ServerConfig } from "../../src/etcd/member/config/config.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";
import { filesIn } from "./sample-archive.ts";

async function verify(url: string, ...flags: string[]): Promise<Report> {
  const { code, stdout, stderr } = await etcdutl("backup", "verify", url, "-w", "json", ...flags);
  const report: Report = JSON.parse(stdout);
  assert.equal(code, report.ok ? 0 : 1, stderr);
  return report;
}

async function backedUp(t: TestContext, config: Partial<ServerConfig> = {}) {
  let close = async (): Promise<void> => {};
  t.after(() => close());
  const folder = scratchFolder(t);
  const url = `${folder}/archive`;
  const cluster = await LocalCluster.start(1, { backupUrl: url, backupIntervalMs: 100, ...config });
  const endpoint = cluster.members[0]!.clientUrl;
  const client = new EtcdClient({ endpoints: endpoint, timeoutMs: 60_000 });
  close = () => client.close().then(() => cluster.close());
  await until(async () => (await verify(url)).ok, "the first base", 60_000);
  for (const key of ["/app/a", "/app/b", "/other/c"]) await client.put(key, "value");
  /** Copies the archive while no upload renames its files. The cluster then continues in the original. */
  const copy = async (): Promise<string> => {
    await cluster.stopMember(0);
    cpSync(url, `${folder}/copy`, { recursive: true });
    await cluster.startMember(0);
    return `${folder}/copy`;
  };
  return { folder, url, cluster, client, copy, live: [`--endpoints=${endpoint}`, "--command-timeout=60s"] };
}

test("it reports the restored state, and passes on an idle, a busy and a compacted cluster", async (t) => {
  const { url, client, live } = await backedUp(t);
  const idle = await verify(url, ...live, "--max-age=1ms");
  const { hash } = await client.maintenance.hashKv();
  assert.partialDeepStrictEqual(idle, {
    problems: [],
    ok: true,
    restored: { revision: 4, hash, keys: 3, kinds: [{ name: "/app/", keys: 2 }] },
    cluster: { revision: 4, isArchived: true },
    comparison: { revision: 4, method: "hash", isEqual: true },
  });

  let isBusy = true;
  const writing = (async () => {
    while (isBusy) await client.put("/app/a", "busy");
  })();
  const busy = await verify(url, ...live, "--replay").finally(() => (isBusy = false));
  await writing;
  assert.deepEqual([busy.problems, busy.comparison?.method], [[], "hash"]);

  const { revision } = (await client.put("/registry/pods/shop/cart", "{}")).header;
  await client.compact(revision, { physical: true });
  const atCompaction = await verify(url, ...live);
  assert.deepEqual([atCompaction.problems, atCompaction.comparison?.method], [[], "keys"]);
  assert.partialDeepStrictEqual(atCompaction.restored?.kinds, [{ name: "pods", keys: 1 }]);

  await client.put("/app/a", "last");
  const { code, stdout } = await etcdutl("backup", "verify", url, ...live, `--at=${idle.restored!.time}`);
  assert.equal(code, 0, stdout);
  assert.match(stdout, new RegExp(`^restored .*\\(revision 4\\) in .*^hash +${hash}$`, "ms"));
  assert.match(
    stdout,
    new RegExp(`compacted revision 4; replayed on, both have hash \\d+ at revision ${revision + 1}`),
  );
});

test("it fails for removed segments, for an old backup, and for writes that make no revision", async (t) => {
  const { url, client, live, copy } = await backedUp(t);
  assert.ok((await verify(url, ...live)).ok);
  const stale = await copy();
  await client.auth.addRole("auditor");
  assert.match((await verify(stale, ...live, "--upload-wait=0s")).problems.join(), /lacks later log entries/);

  for (const path of filesIn(stale, /-4-[0-9a-f]{16}-.*\.seg$/)) rmSync(path);
  await client.put("/app/d", "");
  const cut = await verify(stale, ...live, "--upload-wait=300ms");
  assert.match(cut.problems.join(), /still lacks the writes up to revision 5/);
  assert.equal(cut.cluster?.isArchived, false);
  assert.match((await verify(stale, "--max-age=1ms")).problems.join(), /exceeds --max-age/);
  assert.ok((await verify(stale, "--max-age=1d")).ok);
  assert.ok((await verify(url, ...live)).ok);
});

test("it fails for a cluster with other data, with another ID, or that is down", async (t) => {
  const { url, cluster, live, copy } = await backedUp(t);
  const other = await backedUp(t);
  assert.match((await verify(url, ...other.live)).problems.join(), /not compared .* the archive has no backup/);
  assert.ok((await verify(url, ...live)).ok);
  const saved = await copy();

  await cluster.stopMember(0);
  const down = await verify(saved, live[0]!, "--command-timeout=200ms");
  assert.match(down.problems.join(), /^not compared with the cluster/);
  assert.deepEqual([down.restored?.revision, down.comparison], [4, undefined]);

  rmSync(cluster.members[0]!.dataDir, { recursive: true });
  await cluster.startMember(0, { backupUrl: "" });
  assert.match(
    (await verify(saved, ...live, "--upload-wait=0s")).problems.join(),
    /not reached the backup's revision 4/,
  );
  await using client = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl, timeoutMs: 60_000 });
  for (const key of ["/app/a", "/app/b", "/other/c"]) await client.put(key, "wrong");
  const byHash = await verify(saved, ...live, "--upload-wait=0s");
  assert.match(byHash.problems.join(), /differs from the cluster at revision 4: its hash is/);
  await client.compact(4, { physical: true });
  await client.put("/app/a", "later");
  assert.equal((await verify(saved, ...live, "--upload-wait=0s")).comparison?.isEqual, false);
});

test("an older state that equals the cluster's does not prove that the backup has the later writes", async (t) => {
  const { url, cluster, client, live } = await backedUp(t);
  const at = `--at=${(await verify(url, ...live)).restored!.time}`;
  for (let i = 0; i < 6; i++) await client.put("/lost", "");
  for (const role of ["a", "b", "c"]) await client.auth.addRole(role);
  assert.partialDeepStrictEqual(await verify(url, ...live, "--to-revision=3"), {
    ok: true,
    comparison: { revision: 3 },
    newestComparison: { revision: 10, isEqual: true },
    cluster: { isArchived: true },
  });
  await cluster.stopMember(0);
  rmSync(cluster.members[0]!.dataDir, { recursive: true });
  await cluster.startMember(0, { backupUrl: "" });
  await using fork = new EtcdClient({ endpoints: cluster.members[0]!.clientUrl, timeoutMs: 60_000 });
  for (const key of ["/app/a", "/app/b", "/other/c"]) await fork.put(key, "value");
  for (const problem of [/not reached the backup's revision 10/, /differs from the cluster at revision 10/]) {
    for (let i = 0; i < 3; i++) await fork.put("/new", "");
    const report = await verify(url, ...live, at, "--max-age=1ms", "--upload-wait=0s");
    assert.deepEqual([report.comparison?.isEqual, report.cluster?.isArchived], [true, false]);
    assert.match(report.problems.join(), problem);
    assert.match(report.problems.join(), /exceeds --max-age/);
  }
});

test("the guide's command works with etcdctl's variables, and JSON names a conflict with one", async (t) => {
  const { url, cluster } = await backedUp(t);
  const endpoints = `${cluster.members[0]!.clientUrl},${cluster.members[0]!.clientUrl}`;
  process.env.ETCDCTL_ENDPOINTS = endpoints;
  t.after(() => delete process.env.ETCDCTL_ENDPOINTS);
  assert.ok((await verify(url, "--endpoints", endpoints, "--command-timeout=60s")).comparison?.isEqual);
  const { problems } = await verify(url, "--endpoints", cluster.members[0]!.clientUrl);
  assert.match(problems.join(), /--endpoints conflicts with ETCDCTL_ENDPOINTS/);
});

test("an encrypted backup needs its key, and a login the right to read all keys", async (t) => {
  const identity = await generateX25519Identity();
  const { folder, url, client, live } = await backedUp(t, {
    backupRecipients: [await identityToRecipient(identity)],
    bcryptCost: 4,
  });
  assert.match((await verify(url, ...live)).problems.join(), /^not restored: .*--identity/);
  writeFileSync(`${folder}/key`, identity);
  const { auth } = client;
  for (const name of ["root", "reader", "guest"]) {
    await auth.addUser(name, "secret");
    await auth.addRole(name);
    await auth.grantRole(name, name);
  }
  await auth.grantPermission("reader", "read", { prefix: "" });
  await auth.enable();
  const as = (user: string): Promise<Report> =>
    verify(url, ...live, `--identity=${folder}/key`, `--user=${user}:secret`);
  assert.partialDeepStrictEqual(await as("root"), { ok: true, restored: { users: 3 }, comparison: { method: "hash" } });
  assert.partialDeepStrictEqual(await as("reader"), { ok: true, comparison: { method: "keys" } });
  assert.match((await as("guest")).problems.join(), /not compared .*permission denied/);
});

test("JSON reports an archive that cannot be opened", async (t) => {
  assert.match((await verify(scratchFolder(t))).problems.join(), /no backup at this URL/);
});
