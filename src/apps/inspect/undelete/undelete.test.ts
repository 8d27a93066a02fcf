import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { compressed, frame, jsonValue, ownedBy, TERMINATING } from "../../../../test/support/kubernetes-values.ts";
import { servedClient } from "../../../../test/support/served-client.ts";
import { utf8 } from "../../../base/bytes.ts";
import { op } from "../../../client/kv/operation.ts";
import { textAt } from "../../kubernetes/document.ts";
import { applyPlan } from "../rewind/apply.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { manifestsOf } from "./manifests.ts";
import { planUndelete, rowOf, type Selection, type UndeletePlan } from "./plan.ts";

const { client } = await servedClient();
const cluster = new ClusterSource(client);
const plan = (selection: Selection, revision?: number): Promise<UndeletePlan> =>
  planUndelete({ source: cluster, cluster, selection, revision });
const actions = ({ items }: UndeletePlan): string[] =>
  items.map(rowOf).map(({ action, key }) => `${action} ${key.replace("/registry/", "")}`);
const service = (spec: object): string => jsonValue("Service/web", {}, { spec });

type Values = Readonly<Record<string, string | Uint8Array>>;

async function put(values: Values, root = "/registry/"): Promise<number> {
  const puts = Object.entries(values).map(([key, value]) => op.put(root + key, value));
  return (
    await client
      .txn()
      .then(...puts)
      .commit()
  ).header.revision;
}

async function remove(values: Values): Promise<void> {
  for (const key of Object.keys(values)) await client.delete(`/registry/${key}`);
}

beforeEach(async () => {
  await client.delete({ prefix: "" });
  await client.compact(await put({ "namespaces/shop": jsonValue("Namespace/shop") }));
});

test("a namespace is restored to its state before the deletion started, owners first", async () => {
  const objects = {
    "configmaps/shop/owned": jsonValue("ConfigMap/owned", ownedBy("ReplicaSet/web-1")),
    "replicasets/shop/web-1": jsonValue("ReplicaSet/web-1", ownedBy("Deployment/web")),
    "deployments/shop/web": jsonValue("Deployment/web", { finalizers: ["keep"] }, { status: { replicas: 1 } }),
    "pods/shop/web-1-a": jsonValue("Pod/web-1-a", ownedBy("ReplicaSet/web-1")),
    "events/shop/e": jsonValue("Event/e"),
    "configmaps/shop2/other": jsonValue("ConfigMap/other"),
  };
  const revision = await put(objects);
  await put({ "namespaces/shop": jsonValue("Namespace/shop", TERMINATING) });
  await remove(objects);
  await put({ "namespaces/shop": jsonValue("Namespace/shop", TERMINATING) });
  await client.delete("/registry/namespaces/shop");
  const planned = await plan({ namespace: "shop" });
  assert.equal(planned.revision, revision);
  assert.deepEqual(actions(planned), [
    "restore namespaces/shop",
    "restore deployments/shop/web",
    "restore replicasets/shop/web-1",
    "restore configmaps/shop/owned",
    "skip events/shop/e",
    "skip pods/shop/web-1-a",
  ]);
  assert.equal((await plan({ prefix: utf8("/registry/") })).revision, revision);
  assert.deepEqual(Array.from(manifestsOf(planned).objects, (each) => textAt(each, "metadata", "name")).sort(), [
    "owned",
    "shop",
    "web",
    "web-1",
  ]);
  assert.deepEqual(await applyPlan(client, planned), { written: 4, transactions: 1 });
  assert.equal((await client.get("/registry/deployments/shop/web"))?.value, objects["deployments/shop/web"]);
  assert.equal((await plan({ namespace: "shop" })).existing, 4);
});

