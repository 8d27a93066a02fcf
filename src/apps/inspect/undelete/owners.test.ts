/** How restored objects are tied to their owners, so that Kubernetes' controllers keep them and they work. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { useTestKeys } from "../../../../test/support/encryption.ts";
import { jsonValue, ownedBy } from "../../../../test/support/kubernetes-values.ts";
import { refusalsOf, undeleteStage } from "../../../../test/support/undelete-stage.ts";
import { valueAt } from "../../kubernetes/document.ts";
import { applyPlan } from "../rewind/apply.ts";
import { manifestsOf } from "./manifests.ts";
import type { UndeletePlan } from "./plan.ts";

const { client, put, remove, read, plan } = await undeleteStage();
const apply = (planned: UndeletePlan, skipRefused = false): Promise<unknown> =>
  applyPlan(client, planned, { skipRefused });
const uidOf = async (key: string): Promise<string> => (await read(key)).metadata.uid;
const ownerOf = async (key: string): Promise<string> => (await read(key)).metadata.ownerReferences[0].uid;

async function lose(values: Record<string, string | Uint8Array>): Promise<void> {
  await put(values);
  await remove(...Object.keys(values));
}

const [DB, SET, CLAIM] = ["configmaps/shop/db", "statefulsets/shop/db", "persistentvolumeclaims/shop/data"];
const [VOLUME, SECRET] = ["persistentvolumes/disk", "secrets/shop/password"];
const OWNERS = { [DB]: jsonValue("ConfigMap/db"), [SET]: jsonValue("StatefulSet/db", ownedBy("ConfigMap/db")) };
const claim = (metadata: object = {}): string =>
  jsonValue(
    "PersistentVolumeClaim/data",
    { annotations: { "pv.kubernetes.io/bind-completed": "yes" }, ...metadata },
    { spec: { volumeName: "disk" }, status: { phase: "Bound" } },
  );
const volume = (persistentVolumeReclaimPolicy: string): string => {
  const claimRef = { namespace: "shop", name: "data", uid: "PersistentVolumeClaim/data" };
  return jsonValue("PersistentVolume/disk", {}, { spec: { persistentVolumeReclaimPolicy, claimRef } });
};

test("objects come back with the same bytes, also after an interruption", async () => {
  const values = { ...OWNERS, [CLAIM]: claim(ownedBy("StatefulSet/db")) };
  await put({ [VOLUME]: volume("Retain") });
  await lose(values);
  const first = await plan();
  await apply({ ...first, items: first.items.slice(0, 1) });
  await apply(await plan());
  for (const [key, value] of Object.entries({ ...values, [VOLUME]: volume("Retain") }))
    assert.equal((await client.get(`/registry/${key}`))?.value, value);
});

test("dependents follow an owner that someone creates between the plan and the write", async () => {
  await lose(OWNERS);
  const planned = await plan();
  await put({ [DB]: jsonValue("ConfigMap/db", { uid: "theirs" }) });
  await apply(planned);
  assert.equal(await ownerOf(SET), "theirs");
});

test("a Pod starts afresh under a new UID, and its dependents follow", async () => {
  const status = { phase: "Running", containerStatuses: [{ name: "a" }] };
  await put({ [SECRET]: jsonValue("Secret/password", ownedBy("Pod/a")) });
  await lose({
    "pods/shop/a": jsonValue("Pod/a", {}, { spec: { nodeName: "n" }, status }),
    [DB]: jsonValue("ConfigMap/db", ownedBy("Pod/a")),
  });
  await apply(await plan());
  const pod = await read("pods/shop/a");
  assert.notEqual(pod.metadata.uid, "Pod/a");
  assert.deepEqual([pod.spec, pod.status], [{ nodeName: "n" }, { phase: "Pending" }]);
  assert.deepEqual([await ownerOf(DB), await ownerOf(SECRET)], [pod.metadata.uid, pod.metadata.uid]);
});

test("a ResourceClaim comes back without its devices, and its Pod is scheduled again", async () => {
  const spec = { resourceClaims: [{ name: "gpu" }] };
  await lose({
    "pods/shop/a": jsonValue("Pod/a", {}, { spec: { ...spec, nodeName: "n" }, status: { phase: "Running" } }),
    "resourceclaims/shop/gpu": jsonValue("ResourceClaim/gpu", {}, { status: { allocation: {} } }),
  });
  await apply(await plan());
  assert.deepEqual(
    [(await read("pods/shop/a")).spec, (await read("resourceclaims/shop/gpu")).status],
    [spec, undefined],
  );
});

for (const [name, isBack] of [
  ["a restored ServiceAccount keeps its token", false],
  ["a ServiceAccount that was created again gets a new token", true],
] as const) {
  test(name, async () => {
    const account = "serviceaccounts/shop/default";
    const annotations = (uid: string): object => ({
      "kubernetes.io/service-account.name": "default",
      "kubernetes.io/service-account.uid": uid,
    });
    const token = { type: "kubernetes.io/service-account-token", data: { token: "YQ==" } };
    await lose({
      "namespaces/shop": jsonValue("Namespace/shop"),
      [account]: jsonValue("ServiceAccount/default"),
      [SECRET]: jsonValue("Secret/password", { annotations: annotations("ServiceAccount/default") }, token),
    });
    if (isBack) await put({ [account]: jsonValue("ServiceAccount/default", { uid: "new" }) });
    await apply(await plan());
    const { metadata, data } = await read(SECRET);
    assert.deepEqual(metadata.annotations, annotations(await uidOf(account)));
    assert.deepEqual(data, isBack ? {} : token.data);
    assert.equal((await uidOf(account)) === "ServiceAccount/default", !isBack);
  });
}

test("a claim whose volume is gone can get a new one, also in the export", async () => {
  await lose({ [CLAIM]: claim(), [VOLUME]: volume("Delete") });
  const planned = await plan();
  assert.match(refusalsOf(planned), /^\S+disk: its reclaim policy was Delete.*$/);
  assert.match(planned.items.at(-1)!.note!, /new, empty/);
  assert.deepEqual(
    Array.from(manifestsOf(planned).objects, (each) => valueAt(each, "spec")),
    [{}],
  );
  await apply(planned, true);
  const { metadata, spec, status } = await read(CLAIM);
  assert.deepEqual([metadata.annotations, spec, status], [{}, {}, { phase: "Pending" }]);
});

test("an encrypted dependent follows its owner, and stays encrypted", async (t) => {
  const { seal } = await useTestKeys(t);
  await put({ "secrets/other/a": seal("/registry/secrets/other/a", jsonValue("Secret/a")) });
  await lose({
    ...OWNERS,
    [SECRET]: seal(`/registry/${SECRET}`, jsonValue("Secret/password", ownedBy("ConfigMap/db"))),
  });
  await put({ [DB]: jsonValue("ConfigMap/db", { uid: "new" }) });
  await apply(await plan());
  assert.equal(await ownerOf(SECRET), "new");
  assert.match((await client.get(`/registry/${SECRET}`))!.value, /^k8s:enc:/);
});

test("an object that cannot be read comes back with its owner", async () => {
  const kms = "k8s:enc:kms:v2:a:\n";
  await put({ "secrets/other/a": kms });
  await lose({ ...OWNERS, [SECRET]: kms });
  await apply(await plan(DB));
  assert.deepEqual([await uidOf(DB), (await client.get(`/registry/${SECRET}`))?.value], ["ConfigMap/db", kms]);
});

test("what the garbage collector released gets its owner back, unless it has another controller by now", async () => {
  const [shared, adopted] = ["configmaps/shop/shared", "configmaps/shop/adopted"];
  const [first] = ownedBy("ConfigMap/db").ownerReferences;
  const second = { kind: "Secret", name: "b", uid: "Secret/b" };
  const value = (name: string, ...ownerReferences: object[]): string => jsonValue(name, { ownerReferences });
  await put({ [DB]: OWNERS[DB]!, [shared]: value("ConfigMap/shared", first!, second) });
  await put({ [adopted]: value("ConfigMap/adopted", first!) });
  await remove(DB);
  await put({ [shared]: value("ConfigMap/shared", second) });
  await put({ [adopted]: value("ConfigMap/adopted", { ...second, controller: true }) });
  const planned = await plan(DB);
  assert.deepEqual(manifestsOf(planned).failures, []);
  await apply(planned);
  assert.deepEqual((await read(shared)).metadata.ownerReferences, [second, { ...first, uid: await uidOf(DB) }]);
  assert.equal((await read(adopted)).metadata.ownerReferences.length, 1);
});
