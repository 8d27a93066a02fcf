/** `history --since` in the built etcdctl, and the console's call: on a cluster, in its backup, and after an outage. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { startConsole } from "../../../src/apps/console/start-console.ts";
import { findOwnBackup } from "../../../src/apps/doctor/own-backup.ts";
import { withClosing } from "../../../src/base/io/closing.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { callConsole } from "../../support/console-process.ts";
import { encryptionConfig, sealWith } from "../../support/encryption.ts";
import { freePort } from "../../support/free-port.ts";
import { jsonValue, managedBy, message, protobufValue, TERMINATING } from "../../support/kubernetes-values.ts";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { until } from "../../support/until.ts";

after(async () => {
  await client.close();
  await etcd.close();
});
const folder = scratchFolder();
const url = `file://${folder}/backup`;
const config = { backupUrl: url, backupIntervalMs: 100, walSegmentBytes: 1 << 20 };
const etcd = await startEtcd({ dataDir: join(folder, "data"), config });
const client = new EtcdClient({ endpoints: etcd.clientUrl });

/** Resolves to stdout and stderr, and expects this exit code. */
async function etcdctl(line: string, { code = 0, endpoint = etcd.clientUrl, timeout = "60s" } = {}): Promise<string> {
  const program = [join(repository, "dist/cli/etcdctl.js"), `--endpoints=${endpoint}`, `--command-timeout=${timeout}`];
  const [status, output] = await new Promise<[unknown, string]>((resolve) => {
    const args = [...program, ...line.split(" ").map((word) => word.replace("_ago", " ago"))];
    execFile(process.execPath, args, (error, stdout, stderr) => resolve([error?.code ?? 0, stdout + stderr]));
  });
  assert.equal(status, code, `${line}: ${output}`);
  assert.doesNotMatch(output, /hunter2/);
  return output;
}

/** The verb, object and manager of each line whose time matches. */
function rows(output: string, time: RegExp = /^\d{4}-\S+Z$/): string[] {
  const lines = output.split("\n").map((line) => line.split(/ +/));
  return lines.filter(([first]) => time.test(first!)).map((cells) => cells.slice(2).join(" "));
}

function object(kind: string, ...managed: Buffer[]): Buffer {
  const metadata = message({ 1: "web", 11: message({ 1: "app", 2: "web" }), 17: managed });
  return protobufValue({ apiVersion: "v1", kind }, message({ 1: metadata, 2: message({ 1: "k", 2: "hunter2" }) }));
}

async function withoutBackup(use: (endpoint: string) => Promise<void>): Promise<void> {
  const other = await startEtcd();
  await withClosing(other, () => use(other.clientUrl));
}

function lease(holderIdentity: string, timeMs: number): string {
  return jsonValue("Lease/scheduler", {}, { spec: { holderIdentity, renewTime: new Date(timeMs).toISOString() } });
}

const [WEB, SECRET, LEASE] = ["configmaps/shop/web", "secrets/shop/web", "leases/kube-system/scheduler"] as const;
const BINDING = "clusterrolebindings/admin";
const put = async (path: string, value: string | Uint8Array, to = client): Promise<number> =>
  (await to.put(`/registry/${path}`, value)).header.revision;
const helm = managedBy("helm", Date.now() - 3_600_000);
await put("namespaces/shop", jsonValue("Namespace/shop"));
await put(LEASE, lease("a", 1000));
await untilArchived(url, await put(WEB, object("ConfigMap", helm)));
await until(async () => (await findOwnBackup(client)) !== undefined, "the member names its backup", 200_000);
const sinceMs = Date.now() + 20;
await until(() => Date.now() > sinceMs, "the window begins");
const since = `history --since ${new Date(sinceMs).toISOString()}`;

