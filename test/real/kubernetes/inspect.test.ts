/** `get --decode` and `undelete` under a real API server and its controllers. The steps share one control plane. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { parse } from "yaml";
import { parseObjectKey } from "../../../src/apps/kubernetes/index.ts";
import { inServedVersion } from "../../../src/apps/kubernetes/served-version.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { OUR_ETCD, repository, run, startMember, temporaryFolder } from "../reference.ts";
import { ControlPlane, testEachKubernetes } from "./control-plane.ts";
import { selectLikeKubectl } from "./selection-steps.ts";

const TEMPLATE = `{metadata: {labels: {app: web}}, spec: {volumes: [{name: v, configMap: {name: settings}}], containers: [
  {name: web, image: nginx, resources: {limits: {cpu: 500m}}, readinessProbe: {httpGet: {port: http}}}]}}`;
const DEFINITION = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: cakes.example.com}
spec: {group: example.com, names: {kind: Cake, plural: cakes}, scope: Namespaced, versions: [{name: v1, served: true,
  subresources: {status: {}}, additionalPrinterColumns: [{name: Weight, type: number, jsonPath: .spec.weight}],
  storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`;
const OBJECTS = [
  "v1, kind: Namespace, metadata: {name: shop}",
  `v1, kind: ConfigMap, metadata: {name: settings, namespace: shop}, data: {a: "on", d: "0X1F", e: "1e7_", b: "<é>&\\n"}, binaryData: {c: AP8=}`,
  "v1, kind: Secret, metadata: {name: token, namespace: shop}, stringData: {a: b}",
  "v1, kind: Service, metadata: {name: web, namespace: shop}, spec: {type: NodePort, selector: {app: web}, ports: [{port: 80}]}",
  `apps/v1, kind: Deployment, metadata: {name: web, namespace: shop}, spec: {selector: {matchLabels: {app: web}}, template: ${TEMPLATE}}`,
  "example.com/v1, kind: Cake, metadata: {name: plum, namespace: shop}, spec: {weight: 1.5, layers: [1, é, true]}",
  "batch/v1, kind: Job, metadata: {name: once, namespace: shop}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: a, image: a}]}}}",
  "v1, kind: PersistentVolumeClaim, metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}",
  `apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {replicas: 0, selector: {matchLabels: {app: web}}, template: ${TEMPLATE},
    volumeClaimTemplates: [{metadata: {name: d}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}`,
  "v1, kind: Secret, metadata: {name: other}, stringData: {a: b}",
  "v1, kind: Node, metadata: {name: node-1}",
].map((fields) => `---\n{apiVersion: ${fields}}\n`);
const SHOP = ["-n", "shop", "deployment/web", "service/web", "configmap/settings", "secret/token", "cake/plum"];
/** Stored, but not served by the API. */
const INTERNAL = ["ranges", "masterleases", "peerserverleases"];

interface Setup {
  readonly plane: ControlPlane;
  readonly client: EtcdClient;
  readonly url: string;
  /** The flag that gives the API server's encryption keys. */
  readonly keys: string;
  /** Returns stdout, and expects this exit code. */
  readonly etcdctl: (line: string, code?: number) => string;
}

