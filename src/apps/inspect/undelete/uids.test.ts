/** What an undelete changes in objects, so that Kubernetes' controllers keep them and they work. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { useTestKeys } from "../../../../test/support/encryption.ts";
import { jsonValue, ownedBy } from "../../../../test/support/kubernetes-values.ts";
import { refusalsOf, undeleteStage } from "../../../../test/support/undelete-stage.ts";
import { valueAt } from "../../kubernetes/document.ts";
import { applyUndelete } from "./apply.ts";
import { manifestsOf } from "./manifests.ts";
import type { UndeletePlan } from "./plan.ts";

const { client, put, remove, mark, read, plan } = await undeleteStage();
const apply = (planned: UndeletePlan, skipRefused = false): Promise<unknown> =>
  applyUndelete(client, planned, { skipRefused, wait: async () => {} });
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

test("owners get UIDs that were never deleted, also in a second undelete from the same revision", async () => {
  await lose({ ...OWNERS, [CLAIM]: claim(ownedBy("StatefulSet/db")) });
  const { revision } = await plan();
  const seen = new Set(["ConfigMap/db", "StatefulSet/db"]);
  for (const size of [4, 6]) {
    await apply(await plan(undefined, { revision }));
    assert.deepEqual([await ownerOf(SET), await ownerOf(CLAIM)], [await uidOf(DB), await uidOf(SET)]);
    assert.equal(seen.add(await uidOf(DB)).add(await uidOf(SET)).size, size);
    await remove(DB, SET, CLAIM);
  }
});

test("an interrupted undelete goes on with the UIDs that it has written", async () => {
  const [job, pod] = ["jobs/shop/a", "pods/shop/a"];
  await put({ [pod]: jsonValue("Pod/a", ownedBy("ConfigMap/db")) });
  await lose({
    ...OWNERS,
    [job]: jsonValue("Job/a", { ...ownedBy("StatefulSet/db"), labels: { of: "ConfigMap/db" } }),
  });
  const first = await plan();
  await apply({ ...first, items: first.items.slice(0, 1) });
  await apply(await plan(undefined, { revision: first.revision }));
  const uid = first.uids.get("ConfigMap/db");
  assert.deepEqual(
    [await uidOf(DB), await ownerOf(SET), await ownerOf(pod), (await read(job)).metadata.labels.of],
    [uid, uid, uid, uid],
  );
  assert.equal(await ownerOf(job), await uidOf(SET));
});

test("dependents follow an owner that someone creates between the plan and the write", async () => {
  await lose(OWNERS);
  const planned = await plan();
  await put({ [DB]: jsonValue("ConfigMap/db", { uid: "theirs" }) });
  await apply(planned);
  assert.equal(await ownerOf(SET), "theirs");
});

test("live objects follow a restored one, and keep what was written to them since the plan", async () => {
  const content = "example.com/contents/a";
  const value = (size: number): string => jsonValue("Content/a", {}, { spec: { size, ref: { uid: "ConfigMap/db" } } });
  await put({ ...OWNERS, [content]: value(1) });
  await remove(DB);
  const planned = await plan(DB);
  await put({ [content]: value(2) });
  await apply(planned);
  assert.deepEqual((await read(content)).spec, { size: 2, ref: { uid: await uidOf(DB) } });
  assert.deepEqual([await ownerOf(SET), await uidOf(SET)], [await uidOf(DB), "StatefulSet/db"]);
  assert.deepEqual(manifestsOf(planned).failures, []);
});

test("a Job's selector and its CronJob's list follow its UID, and a Pod starts afresh", async () => {
  const labels = { "batch.kubernetes.io/controller-uid": "Job/a" };
  const spec = { selector: { matchLabels: labels }, template: { metadata: { labels } } };
  await lose({
    "cronjobs/shop/a": jsonValue("CronJob/a", {}, { status: { active: [{ name: "a", uid: "Job/a" }] } }),
    "jobs/shop/a": jsonValue("Job/a", { labels, ...ownedBy("CronJob/a") }, { spec }),
    "pods/shop/a": jsonValue("Pod/a", {}, { status: { phase: "Running", containerStatuses: [{ name: "a" }] } }),
  });
  await apply(await plan());
  const uid = await uidOf("jobs/shop/a");
  assert.notEqual(uid, "Job/a");
  assert.equal(JSON.stringify((await read("jobs/shop/a")).spec), JSON.stringify(spec).replaceAll("Job/a", uid));
  assert.equal((await read("cronjobs/shop/a")).status.active[0].uid, uid);
  assert.deepEqual((await read("pods/shop/a")).status, { phase: "Pending" });
});

for (const [name, isOwner, isBack] of [
  ["a restored ServiceAccount keeps its token", false, false],
  ["a ServiceAccount that is an owner gets a new token", true, false],
  ["a ServiceAccount that was created again gets a new token", false, true],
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
      [DB]: jsonValue("ConfigMap/db", isOwner ? ownedBy("ServiceAccount/default") : {}),
    });
    if (isBack) await put({ [account]: jsonValue("ServiceAccount/default", { uid: "new" }) });
    await apply(await plan());
    const { metadata, data } = await read(SECRET);
    assert.deepEqual(metadata.annotations, annotations(await uidOf(account)));
    assert.deepEqual(data, isOwner || isBack ? {} : token.data);
    assert.equal((await uidOf(account)) === "ServiceAccount/default", !isOwner && !isBack);
  });
}

for (const isVolumeLive of [true, false]) {
  test(`a ${isVolumeLive ? "live" : "restored"} volume names the new UID of a claim that is an owner`, async () => {
    await put({ [VOLUME]: volume("Retain") });
    await lose({ [CLAIM]: claim(), [DB]: jsonValue("ConfigMap/db", ownedBy("PersistentVolumeClaim/data")) });
    if (!isVolumeLive) await remove(VOLUME);
    await apply(await plan());
    const { metadata, spec } = await read(CLAIM);
    assert.notEqual(metadata.uid, "PersistentVolumeClaim/data");
    assert.deepEqual([spec.volumeName, (await read(VOLUME)).spec.claimRef.uid], ["disk", metadata.uid]);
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
  // A provisioner names the new volume after the UID.
  assert.notEqual(metadata.uid, "PersistentVolumeClaim/data");
});

test("an encrypted dependent follows its owner, and stays encrypted", async (t) => {
  const { seal } = await useTestKeys(t);
  await put({ "secrets/other/a": seal("/registry/secrets/other/a", jsonValue("Secret/a")) });
  await lose({
    ...OWNERS,
    [SECRET]: seal(`/registry/${SECRET}`, jsonValue("Secret/password", ownedBy("ConfigMap/db"))),
  });
  await apply(await plan());
  assert.equal(await ownerOf(SECRET), await uidOf(DB));
  assert.match((await client.get(`/registry/${SECRET}`))!.value, /^k8s:enc:/);
});

const KMS = "k8s:enc:kms:v2:a:\n";
const lead = (holderIdentity: string): Promise<void> =>
  put({ "leases/kube-system/kube-controller-manager": jsonValue("Lease/a", {}, { spec: { holderIdentity } }) });

for (const proof of ["the Lease", "the operator"]) {
  test(`an unreadable object is refused until ${proof} tells of a restart, and then all UIDs stay`, async () => {
    await put({ "secrets/other/a": KMS, ...OWNERS, [SECRET]: KMS });
    await lead("first");
    await remove(DB);
    // This process has seen the rest of the deletion.
    await lead("second");
    await remove(SET, SECRET);
    await lead("second");
    assert.match(refusalsOf(await plan()), /^\S+password: it is encrypted.*restart kube-controller-manager.*$/);
    if (proof === "the Lease") await lead("third");
    await apply(await plan(undefined, { isRestarted: proof === "the operator" }));
    assert.deepEqual([await uidOf(DB), await ownerOf(SET)], ["ConfigMap/db", "ConfigMap/db"]);
    assert.equal((await client.get(`/registry/${SECRET}`))!.value, KMS);
  });
}

test("unreadable Secrets need no restart if nothing that may own them is restored", async () => {
  await put({ "secrets/other/a": KMS });
  await lose({ [SECRET]: KMS, "secrets/shop/b": KMS });
  await apply(await plan());
  assert.equal(await client.count({ prefix: "/registry/secrets/shop/" }), 2);
});

test("a restart counts while a namespace hangs, but not while a dependent of a deleted owner is left", async () => {
  await put({ "secrets/other/a": KMS, ...OWNERS, [SECRET]: KMS });
  await lead("first");
  await mark("namespaces/shop");
  await remove(DB, SECRET);
  await lead("second");
  assert.match(refusalsOf(await plan()), /password: it is encrypted/);
  await remove(SET);
  await lead("third");
  assert.equal(refusalsOf(await plan()), "");
});

test("an undelete fails if Kubernetes deletes an unreadable object again", async () => {
  await put({ "secrets/other/a": KMS });
  await lose({ [SECRET]: KMS });
  await assert.rejects(applyUndelete(client, await plan(), { wait: () => remove(SECRET) }), /lost the race.*password/);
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