await put(WEB, object("ConfigMap", helm, managedBy("kubectl-edit", Date.now())));
const created = { managedFields: [{ manager: "intruder\u001b", time: new Date().toISOString() }] };
await put(BINDING, jsonValue("ClusterRoleBinding/admin", created));
await put(BINDING, jsonValue("ClusterRoleBinding/admin", { ...created, ...TERMINATING }));
await client.delete(`/registry/${BINDING}`);
await put(LEASE, lease("a", 2000));
await client.compact(await put("events/shop/web.1", object("Event")), { physical: true });
await put(LEASE, lease("a", 3000));
await put(LEASE, lease("b", 4000));
const seal = await sealWith("aescbc/key");
await put(SECRET, seal(`/registry/${SECRET}`, object("Secret", managedBy("vault", Date.now()))));
await client.delete(`/registry/${WEB}`);
const last = (await client.put("/app/password", "hunter2")).header.revision;
await untilArchived(url, last);

const EXPECTED = [
  `changed ${WEB} kubectl-edit`,
  `created ${BINDING} intruder\\x1b`,
  `deleting ${BINDING} -`,
  `deleted ${BINDING} -`,
  `changed ${LEASE} unknown`,
  `created ${SECRET} unknown`,
  `deleted ${WEB} -`,
  "created /app/password -",
];

test("each change is one line, also before the compaction, and routine ones are counted", async () => {
  const output = await etcdctl(since);
  assert.deepEqual(rows(output), EXPECTED);
  assert.match(output, new RegExp(`^8 change.s. up to revision ${last}; not listed: 1 of Events, 2 lease`, "m"));
});