testEachKubernetes("inspection under a real control plane", { timeout: 600_000 }, async (version, t) => {
  const folder = temporaryFolder("inspect");
  const url = `file://${folder.path}/backup`;
  const member = await startMember({
    command: OUR_ETCD,
    dataDir: join(folder.path, "data"),
    args: ["--backup-url", url],
  });
  const client = new EtcdClient({ endpoints: member.endpoint });
  let plane: ControlPlane | undefined;
  t.after(async () => {
    await plane?.close();
    await client.close();
    await member.stop("SIGKILL");
    folder.remove();
  });
  const keys = `--encryption-provider-config=${encryptionConfig(folder.path)}`;
  const args = [keys, "--feature-gates=CBORServingAndStorage=true"];
  plane = await ControlPlane.start({
    version,
    folder: join(folder.path, "plane"),
    etcdServers: [`http://${member.endpoint}`],
    args,
    supervisedControllers: 1,
  });
  const etcdctl = (line: string, code = 0): string => {
    const program = [process.execPath, join(repository, "dist/cli/etcdctl.js")];
    const result = run([...program, `--endpoints=${member.endpoint}`, "--command-timeout=60s", ...line.split(" ")]);
    assert.equal(result.code, code, result.stdout + result.stderr);
    return result.stdout;
  };
  plane.must(["create", "-f", "-"], DEFINITION);
  await plane.until("the definition is served", ["get", "cakes"], () => true);
  plane.must(["create", "--validate=false", "-f", "-"], OBJECTS.join(""));
  await untilWebPod(plane);
  const setup = { plane, client, url, keys, etcdctl };
  await t.test("every stored object equals kubectl's view", () => compareAll(setup));
  await t.test("a deleted and compacted namespace returns from the backup", () => undeleteNamespace(setup));
  await t.test("the deletion of a namespace and of a volume is cancelled", () => cancelDeletions(setup));
  await t.test("unsafe cases are refused, and kubectl takes the export", () => refuseAndExport(setup));
  await t.test("an export above 256 KiB applies as its warning says", () => exportLarge(setup));
  await t.test("kinds and labels select what kubectl does", () => selectLikeKubectl(setup));
});

function encryptionConfig(folder: string): string {
  const providers = [{ aesgcm: { keys: [{ name: "key1", secret: randomBytes(32).toString("base64") }] } }];
  const config = {
    apiVersion: "apiserver.config.k8s.io/v1",
    kind: "EncryptionConfiguration",
    resources: [{ resources: ["secrets"], providers }],
  };
  writeFileSync(join(folder, "encryption.json"), JSON.stringify(config));
  return join(folder, "encryption.json");
}

function untilWebPod(plane: ControlPlane): Promise<string> {
  return plane.until("the Deployment has a Pod", ["get", "pods", "-n", "shop", "-o", "name"], (text) =>
    text.includes("web-"),
  );
}

/** The differences that docs/internals/inspection.md lists. */
function asRead(stored: any): unknown {
  if (stored.kind === "StatefulSet")
    for (const claim of stored.spec.volumeClaimTemplates)
      Object.assign(claim, { apiVersion: "v1", kind: "PersistentVolumeClaim" });
  if (stored.kind === "PersistentVolumeClaim") stored.status.phase ??= "Pending";
  return inServedVersion(stored);
}

function compareAll({ plane, etcdctl }: Setup): void {
  const { kvs } = JSON.parse(etcdctl("get /registry/ --prefix --decode -w json"));
  assert.deepEqual(new Set(kvs.map((kv: any) => kv.format)), new Set(["protobuf", "json", "cbor", "encrypted"]));
  assert.deepEqual(
    kvs.filter((kv: any) => kv.notes),
    [],
  );
  const served = kvs.filter(
    (kv: any) => kv.format !== "encrypted" && !INTERNAL.includes(parseObjectKey(kv.key)!.resource),
  );
  const resources = [...new Set(served.map((kv: any) => parseObjectKey(kv.key)!.resource))].join();
  const { items } = JSON.parse(plane.must(["get", resources, "-A", "-o", "json", "--show-managed-fields"]));
  assert.ok(served.length > 200);
  const different: [unknown[], unknown[]] = [[], []];
  for (const { key, value } of served) {
    const expected = items.find((item: any) => item.metadata.uid === value.metadata.uid);
    assert.ok(expected !== undefined, key);
    // Leases and statuses change between the two reads.
    const revision = expected.metadata.resourceVersion;
    const isSame = revision === value.metadata.resourceVersion;
    const actual = asRead(
      isSame ? value : JSON.parse(etcdctl(`get ${key} --rev ${revision} --decode -w json --print-value-only`)),
    );
    if (isDeepStrictEqual(actual, expected)) continue;
    different[0].push(actual);
    different[1].push(expected);
  }
  assert.deepEqual(...different);
  for (const [keys, objects] of [
    ["configmaps/shop/settings", "configmap/settings"],
    ["example.com/cakes/shop/plum", "cake/plum"],
    ["services/specs/shop/ --prefix", "services"],
  ] as const) {
    const json = plane.must(["get", "-n", "shop", objects, "-o", "json", "--show-managed-fields"]);
    assert.equal(etcdctl(`get /registry/${keys} --decode -w json --print-value-only`), json);
  }
  const yaml = plane.must(["get", "-n", "shop", "service/web", "-o", "yaml"]);
  assert.deepEqual(parse(etcdctl("get /registry/services/specs/shop/web --decode")), parse(yaml));
  assert.match(etcdctl("get /registry/secrets/shop/token --decode"), /encrypted with provider aesgcm:v1, key key1/);
}