const CHILD = { "replicasets/shop/a": jsonValue("ReplicaSet/a", ownedBy("Deployment/web")) };
const SECRET = { "secrets/shop/a": "k8s:enc:aesgcm:v1:old:x" };
const SERVICE = {
  "services/specs/shop/web": service({ clusterIP: "10.0.0.7", ports: [{ port: 80, nodePort: 30080 }] }),
};
const ENCRYPTED = "k8s:enc:aesgcm:v1:old:y";
const packedService = (clusterIP: string): Uint8Array => compressed(service({ clusterIP }));
const PACKED_SERVICE = { "services/specs/shop/web": packedService("10.0.0.7") };
/**
 * Each case has the deleted objects, the cluster's current objects, and the expected reason for refusing the undelete.
 */
const CASES: Record<string, [Values, Values, RegExp?]> = {
  "a terminating namespace": [{ "namespaces/old": jsonValue("Namespace/old", TERMINATING) }, {}, /deletionTimestamp/],
  "an object without its namespace": [
    { "configmaps/gone/a": jsonValue("ConfigMap/a") },
    {},
    /namespace gone is missing/,
  ],
  "a custom resource without its definition": [
    { "example.com/cakes/shop/a": jsonValue("Cake/a") },
    {},
    /cakes.example.com is missing/,
  ],
  "an object of an aggregated API server": [
    { "example.com/cakes/shop/a": jsonValue("Cake/a") },
    { "apiregistration.k8s.io/apiservices/v1.example.com": jsonValue("APIService/v1.example.com") },
  ],
  "a custom resource whose group has only the APIService of other definitions": [
    { "example.com/cakes/shop/a": jsonValue("Cake/a") },
    {
      "apiregistration.k8s.io/apiservices/v1.example.com": jsonValue("APIService/v1.example.com", {
        labels: { "kube-aggregator.kubernetes.io/automanaged": "true" },
      }),
    },
    /cakes.example.com is missing/,
  ],
  "an object without its owner": [CHILD, {}, /owner Deployment web .* is missing/],
  "an object whose owner was replaced": [
    CHILD,
    { "deployments/shop/web": jsonValue("Deployment/web", { uid: "new" }) },
  ],
  "an object whose owner exists": [CHILD, { "deployments/shop/web": jsonValue("Deployment/web") }],
  "an object that owns itself": [
    { "configmaps/shop/a": jsonValue("ConfigMap/a", ownedBy("ConfigMap/a")) },
    {},
    /not restored/,
  ],
  "a taken cluster IP": [
    SERVICE,
    { "services/specs/x/y": service({ clusterIPs: ["10.0.0.7"] }) },
    /IP 10.0.0.7 is taken by Service x\/y/,
  ],
  "a taken node port": [
    SERVICE,
    { "services/specs/x/y": service({ healthCheckNodePort: 30080 }) },
    /node port 30080 is taken/,
  ],
  "a Service beside encrypted ones": [
    SERVICE,
    { "services/specs/x/y": "k8s:enc:kms:v2:a:x", "services/specs/x/z": service({}) },
    /cannot be checked/,
  ],
  "a second headless Service": [
    { "services/specs/shop/a": service({ clusterIP: "None" }) },
    { "services/specs/x/y": service({ clusterIP: "None" }) },
  ],
  "a retired encryption key": [
    SECRET,
    { "secrets/x/y": "k8s:enc:aesgcm:v1:new:x", "configmaps/x/y": "k8s:enc:aesgcm:v1:old:x" },
    /encryption key old/,
  ],
  "a compressed Service whose cluster IP is free": [
    PACKED_SERVICE,
    { "services/specs/x/y": packedService("10.0.0.8") },
  ],
  "a compressed Service whose cluster IP is taken": [
    PACKED_SERVICE,
    { "services/specs/x/y": packedService("10.0.0.7") },
    /IP 10.0.0.7 is taken/,
  ],
  "a Service beside one with an unknown algorithm": [
    SERVICE,
    { "services/specs/x/y": frame(7) },
    /cannot be checked, as \S+x\/y is unreadable .*algorithm 7/,
  ],
  "a Service in an unknown format": [{ "services/specs/shop/a": "\0k9s" }, {}, /cannot be checked, .* unknown format/],
  "a compressed object that was terminating": [
    { "pods/shop/a": compressed(jsonValue("Pod/a", TERMINATING)) },
    {},
    /deletionTimestamp/,
  ],
  "an object whose owner is compressed": [CHILD, { "deployments/shop/web": compressed(jsonValue("Deployment/web")) }],
  "an object whose owner is encrypted": [CHILD, { "deployments/shop/web": ENCRYPTED }, /owner .* cannot be checked/],
  "an object with an encrypted namesake of its owner": [CHILD, { "secrets/shop/web": ENCRYPTED }, /is missing/],
  "a damaged frame": [{ "pods/shop/a": compressed("{}").subarray(0, -1) }, {}, /could break listing pods .*checksum/],
  "a damaged frame under a key that is no object's": [{ other: frame(7) }, {}, /unknown prefix/],
  "an object under another namespace's key": [
    { "configmaps/shop/a": jsonValue("ConfigMap/a", { namespace: "bar" }) },
    {},
    /of the namespace bar/,
  ],
  "a damaged value": [{ "pods/shop/a": "k8s\0\n\x7f" }, {}, /could break listing pods/],
};
for (const [name, [deleted, live, reason]] of Object.entries(CASES)) {
  test(`${name} is ${reason ? "refused" : "restored"}`, async () => {
    const revision = await put(deleted);
    await remove(deleted);
    await put(live);
    const key = `/registry/${Object.keys(deleted)[0]}`;
    const planned = await plan({ key: utf8(key) }, revision);
    assert.match(planned.items[0]!.reason ?? "", reason ?? /^$/);
    if (reason) await assert.rejects(applyPlan(client, planned), /nothing was written/);
    await applyPlan(client, planned, { skipRefused: true });
    assert.equal(await client.count(key), reason ? 0 : 1);
  });
}

