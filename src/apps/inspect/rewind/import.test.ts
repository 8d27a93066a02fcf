import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { compressed, frame, jsonValue, ownedBy } from "../../../../test/support/kubernetes-values.ts";
import { repository } from "../../../../test/support/repository.ts";
import { collect } from "../../../../test/support/source-contract.ts";
import { concatBytes, latin1, utf8 } from "../../../base/bytes.ts";
import { EtcdClient } from "../../../client/etcd-client.ts";
import { op } from "../../../client/kv/operation.ts";
import { startEtcd } from "../../../start/index.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import type { Source } from "../source/source.ts";
import { exportKeys } from "../transfer/export.ts";
import { ImportFile, type ImportFileOptions } from "../transfer/import-file.ts";
import { applyImport, type ImportOptions, type ImportPlan, planImport } from "./import.ts";

// A transaction limit below etcd's default, so that batches must be split.
const etcd = await startEtcd({ config: { maxTxnOps: 100 } });
const client = new EtcdClient({ endpoints: etcd.clientUrl });
after(async () => {
  await client.close();
  await etcd.close();
});

async function exported(
  prefix: string,
  format: "json" | "yaml",
  source: Source = new ClusterSource(client),
): Promise<string> {
  return (await collect((await exportKeys(source, { prefix: utf8(prefix), format })).chunks)).join("");
}

async function plan(text: string, options?: ImportOptions & ImportFileOptions): Promise<ImportPlan> {
  return await planImport(new ClusterSource(client), await ImportFile.read([utf8(text)], options), options);
}

const fixture = (extension: string): string =>
  readFileSync(join(repository, `test/golden/export/version-1.${extension}`), "utf8");
const record = (key: string, value: string): string => `${JSON.stringify({ key, value })}\n`;

test("an export has the documented format", async () => {
  await client.lease(600, { id: 42n });
  await client
    .txn()
    .then(
      op.put("/config/app", '{"rate":1.10,"city":"Zürich"}'),
      op.put("/config/icon", Uint8Array.of(0, 255)),
      op.put("/config/leader", "node-1", { lease: 42n }),
      op.put("/config/motd", "Hello\nworld\n"),
    )
    .commit();
  assert.equal(await exported("/config/", "json"), fixture("jsonl"));
  assert.equal(await exported("/config/", "yaml"), fixture("yaml"));
});

test("arbitrary keys and values survive an export and import unchanged", async () => {
  const syntax = fc.constantFrom(
    ..."a/ \n\n\n\t\r'\"\\#:|>{}[],&*!%~\u00a0\u0085\u2028\u202e\ufeff\ufffd".split(""),
    "- ",
    "---",
    "null",
    "😀",
  );
  const lines = fc.constantFrom("a", "\n", "\n", " ", "\t", "#", "- ", "---");
  const texts = [syntax, lines, "binary" as const].map((unit) => fc.string({ unit }).map(utf8));
  const bytes = fc.oneof(fc.uint8Array(), ...texts);
  const stores = fc.uniqueArray(fc.tuple(bytes, bytes), {
    selector: ([key]) => latin1(key),
    maxLength: 100,
    size: "max",
  });
  const roundTrip = fc.asyncProperty(stores, async (pairs) => {
    await client.delete({ prefix: "/p/" });
    await client
      .txn()
      .then(...pairs.map(([key, value]) => op.put(concatBytes([utf8("/p/from/"), key]), value)))
      .commit();
    for (const format of ["json", "yaml"] as const) {
      const prefix = `/p/${format}/`;
      await applyImport(client, await plan(await exported("/p/from/", format), { toPrefix: utf8(prefix) }));
      const { kvs } = await client.range({ prefix });
      assert.deepEqual(
        new Map(kvs.map((kv) => [latin1(kv.keyBytes).slice(prefix.length), latin1(kv.valueBytes)])),
        new Map(pairs.map(([key, value]) => [latin1(key), latin1(value)])),
      );
    }
  });
  await fc.assert(roundTrip, { seed: 20_270_102, numRuns: 30 });
});

test("an import stops at a key that changed after planning, and repeating it writes only the remaining keys", async () => {
  const text = Array.from({ length: 300 }, (_, i) => record(`/many/${100 + i}`, "file")).join("");
  const first = await plan(text);
  await client.put("/many/250", "newer");
  await assert.rejects(applyImport(client, first), /many\/250 changed after.*128 of 300 keys/);
  assert.equal((await client.get("/many/250"))?.value, "newer");
  const second = await plan(text);
  assert.deepEqual(second.counts, { add: 171, change: 1, delete: 0, skip: 0, refuse: 0, unchanged: 128 });
  await client.compact((await client.put("/tick", "")).header.revision);
  assert.equal((await applyImport(client, second)).written, 172);
  assert.deepEqual(await applyImport(client, await plan(text)), { written: 0, transactions: 0 });
});