async function deleteShop(plane: ControlPlane): Promise<void> {
  plane.must(["delete", "namespace", "shop", "--wait=false"]);
  await plane.until("the namespace is gone", ["get", "namespace", "shop", "--ignore-not-found"], (text) => text === "");
}

async function undeleteNamespace({ plane, client, url, etcdctl }: Setup): Promise<void> {
  const read = ["get", ...SHOP, "-o", "jsonpath={range .items[*]}{.metadata.uid}{.spec}{.data}{end}"];
  const before = plane.must(read);
  await deleteShop(plane);
  plane.must(["create", "configmap", "later", "--from-literal=a=kept"]);
  plane.must(["label", "secret", "other", "later=kept"]);
  const { revision } = (await client.range("x")).header;
  await client.compact(revision, { physical: true });
  await untilArchived(url, revision);
  // The encrypted Secret needs no key: it gets the same bytes.
  const output = etcdctl("undelete --namespace shop --yes");
  assert.match(output, /skip +\d+ Event\(s\) and \d+ Pod\(s\).*Pause: .*in 1 transaction/s);
  await untilWebPod(plane);
  assert.equal(plane.must(read), before);
  const nodePort = plane.must(["get", "-n", "shop", "service/web", "-o", "jsonpath={.spec.ports[0].nodePort}"]);
  assert.match(
    plane.kubectl(["create", "service", "nodeport", "a", "--tcp=80", `--node-port=${nodePort}`]).stderr,
    /already allocated/,
  );
  // The API server checks a Job's selector against its UID.
  plane.must(["label", "-n", "shop", "job/once", "cake/plum", "later=changed"]);
  assert.equal(plane.must(["get", "namespace", "shop", "-o", "jsonpath={.status.phase}"]), "Active");
  assert.equal(plane.must(["get", "configmap", "later", "-o", "jsonpath={.data.a}"]), "kept");
  assert.equal(plane.must(["get", "secrets", "-A", "-l", "later=kept", "-o", "name"]), "secret/other\n");
  assert.match(etcdctl(`history /registry/namespaces/shop --from ${url}`), /\+ {2}deletionTimestamp.*: deleted at 2/s);
}

async function cancelDeletions({ plane, keys, etcdctl }: Setup): Promise<void> {
  const manifests = [
    "kind: ConfigMap, metadata: {name: held, namespace: shop, finalizers: [example.com/hold]}",
    `kind: PersistentVolume, metadata: {name: disk, finalizers: [example.com/hold]},
      spec: {accessModes: [ReadOnlyMany], capacity: {storage: 1Gi}, hostPath: {path: /disk}}`,
  ];
  plane.must(["create", "-f", "-"], manifests.map((fields) => `---\n{apiVersion: v1, ${fields}}\n`).join(""));
  const objects = [...SHOP, "namespace/shop", "configmap/held", "pv/disk"];
  const read = ["get", ...objects, "-o", "jsonpath={range .items[*]}{.metadata.deletionTimestamp}{.spec}{.data}{end}"];
  const before = plane.must(read);
  plane.must(["delete", "namespace/shop", "pv/disk", "--wait=false"]);
  await plane.until("only the held object is left", ["get", ...SHOP, "--ignore-not-found"], (text) => text === "");
  assert.match(etcdctl(`undelete --namespace shop ${keys} --yes`), /namespaces\/shop: its deletion is cancelled/);
  etcdctl("undelete --kind pv --name disk --yes");
  await untilWebPod(plane);
  assert.equal(plane.must(read), before);
  plane.must(["patch", "-n", "shop", "configmap/held", "--type=merge", '--patch={"metadata":{"finalizers":null}}']);
  assert.equal(plane.must(["get", "-n", "shop", "configmap/held", "-o", "name"]), "configmap/held\n");
}