test("the selection, the limit, the encryption keys and JSON apply", async () => {
  const keys = join(folder, "keys.json");
  writeFileSync(keys, JSON.stringify(encryptionConfig(["aescbc/key"], ["secrets"])));
  const output = await etcdctl(
    `${since} --kind cm,secret,event -l app=web --encryption-provider-config ${keys} -w json`,
  );
  const lines = output.match(/^\{.*/gm)!.map((line) => JSON.parse(line));
  assert.deepEqual(
    lines.map(({ type, resource, manager, complete }) => [type, resource ?? complete, manager]),
    [
      ["changed", "configmaps", "kubectl-edit"],
      ["created", "events", undefined],
      ["created", "secrets", "vault"],
      ["deleted", "configmaps", undefined],
      ["summary", true, undefined],
    ],
  );
  assert.ok(Date.parse(lines[0].time) >= sinceMs);
  const limited = await etcdctl(`${since} --limit 2`);
  assert.deepEqual(rows(limited), EXPECTED.slice(-2));
  assert.match(limited, /only the newest 2 of 8 changes/);
  assert.match(await etcdctl(`${since} -n shpo`, { code: 1 }), /no object matches namespace shpo since/);
  assert.match(await etcdctl("history --since 10", { code: 1 }), /invalid time "10"/);
});

test("without a backup, times are not invented, the Leases bound the window, and a compaction is stated", async () => {
  await withoutBackup(async (endpoint) => {
    await using other = new EtcdClient({ endpoints: endpoint });
    await put(WEB, object("ConfigMap", helm), other);
    await put(LEASE, lease("a", 1000), other);
    await put(LEASE, lease("a", 2000), other);
    await put(WEB, object("ConfigMap", helm, managedBy("kubectl-edit", Date.now())), other);
    await other.put("/plain", "");
    const output = await etcdctl("history --since 10m", { endpoint });
    assert.deepEqual(rows(output, /^~\d/), [EXPECTED[0]]);
    assert.deepEqual(rows(output, /^unknown$/), ["created /plain -"]);
    assert.match(output, /^2 change.*exact times are unknown, so the list begins at the last renewal/ms);
    await other.compact(6);
    const compacted = await etcdctl("history --since 10m -w json", { endpoint });
    assert.match(compacted, /"complete":false,"gaps":\[\{"from":2,"to":5\}\].*lacks revisions 2 to 5/s);
  });
});

test("a user who may read two ranges gets their changes in order of revision", async () => {
  await withoutBackup(async (endpoint) => {
    await using root = new EtcdClient({ endpoints: endpoint, timeoutMs: 60_000 });
    for (const key of ["/c/1", "/b/1", "/a/1", "/c/2"]) await root.put(key, "");
    for (const name of ["root", "app"]) {
      await root.auth.addUser(name, "pw");
      await root.auth.addRole(name);
      await root.auth.grantRole(name, name);
    }
    for (const prefix of ["/a/", "/c/"]) await root.auth.grantPermission("app", "read", { prefix });
    await root.auth.enable();
    const output = await etcdctl("history --since 10m --user app:pw", { endpoint });
    assert.deepEqual(rows(output, /^unknown$/), ["created /c/1 -", "created /a/1 -", "created /c/2 -"]);
    assert.match(output, /only the keys that you may read/);
  });
});

test("without a quorum, one member is read", async () => {
  await withoutBackup(async (endpoint) => {
    await using other = new EtcdClient({ endpoints: endpoint, timeoutMs: 60_000 });
    await other.put("/last", "");
    await etcdctl(`member add absent --peer-urls=http://127.0.0.1:${await freePort()}`, { endpoint });
    const output = await etcdctl("history --since 10m", { endpoint, timeout: "5s" });
    assert.deepEqual(rows(output, /^unknown$/), ["created /last -"]);
    assert.match(output, /has no quorum, so one member is read/);
    const top = await etcdctl("top --count 1 --interval 100ms", { endpoint, timeout: "5s", code: 1 });
    assert.match(top, /CLIENT AND RESOURCES.*no quorum, so the report lacks writes/s);
  });
});

test("once the cluster is down, history, diff and the console read the backup, and say where it ends", async () => {
  await etcd.close();
  const ends = new RegExp(`the backup ends at \\S+ .revision ${last}.`);
  const down = { timeout: "300ms" };
  assert.match(await etcdctl(since, { ...down, code: 1 }), /give its backup with --backup-url/);
  assert.doesNotMatch(await etcdctl("top --count 1", { ...down, code: 1 }), /--from/);
  const output = await etcdctl(`${since} --backup-url ${url}`, down);
  assert.deepEqual(rows(output), EXPECTED);
  assert.match(output, ends);
  const diff = `diff /app/ --keys-only --at ${new Date(sinceMs).toISOString()} --to-at 0s_ago`;
  for (const flag of ["--from", "--backup-url"]) {
    const differences = await etcdctl(`${diff} ${flag} ${url}`, down);
    assert.match(differences, /^added +\/app\/password$/m);
    assert.match(differences, ends);
  }
  assert.match(
    await etcdctl(`revert /app/password --from ${url} --at 0s_ago`, { ...down, code: 1 }),
    /cannot be restored/,
  );

  const running = await startConsole({
    environment: processContext().environment,
    target: { cluster: { endpoints: [etcd.clientUrl], timeoutMs: 300 } },
    backup: { url, identityFiles: [] },
    port: 0,
    assets: new Map(),
    allowWrites: false,
  });
  await withClosing(running, async () => {
    const past = await callConsole(running.url, "pastChanges", { query: "admin", since: "1h" });
    assert.deepEqual(
      past.changes.map(({ type, time }) => [type, time?.sign]),
      ["created", "deleting", "deleted"].map((type) => [type, ""]),
    );
    assert.match(past.warnings.join(), ends);
    const { key, revision } = past.changes[0]!;
    assert.match((await callConsole(running.url, "change", { key, revision, depth: 1 })).after!.text, /name: admin/);
  });
});

test("without a backup, --at reads the last renewal that was written before it, if Leases were renewed then", async () => {
  await withoutBackup(async (endpoint) => {
    await using other = new EtcdClient({ endpoints: endpoint });
    const startMs = Date.now() - 600_000;
    await put("namespaces/shop", jsonValue("Namespace/shop"), other);
    for (let seconds = 0; seconds <= 10; seconds += 2) {
      await put(LEASE, lease("a", startMs + seconds * 1000), other);
      await other.put("/config", `after ${seconds}`);
    }
    const at = (seconds: number): string => `--at ${new Date(startMs + seconds * 1000).toISOString()}`;
    // The renewal of second 8 may have been written after second 9. That of second 6 was not.
    const output = await etcdctl(`revert /config ${at(9)} --yes`, { endpoint });
    assert.ok(output.includes(`the state of ${new Date(startMs + 6000).toISOString()}`), output);
    assert.equal((await other.get("/config"))?.value, "after 4");
    for (const seconds of [-5, 60])
      assert.match(await etcdctl(`revert /config ${at(seconds)} --yes`, { endpoint, code: 1 }), /records no times/);
  });
});
