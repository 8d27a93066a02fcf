/** Quotas as an operator meets them: flags, errors over gRPC and the gateway, metrics and `du`. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { parseMetrics } from "../../src/apps/doctor/metrics.ts";
import { FlagSet } from "../../src/cli/flags/flag-set.ts";
import { EtcdClient, op } from "../../src/client/index.ts";
import { OPTIONS } from "../../src/etcd/member/config/options/option-table.ts";
import { startEtcd } from "../../src/start/index.ts";
import { repository } from "../support/repository.ts";
import { until } from "../support/until.ts";

function program(name: string, ...args: string[]): Promise<string> {
  return new Promise((resolve) => {
    const path = join(repository, `dist/cli/${name}.js`);
    execFile(process.execPath, [path, ...args], (_error, stdout, stderr) => resolve(stdout + stderr));
  });
}

async function resourceLabels(url: string): Promise<string[]> {
  const metrics = parseMetrics(await (await fetch(`${url}/metrics`)).text());
  return metrics.get("etcd_ts_resource_live_bytes")!.map(({ labels }) => labels.resource!);
}

test("repeated --prefix-quota flags accumulate, and conflicting ones fail the start", async () => {
  const flags = new FlagSet(OPTIONS);
  flags.parse(["--prefix-quota=/a/=1MB,/b/=1MB", "--prefix-quota", "/c/=1MB"]);
  assert.deepEqual([flags.list("prefix-quota"), [...flags.overridden]], [["/a/=1MB", "/b/=1MB", "/c/=1MB"], []]);
  assert.match(
    await program("etcd", "--prefix-quota=/a/=1MB", "--prefix-quota=/a/=2MB"),
    /--prefix-quota names a prefix twice/,
  );
  await assert.rejects(startEtcd({ config: { prefixQuota: ["/a/"] } }), /config.prefixQuota must be PREFIX=SIZE/);
});

test("a prefix quota refuses gRPC, the gateway and locks alike", async () => {
  await using etcd = await startEtcd({ config: { prefixQuota: ["/é/=1kB"] } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const post = async (path: string, body: object): Promise<string> =>
    await (await fetch(`${etcd.clientUrl}/v3/${path}`, { method: "POST", body: JSON.stringify(body) })).text();
  const refusal =
    /database space exceeded: \/é\/ holds \d+ B, and this write would exceed its --prefix-quota of 1.0 kB/;
  await client.put("/é/1", "x".repeat(980));
  await assert.rejects(client.put("/é/2", "x"), { kind: "NoSpace", message: refusal });
  const key = Buffer.from("/é/2").toString("base64");
  assert.match(await post("kv/put", { key }), refusal);
  assert.match(await post("lock/lock", { name: key }), refusal);
  assert.match(await program("etcdctl", `--endpoints=${etcd.clientUrl}`, "put", "/é/2", "x"), refusal);
  assert.deepEqual((await client.maintenance.status()).errors, []);
});

test("metrics name a bounded number of resources, and under authentication only those of Kubernetes", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  const puts = Array.from({ length: 100 }, (_, i) => op.put(`/tokens/${i}/key`, "v"));
  await client
    .txn()
    .then(...puts, op.put("/registry/pods/ns/a", "x".repeat(100)))
    .commit();
  assert.equal((await resourceLabels(etcd.clientUrl)).length, 21);
  for (const line of ["user add root:secret", "user grant-role root root", "auth enable"])
    await program("etcdctl", `--endpoints=${etcd.clientUrl}`, "--command-timeout=60s", ...line.split(" "));
  assert.deepEqual(await resourceLabels(etcd.clientUrl), ["(other)"], "any application may use /registry/");
  await using root = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "secret" } });
  await root.put("/registry/namespaces/kube-system", "v");
  await root.put("/tenant/registry/pods/ns/a", "v");
  await until(async () => (await resourceLabels(etcd.clientUrl)).length > 1);
  assert.deepEqual(await resourceLabels(etcd.clientUrl), ["/registry/pods/", "/registry/namespaces/", "(other)"]);
  const named = async (auth?: { username: string; password: string }): Promise<string> => {
    await using caller = new EtcdClient({ endpoints: etcd.clientUrl, ...(auth && { auth }) });
    return await caller.maintenance.resourceMetrics();
  };
  await assert.rejects(named(), { kind: "UserEmpty" });
  assert.match(await named({ username: "root", password: "secret" }), /resource="\/tokens\//);
});

test("with users, doctor names a tenant's culprit to root, and tells others that it is hidden", async () => {
  await using etcd = await startEtcd({ config: { autoMaintenance: true, quotaBackendBytes: 4e6 } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("/tenants/a/namespaces/kube-system", "v");
  const fill = async (): Promise<never> => {
    for (let i = 0; ; i++) {
      await client.put(`/tenants/a/secrets/shop/s-${i}`, "x".repeat(100_000));
      // HashKV commits the buffered writes.
      await client.maintenance.hashKv();
    }
  };
  await assert.rejects(fill(), { message: /\/tenants\/a\/secrets\/ holds/ });
  const etcdctl = (line: string) =>
    program(
      "etcdctl",
      `--endpoints=${etcd.clientUrl}`,
      "--dial-timeout=60s",
      "--command-timeout=60s",
      ...line.split(" "),
    );
  for (const line of ["user add root:secret", "user add guest:secret", "user grant-role root root", "auth enable"])
    await etcdctl(line);
  assert.match(
    await etcdctl("--user=root:secret doctor"),
    /writes to \/tenants\/a\/secrets\/.*keys under \S+shop\/s-/s,
  );
  const forGuest = await etcdctl("--user=guest:secret doctor");
  assert.match(forGuest, /a resource that only root may see/);
  assert.doesNotMatch(forGuest, /tenants/);
});

test("under Kubernetes, doctor says which flag keeps the quota guard off, and finds no problem in that", async () => {
  await using etcd = await startEtcd({ config: { autoMaintenance: true, quotaGuard: "never" } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  await client.put("/default_tenant/namespaces/kube-system", "v");
  assert.match(
    await program("etcdctl", `--endpoints=${etcd.clientUrl}`, "--dial-timeout=60s", "doctor"),
    /Note: the quota guard is off on \S+: --quota-guard is never.*No problems found/s,
  );
});

test("du splits the file of a live member into live data, history, overhead and free pages", async () => {
  await using etcd = await startEtcd();
  await using client = new EtcdClient({ endpoints: etcd.clientUrl });
  for (let i = 0; i < 10; i++) await client.put("/app/config/a", "x".repeat(100_000));
  // HashKV commits the buffered writes.
  await client.maintenance.hashKv();
  const du = (...args: string[]) =>
    program("etcdctl", `--endpoints=${etcd.clientUrl}`, "--dial-timeout=60s", "du", ...args);
  assert.match(
    await du(),
    /100 kB +live data\n *900 kB +history\n.*overhead\n.*free pages\n(.*\n)*.*900 kB .* \/app\/config\/\n$/,
  );
  const { file } = JSON.parse(await du("-w=json"));
  assert.equal(file.liveBytes + file.historyBytes + file.overheadBytes + file.freeBytes, file.sizeBytes);
  assert.doesNotMatch(await du("/app/"), /DATABASE FILE/);
});