async function refuseAndExport({ plane, client, etcdctl }: Setup): Promise<void> {
  const { clusterIP, ports } = JSON.parse(plane.must(["get", "-n", "shop", "service/web", "-o", "json"])).spec;
  const settings = [
    "get",
    "-n",
    "shop",
    "configmap/settings",
    "cake/plum",
    "-o",
    "jsonpath={range .items[*]}{.spec}{.data}{end}",
  ];
  const before = plane.must(settings);
  await deleteShop(plane);
  const terminating = JSON.parse(etcdctl("history /registry/namespaces/shop --limit 1 -w json")).kv.mod_revision - 1;
  assert.match(etcdctl(`undelete --namespace shop --rev ${terminating} --yes`, 1), /refuse .*deletionTimestamp/);
  plane.must(["create", "service", "nodeport", "port", "--tcp=80", `--node-port=${ports[0].nodePort}`]);
  assert.match(etcdctl("undelete --namespace shop --yes", 1), /is taken by Service default\/port/);
  plane.must(["delete", "service/port", "secret/other"]);
  plane.must(["create", "service", "clusterip", "address", "--tcp=80", `--clusterip=${clusterIP}`]);
  assert.match(
    etcdctl("undelete --namespace shop --yes", 1),
    /encryption key key1.*cluster IP \S+ is taken by Service default\/address/s,
  );
  assert.equal(await client.count("/registry/namespaces/shop"), 0);
  // The exit code reports the encrypted Secret.
  plane.must(["apply", "-f", "-"], etcdctl("undelete --namespace shop -w yaml", 1));
  await untilWebPod(plane);
  assert.equal(plane.must(settings), before);
}

async function exportLarge({ plane, etcdctl }: Setup): Promise<void> {
  const manifests = [
    "kind: Namespace, metadata: {name: large}",
    `kind: ConfigMap, metadata: {name: board, namespace: large}, data: {a: ${"x".repeat(300_000)}}`,
    `kind: PersistentVolume, metadata: {name: kept}, spec: {storageClassName: kept, accessModes: [ReadWriteOnce],
      capacity: {storage: 1Gi}, hostPath: {path: /kept}}`,
    `kind: PersistentVolumeClaim, metadata: {name: data, namespace: large},
      spec: {storageClassName: kept, accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}`,
  ];
  const untilBound = (): Promise<string> =>
    plane.until("the claim is bound", ["get", "-n", "large", "pvc/data"], (text) => text.includes("Bound"));
  plane.must(["create", "-f", "-"], manifests.map((fields) => `---\n{apiVersion: v1, ${fields}}\n`).join(""));
  await untilBound();
  plane.must(["delete", "-n", "large", "configmap/board", "pvc/data"]);
  await plane.until("the volume is released", ["get", "pv/kept"], (text) => text.includes("Released"));
  const revision =
    JSON.parse(etcdctl("history /registry/configmaps/large/board --limit 1 -w json")).kv.mod_revision - 1;
  const exported = etcdctl(`undelete --namespace large --rev ${revision} -w yaml`);
  plane.must(["apply", "--server-side", "--force-conflicts", "-f", "-"], exported);
  await untilBound();
  assert.equal(plane.must(["get", "-n", "large", "configmap/board", "-o", "jsonpath={.data.a}"]).length, 300_000);
}