test("an import skips leased keys or drops their lease, and an existing key keeps its lease", async () => {
  const toPrefix = utf8("/leased/");
  const lease = await client.lease(600);
  await client.put("/leased/app", "old", { lease });
  const skipping = await plan(fixture("jsonl"), { toPrefix });
  assert.match(skipping.warnings.join(), /1 key\(s\) had a lease.*1 changed key\(s\) keep/);
  await applyImport(client, skipping);
  assert.equal(await client.get("/leased/leader"), undefined);
  assert.equal((await client.get("/leased/app"))?.lease, lease.id);
  await applyImport(client, await plan(fixture("jsonl"), { toPrefix, leases: "detach" }));
  assert.equal((await client.get("/leased/leader"))?.lease, 0n);
});

test("a value that is too large stops the import before its first write", async () => {
  for (const length of [1_600_000, 3_000_000]) {
    const planned = await plan(record("/big/a", "1") + record("/big/b", "x".repeat(length)));
    await assert.rejects(applyImport(client, planned), /big\/b .* is too large/);
  }
  assert.equal(await client.count({ prefix: "/big/" }), 0);
});

test("an export of a damaged source is not imported", async () => {
  const damaged = Object.assign(new ClusterSource(client), { damage: "wrong checksum" });
  await assert.rejects(plan(await exported("/config/", "json", damaged)), /damaged.*wrong checksum/);
});

test("the plan warns if the new prefix loses or doubles a slash", async () => {
  const warnings = async (from: string, to: string): Promise<string> =>
    (await plan(record("/config/app", "1"), { fromPrefix: utf8(from), toPrefix: utf8(to) })).warnings.join();
  assert.match(await warnings("/config/", "/staging"), /^\/config\/app becomes \/stagingapp, /);
  assert.match(await warnings("/config", "/staging/"), /^\/config\/app becomes \/staging\/\/app, /);
  assert.match(await warnings("", "/staging/"), /becomes \/staging\/\/config\/app, /);
  for (const [from, to] of [
    ["/config/", "/staging/"],
    ["/config", "/staging"],
    ["/config/", ""],
    ["", "/staging"],
  ])
    assert.equal(await warnings(from!, to!), "");
});

test("the plan warns if Kubernetes objects get lower resource versions", async () => {
  const pod = record("/registry/pods/a/b", '{"apiVersion":"v1","kind":"Pod","metadata":{"name":"b","uid":"u"}}');
  const warnings = async (revision: number, key = pod): Promise<string> => {
    const header = JSON.stringify({ format: "etcd-ts-export", version: 1, revision, prefix: "/" });
    return (await plan(`${header}\n${key}{"end":true,"count":1}\n`)).warnings.join();
  };
  assert.match(await warnings(900_000), /resource versions go down: the file is from revision 900000/);
  assert.match((await plan(pod)).warnings.join(), /resource versions may go down/);
  assert.doesNotMatch(await warnings(1), /resource versions/);
  assert.equal(await warnings(900_000, record("/plain", "1")), "");
});

test("a control plane is copied whole to a free prefix, and checked like a revert where one runs", async () => {
  const values = {
    "events/shop/a": jsonValue("Event/a"),
    "leases/shop/a": jsonValue("Lease/a"),
    "namespaces/shop": jsonValue("Namespace/shop"),
    "replicasets/shop/a": jsonValue("ReplicaSet/a", ownedBy("Deployment/gone")),
    "ranges/serviceips": jsonValue("RangeAllocation/a"),
  };
  const text =
    record("compact_rev_key", "1") +
    Object.entries(values)
      .map(([key, value]) => record(`/registry/${key}`, value))
      .join("");
  assert.equal((await applyImport(client, await plan(text))).written, 5);
  for (const key of Object.keys(values).filter((each) => each !== "namespaces/shop"))
    await client.delete(`/registry/${key}`);
  const checked = await plan(text);
  assert.deepEqual(checked.counts, { add: 0, change: 0, delete: 0, skip: 4, refuse: 1, unchanged: 1 });
  await assert.rejects(applyImport(client, checked), /1 key\(s\) are refused/);
  for (const key of ["leases/shop/a", "events/shop/a"] as const)
    assert.equal((await plan(record(`/registry/${key}`, values[key]))).counts.add, 1);
});

test("an export decodes a compressed object, and an import refuses one that cannot be read", async () => {
  await client.put("/registry/configmaps/shop/good", compressed(jsonValue("ConfigMap/good")));
  await client.put("/registry/configmaps/shop/newer", frame(7));
  const text = await exported("/registry/configmaps/", "yaml");
  assert.match(text, /# kind: ConfigMap/);
  await client.delete({ prefix: "/registry/configmaps/" });
  const reasons: unknown[] = [];
  await plan(text, { visit: ({ reason }) => reasons.push(reason) });
  assert.match(reasons.join(), /^,its value could break listing configmaps .*algorithm 7/);
});
