/** Objects that a real API server stores compressed: decoding, undelete, revert, and deletion under a full quota. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readContents } from "../../../src/apps/doctor/resource-contents.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { OUR_ETCD, type RunResult, repository, run, startMember, temporaryFolder } from "../reference.ts";
import { ControlPlane, missingKubernetes } from "./control-plane.ts";

const PADDING = "compressible ".repeat(200);
const DEFINITION = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cakes.example.com}
spec: {group: example.com, names: {kind: Cake, plural: cakes}, scope: Namespaced, versions: [{name: v1, served: true,
  storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`;
const CONFIGS = {
  "storage-compression-config": {
    apiVersion: "apiserver.config.k8s.io/v1alpha1",
    kind: "StorageCompressionConfiguration",
    compressionResources: [["secrets"], ["*.*"]].map((resources) => ({ resources, algorithm: "Deflate", minSize: 64 })),
  },
  "encryption-provider-config": {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [
      { resources: ["secrets"], providers: [{ aesgcm: { keys: [{ name: "key1", secret: btoa("k".repeat(32)) }] } }] },
    ],
  },
};

test("compressed objects of a real API server", { skip: missingKubernetes("1.38"), timeout: 600_000 }, async (t) => {
  const folder = temporaryFolder("compressed");
  const member = await startMember({
    command: OUR_ETCD,
    dataDir: join(folder.path, "data"),
    args: ["--prefix-quota=/registry/configmaps/full/=20KB"],
  });
  const client = new EtcdClient({ endpoints: member.endpoint });
  let running: ControlPlane | undefined;
  t.after(async () => {
    await running?.close();
    await client.close();
    await member.stop("SIGKILL");
    folder.remove();
  });
  const start = async (storesCbor: boolean): Promise<ControlPlane> => {
    await running?.close();
    for (const [flag, config] of Object.entries(CONFIGS))
      writeFileSync(join(folder.path, flag), JSON.stringify(config));
    running = await ControlPlane.start({
      version: "1.38",
      folder: join(folder.path, "plane"),
      etcdServers: [`http://${member.endpoint}`],
      withoutControllers: true,
      args: [
        ...Object.keys(CONFIGS).map((flag) => `--${flag}=${join(folder.path, flag)}`),
        "--min-compatibility-version=1.38",
        `--feature-gates=CBORServingAndStorage=${storesCbor}`,
      ],
    });
    return running;
  };
  const etcdctl = (line: string, code = 0): RunResult => {
    const program = [process.execPath, join(repository, "dist/cli/etcdctl.js")];
    const result = run([...program, `--endpoints=${member.endpoint}`, "--command-timeout=60s", ...line.split(" ")]);
    assert.equal(result.code, code, result.stdout + result.stderr);
    return result;
  };
  let plane = await start(false);
  const create = (kind: string, metadata: object, rest: object): void => {
    const object = { apiVersion: kind === "Cake" ? "example.com/v1" : "v1", kind, metadata, ...rest };
    plane.must(["create", "--validate=false", "-f", "-"], JSON.stringify(object));
  };
  const stored = async (key: string): Promise<Buffer> => Buffer.from((await client.get(key))!.valueBytes);
  const assertDecoded = (key: string, object: string, format: string): void => {
    const [kv] = JSON.parse(etcdctl(`get /registry/${key} --decode -w json`).stdout).kvs;
    assert.deepEqual([kv.format, kv.compressed, kv.notes], [format, true, undefined]);
    assert.deepEqual(kv.value, JSON.parse(plane.must(["get", object, "-o", "json", "--show-managed-fields"])));
  };
  plane.must(["create", "-f", "-"], DEFINITION);
  await plane.until("the definition is served", ["get", "cakes"], () => true);
  create("Cake", { name: "json" }, { spec: { recipe: PADDING } });
  plane = await start(true);
  create("Cake", { name: "cbor" }, { spec: { recipe: PADDING } });

  await t.test("protobuf, JSON and CBOR equal kubectl's view, also for a large object", async () => {
    create("ConfigMap", { name: "large" }, { data: { a: "x".repeat(1_000_000) } });
    assert.ok((await stored("/registry/configmaps/default/large")).length < 20_000);
    assertDecoded("configmaps/default/large", "configmap/large", "protobuf");
    assertDecoded("example.com/cakes/default/json", "cake/json", "json");
    assertDecoded("example.com/cakes/default/cbor", "cake/cbor", "cbor");
    const all = etcdctl("get /registry/clusterroles/ --prefix --decode").stdout;
    assert.match(all, /name: cluster-admin/);
    assert.doesNotMatch(all, /not decoded|# binary/);
  });

  await t.test("history shows a change, and revert writes the stored bytes back", async () => {
    const key = "/registry/example.com/cakes/default/cbor";
    const [bytes, { modRevision }] = [await stored(key), (await client.get(key))!];
    plane.must(["label", "cake/cbor", "taste=plum"]);
    assert.match(etcdctl(`history ${key}`).stdout, /^\+ +taste: plum$/m);
    etcdctl(`revert ${key} --rev ${modRevision} --yes`);
    assert.deepEqual(await stored(key), bytes);
  });

  await t.test("a Service is not undeleted onto a taken address, and returns once that is free", async () => {
    const key = "/registry/services/specs/default/web";
    const spec = { clusterIP: "10.96.0.77", ports: [{ port: 80 }] };
    create("Service", { name: "web", annotations: { note: PADDING } }, { spec });
    const bytes = await stored(key);
    assert.equal(bytes.toString("latin1", 0, 5), "\0k8s\x01");
    plane.must(["delete", "service/web"]);
    create("Service", { name: "other" }, { spec });
    assert.match(etcdctl(`undelete ${key} --yes`, 1).stdout, /10.96.0.77 is taken by Service default\/other/);
    assert.match(etcdctl(`undelete ${key} -w yaml`).stdout, /^kind: Service$/m);
    plane.must(["delete", "service/other"]);
    assert.doesNotMatch(etcdctl(`undelete ${key} --yes`).stderr, /could not run/);
    const read = ["get", "service/web", "-o", "jsonpath={.spec.clusterIP} {.metadata.annotations.note}"];
    assert.equal(plane.must(read), `${spec.clusterIP} ${PADDING}`);
  });

  await t.test("a Secret that is compressed and encrypted returns, with the checks that could not run", async () => {
    const key = "/registry/secrets/default/token";
    for (const name of ["token", "other"]) create("Secret", { name }, { stringData: { a: PADDING } });
    assert.ok((await stored(key)).length < PADDING.length / 2);
    plane.must(["delete", "secret/token"]);
    const { stdout, stderr } = etcdctl(`undelete ${key} --yes`);
    assert.match(stdout, /restore .*token: not checked for owners or a deletionTimestamp, as the value is encrypted/);
    assert.match(stderr, /some checks could not run for 1 key/);
    assert.equal(atob(plane.must(["get", "secret/token", "-o", "jsonpath={.data.a}"])), PADDING);
  });

  await t.test("doctor's sample names compressed objects, and counts those that it cannot read", async () => {
    const cakes = await readContents(client, "/registry/example.com/cakes/");
    assert.deepEqual([cakes.groups[0]!.object?.resource, cakes.unreadable], ["cakes.example.com", undefined]);
    const secrets = await readContents(client, "/registry/secrets/");
    assert.deepEqual(secrets.unreadable, { values: 2, sampled: 2, reason: "encrypted" });
  });

  await t.test("an object with a finalizer can be deleted from a prefix that is full", async () => {
    create("Namespace", { name: "full" }, {});
    const data = { a: PADDING, b: randomBytes(300).toString("hex") };
    create("ConfigMap", { name: "kept", namespace: "full", finalizers: ["example.com/keep"] }, { data });
    const filler = "/registry/configmaps/full/filler";
    await client.put(filler, "");
    for (let size = 0, step = 1 << 14; step >= 1; step /= 2)
      size += await client.put(filler, "x".repeat(size + step)).then(
        () => step,
        () => 0,
      );
    await assert.rejects(client.put(`${filler}2`, ""), /--prefix-quota/);
    plane.must(["delete", "-n", "full", "configmap/kept", "--wait=false"]);
    assert.match(etcdctl("get /registry/configmaps/full/kept --decode").stdout, /deletionTimestamp: /);
  });
});