/** Each case has the deleted objects, the cluster's current objects, and the check that cannot run. */
const UNCHECKED: Record<string, [Values, Values, RegExp]> = {
  "an encrypted Secret": [SECRET, { "secrets/x/y": ENCRYPTED }, /not checked for owners .* is encrypted/],
  "an object in an encrypted namespace": [SERVICE, { "namespaces/shop": ENCRYPTED }, /namespace shop .* encrypted/],
  "a binary value under an object's key": [{ "a/b/c": "\0\x01" }, {}, /not checked .* in an unknown format/],
};
for (const [name, [deleted, live, check]] of Object.entries(UNCHECKED)) {
  test(`${name} is restored, and the plan and a warning name the check that could not run`, async () => {
    const revision = await put(deleted);
    await remove(deleted);
    await put(live);
    const planned = await plan({ key: utf8(`/registry/${Object.keys(deleted)[0]}`) }, revision);
    assert.match(planned.items[0]!.reason!, check);
    assert.match(planned.warnings.at(-1)!, /^some checks could not run for 1 key/);
    assert.equal((await applyPlan(client, planned)).written, 1);
  });
}

test("exported manifests drop a cluster IP that is taken, and keys that cannot be exported are listed", async () => {
  const revision = await put({ ...SERVICE, ...SECRET });
  await remove({ ...SERVICE, ...SECRET });
  await put({ "services/specs/x/y": service({ clusterIP: "10.0.0.7" }) });
  const { objects, failures } = manifestsOf(await plan({ namespace: "shop" }, revision));
  assert.deepEqual(
    [...objects],
    [{ apiVersion: "v1", kind: "Service", metadata: { name: "web" }, spec: { ports: [{ port: 80 }] } }],
  );
  assert.deepEqual(failures, [{ key: "/registry/secrets/shop/a", reason: "it is encrypted" }]);
});

test("a Job that had finished gets no warning", async () => {
  const status = { conditions: [{ type: "Complete", status: "True" }] };
  const job = { "jobs/shop/done": jsonValue("Job/done", {}, { status }) };
  const revision = await put({ "namespaces/shop": jsonValue("Namespace/shop"), ...job });
  await remove(job);
  const { items, warnings } = await plan({ namespace: "shop" }, revision);
  assert.deepEqual([items.map(({ action }) => action), warnings.filter((text) => /Job/.test(text))], [["add"], []]);
});

test("leased keys and allocator records are skipped, and volumes, load balancers and Jobs get warnings", async () => {
  await client.put("lock", "", { lease: await client.lease(600) });
  await client.put("compact_rev_key", "1");
  await put({
    "ranges/serviceips": jsonValue("RangeAllocation/a"),
    "jobs/shop/a": jsonValue("Job/a"),
    "persistentvolumeclaims/shop/a": jsonValue("PersistentVolumeClaim/a", {}, { spec: { volumeName: "a" } }),
    "services/specs/shop/web": service({ type: "LoadBalancer" }),
  });
  await client.delete({ prefix: "" });
  const planned = await plan({ prefix: utf8("") });
  assert.deepEqual(
    actions(planned).filter((line) => !line.startsWith("restore")),
    ["skip ranges/serviceips", "skip compact_rev_key", "skip lock"],
  );
  assert.match(planned.warnings.join(), /admission.*volume.*load balancers.*Jobs/);
});

test("undeleting a large prefix takes several transactions, and leaves earlier deletions and newer keys alone", async () => {
  await Promise.all(Array.from({ length: 200 }, (_, i) => client.put(`app/${i}`, "x".repeat(15_000))));
  await client.delete("app/0");
  await client.put("elsewhere", "");
  await client.delete({ prefix: "app/" });
  const planned = await plan({ prefix: utf8("app/") });
  assert.match(planned.warnings.join(), /1 key\(s\) were deleted earlier/);
  await client.put("app/7", "newer");
  const notices: string[] = [];
  const result = await applyPlan(client, planned, { onNotice: (text) => notices.push(text) });
  assert.deepEqual(
    [result, notices],
    [{ written: 198, transactions: 2 }, ["app/7 was created meanwhile, and was left alone"]],
  );
  assert.equal((await client.get("app/7"))?.value, "newer");
});

test("undelete detects a custom --etcd-prefix, and needs an explicit revision for an encrypted namespace", async () => {
  await client.delete({ prefix: "" });
  const revision = await put(
    { "namespaces/kube-system": "k8s:enc:kms:v2:a:x", "namespaces/shop": "k8s:enc:kms:v2:a:y" },
    "/tenant/",
  );
  await client.compact(revision);
  await client.delete("/tenant/namespaces/shop");
  await assert.rejects(plan({ namespace: "shop" }), /is encrypted/);
  const request = { source: cluster, cluster, selection: { namespace: "shop" }, revision, isRestarted: true };
  assert.deepEqual(actions(await planUndelete(request)), ["restore /tenant/namespaces/shop"]);
});

test("restoring a Service warns that its node port is not reserved, but exporting it or restoring a headless one does not", async () => {
  const services = {
    "services/specs/shop/web": service({ ports: [{ nodePort: 30080 }] }),
    "services/specs/shop/headless": service({ clusterIP: "None" }),
  };
  const revision = await put(services);
  await remove(services);
  const planned = (name: string): Promise<UndeletePlan> =>
    plan({ key: utf8(`/registry/services/specs/shop/${name}`) }, revision);
  assert.match((await planned("web")).warnings.join(), /node ports .* not reserved/);
  assert.deepEqual(manifestsOf(await planned("web")).warnings, []);
  assert.doesNotMatch((await planned("headless")).warnings.join(), /node port/);
});

test("the default prefix is not preferred over another API server's prefix, separate or nested, while history has that", async () => {
  const landmarks = { "namespaces/kube-system": "a", "namespaces/default": "b" };
  await put({ "configmaps/namespaces/kube-system": "no landmark" });
  assert.equal((await plan({ namespace: "shop" })).existing, 1);
  for (const root of ["/team/registry/", "/registry/prod/"]) {
    await put(landmarks, root);
    await assert.rejects(plan({ namespace: "shop" }), new RegExp(`--kubernetes-prefix: .*${root}`));
    await client.delete({ prefix: root });
    await assert.rejects(plan({ namespace: "shop" }), /are or were stored here/);
    await client.compact(await put({ later: "" }));
    assert.equal((await plan({ namespace: "shop" })).existing, 1);
  }
});
