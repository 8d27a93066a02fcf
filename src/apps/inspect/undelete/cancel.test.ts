/** Cancelling a deletion in progress. The tests play Kubernetes' controllers while the undelete waits for them. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { jsonValue, ownedBy } from "../../../../test/support/kubernetes-values.ts";
import { refusalsOf, undeleteStage } from "../../../../test/support/undelete-stage.ts";
import { LEASE, leaseValue, WaitingClock } from "../../../../test/support/waiting-clock.ts";
import { applyPlan } from "../rewind/apply.ts";
import type { Plan } from "../rewind/plan.ts";
import { planRevert } from "../rewind/revert.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { prefixSpan } from "../source/key-span.ts";
import type { Entry } from "../source/source.ts";
import { manifestsOf } from "./manifests.ts";
import type { UndeletePlan } from "./plan.ts";

const { client, put, remove, mark, read, compact, plan } = await undeleteStage();
beforeEach(() => put({ [LEASE]: leaseValue("leader") }));
/** Runs one of the steps in each second of the wait for the controllers. */
const apply = (planned: Plan, ...steps: (() => Promise<void>)[]): Promise<unknown> =>
  applyPlan(client, planned, { clock: new WaitingClock(steps) });
const states = (...keys: string[]): Promise<string[]> =>
  Promise.all(
    keys.map(async (key) => {
      const object = await read(key);
      return object === undefined ? "gone" : object.metadata.deletionTimestamp ? "marked" : "live";
    }),
  );

const [SHOP, DB, SET] = ["namespaces/shop", "configmaps/shop/db", "statefulsets/shop/db"];
const [CLAIM, VOLUME] = ["persistentvolumeclaims/shop/data", "persistentvolumes/disk"];
const OWNERS = { [DB]: jsonValue("ConfigMap/db"), [SET]: jsonValue("StatefulSet/db", ownedBy("ConfigMap/db")) };
const claimRef = { namespace: "shop", name: "data", uid: "PersistentVolumeClaim/data" };
const STORAGE = {
  [CLAIM]: jsonValue("PersistentVolumeClaim/data", { finalizers: ["protection"] }, { spec: { volumeName: "disk" } }),
  [VOLUME]: jsonValue("PersistentVolume/disk", {}, { spec: { persistentVolumeReclaimPolicy: "Delete", claimRef } }),
};

for (const isCompacted of [false, true]) {
  const age = isCompacted ? "before the oldest revision" : "recently";

  test(`a volume that was marked ${age} is as before`, async () => {
    await put(STORAGE);
    await mark(VOLUME, { deletionGracePeriodSeconds: 0 });
    if (isCompacted) await compact();
    const planned = await plan(VOLUME);
    assert.match(manifestsOf(planned).failures[0]!.reason, /kubectl cannot cancel/);
    await apply(planned);
    assert.deepEqual(await read(VOLUME), JSON.parse(STORAGE[VOLUME]!));
    assert.deepEqual((await plan(VOLUME)).items, []);
  });

  test(`a namespace that was marked ${age} is active again, with what history has of it`, async () => {
    await put({ ...OWNERS, ...STORAGE });
    await mark(SHOP);
    await mark(CLAIM);
    await remove(DB, SET);
    if (isCompacted) await compact();
    const planned = await plan();
    assert.equal(/what it had lost by then/.test(planned.warnings.join()), isCompacted);
    await apply(planned);
    assert.deepEqual(await states(SHOP, CLAIM, SET), ["live", "live", isCompacted ? "gone" : "live"]);
    const { metadata, status } = await read(SHOP);
    assert.deepEqual([metadata.uid, status.phase], ["Namespace/shop", "Active"]);
    assert.deepEqual((await read(CLAIM)).metadata.finalizers, ["protection"]);
  });
}

test("an object that was terminating before its namespace stays so", async () => {
  await put(STORAGE);
  await mark(CLAIM);
  await compact();
  await mark(SHOP);
  await apply(await plan());
  assert.deepEqual(await states(SHOP, CLAIM), ["live", "marked"]);
});

test("a cancelled deletion is not the start of the next one", async () => {
  await mark(SHOP);
  await apply(await plan());
  await put(OWNERS);
  await mark(SHOP);
  await remove(DB, SET, SHOP);
  await apply(await plan());
  assert.deepEqual(await states(SHOP, DB, SET), ["live", "live", "live"]);
});

test("a deletion in the foreground is cancelled down to the dependents that have gone", async () => {
  const secret = "secrets/shop/a";
  await put({ ...OWNERS, [secret]: jsonValue("Secret/a", ownedBy("StatefulSet/db")) });
  for (const key of [DB, SET]) await mark(key, { finalizers: ["foregroundDeletion"] });
  await remove(secret);
  await apply(await plan(DB));
  assert.deepEqual(
    [await read(DB), await read(SET)],
    Object.values(OWNERS).map((each) => JSON.parse(each)),
  );
  assert.equal((await read(secret)).metadata.ownerReferences[0].uid, "StatefulSet/db");
});

test("a definition accepts objects again, and gets back those that its controller was still deleting", async () => {
  const [definition, cake] = [
    "apiextensions.k8s.io/customresourcedefinitions/cakes.example.com",
    "example.com/cakes/shop/a",
  ];
  const conditions = [{ type: "Established" }, { type: "Terminating" }];
  const rest = { apiVersion: "apiextensions.k8s.io/v1", status: { conditions } };
  await put({
    [definition]: jsonValue("CustomResourceDefinition/cakes.example.com", {}, rest),
    [cake]: jsonValue("Cake/a"),
  });
  await mark(definition, { finalizers: ["customresourcecleanup.apiextensions.k8s.io"] });
  await apply(await plan(definition), () => remove(cake));
  const { metadata, status } = await read(definition);
  assert.deepEqual([metadata.finalizers, status.conditions], [undefined, [{ type: "Established" }]]);
  assert.deepEqual(await states(definition, cake), ["live", "live"]);
});

test("a Pod that its kubelet is stopping becomes another Pod", async () => {
  await put({ "pods/shop/a": jsonValue("Pod/a"), [DB]: jsonValue("ConfigMap/db", ownedBy("Pod/a")) });
  await mark("pods/shop/a");
  await apply(await plan("pods/shop/a"));
  const { uid, deletionTimestamp } = (await read("pods/shop/a")).metadata;
  assert.notEqual(uid, "Pod/a");
  assert.deepEqual([deletionTimestamp, (await read(DB)).metadata.ownerReferences[0].uid], [undefined, uid]);
});

test("what the namespace controller takes after the cancellation is written when it has exited", async () => {
  await put({ ...OWNERS, ...STORAGE });
  await mark(SHOP);
  await remove(DB);
  const planned = await plan();
  await apply(
    planned,
    () => remove(DB),
    () => mark(CLAIM),
    () => put({ [SHOP]: jsonValue("Namespace/shop", {}, { spec: {}, status: { phase: "Active" } }) }),
  );
  assert.deepEqual(await states(DB, SET, CLAIM), ["live", "live", "live"]);
  assert.deepEqual(await read(DB), JSON.parse(OWNERS[DB]!));
  assert.deepEqual((await read(SHOP)).spec.finalizers, ["kubernetes"]);
});

test("an undelete that died in its pause is repeated, after the namespace controller has finished its pass", async () => {
  const namespace = (finalizers: string[]): string => jsonValue("Namespace/shop", {}, { spec: { finalizers } });
  await put({ ...OWNERS, [SHOP]: namespace(["kubernetes"]) });
  await mark(SHOP);
  await remove(DB);
  await assert.rejects(applyPlan(client, await plan(), { onWait: () => assert.fail("killed") }), /killed/);
  await remove(SET);
  await put({ [SHOP]: namespace([]) });
  await apply(await plan());
  assert.deepEqual(await states(SHOP, DB, SET), ["live", "live", "live"]);
  assert.deepEqual((await read(SHOP)).spec.finalizers, ["kubernetes"]);
});

test("a namespace that goes between the plan and the write comes back", async () => {
  await put(OWNERS);
  await mark(SHOP);
  const planned = await plan();
  await remove(DB, SET, SHOP);
  await apply(planned);
  assert.deepEqual(await states(SHOP, DB, SET), ["live", "live", "live"]);
});

test("a namespace, a claim and a volume lose their marks before the wait, and other objects after it", async () => {
  await put({ ...STORAGE, [DB]: jsonValue("ConfigMap/db", { generation: 2 }) });
  for (const key of [SHOP, CLAIM, VOLUME, DB]) await mark(key);
  let during: string[] = [];
  await apply(await plan(), async () => void (during = await states(SHOP, CLAIM, VOLUME, DB)));
  assert.deepEqual([during, await states(DB)], [["live", "live", "live", "marked"], ["live"]]);
  assert.equal((await read(DB)).metadata.generation, 3);
});

for (const [name, take] of [
  ["marks", mark],
  ["deletes", remove],
] as const) {
  test(`an undelete fails if a provisioner ${name} the volume of a restored claim`, async () => {
    await put({ ...STORAGE, ...OWNERS });
    await remove(DB, SET, CLAIM);
    await assert.rejects(
      apply(await plan(), () => take(VOLUME)),
      /refused now: .*disk \(its reclaim policy was Delete/,
    );
  });
}

test("a volume is refused if its storage goes with its claim, until that is undeleted too", async () => {
  await put(STORAGE);
  await mark(VOLUME);
  await compact();
  await mark(CLAIM);
  assert.match(refusalsOf(await plan(VOLUME)), /claim shop\/data is being deleted too/);
  await apply(await plan(CLAIM));
  assert.deepEqual(await states(CLAIM, VOLUME), ["live", "live"]);
  await remove(CLAIM);
  await mark(VOLUME);
  assert.match(refusalsOf(await plan(VOLUME)), /storage went with the claim/);
});

for (const policy of ["Retain", "Delete"]) {
  test(`cancelling a volume's deletion (${policy}) does not repeat an earlier undelete of its claim`, async () => {
    await put({ ...OWNERS, ...STORAGE, [VOLUME]: STORAGE[VOLUME]!.replace("Delete", policy) });
    await mark(SHOP);
    await remove(DB, SET, CLAIM, SHOP);
    const first = await plan();
    assert.equal(/storage may be deleted already/.test(first.warnings.join()), policy === "Delete");
    await apply(first);
    await remove(SET);
    await put({ "configmaps/shop/later": jsonValue("ConfigMap/later") });
    await mark(VOLUME);
    await apply(await plan(VOLUME));
    assert.deepEqual(await states(VOLUME, SET), ["live", "gone"]);
  });
}

test("a retained volume does not bring the namespace that went before it, but comes with that", async () => {
  await put({ ...STORAGE, [VOLUME]: STORAGE[VOLUME]!.replace("Delete", "Retain") });
  await mark(SHOP);
  await remove(CLAIM, SHOP);
  await put({ "configmaps/other/later": jsonValue("ConfigMap/later") });
  await remove(VOLUME);
  const keysOf = ({ items }: UndeletePlan): string[] => items.map(({ wanted }) => wanted.object.key.slice(10)).sort();
  assert.deepEqual(keysOf(await plan(VOLUME)), [VOLUME]);
  assert.deepEqual(keysOf(await plan()), [SHOP, CLAIM, VOLUME]);
});

const ACCOUNT = "serviceaccounts/shop/default";
const BLANK_ACCOUNT = { [ACCOUNT]: jsonValue("ServiceAccount/default", { uid: "new" }) };
for (const isDuringPause of [true, false]) {
  test(`a ServiceAccount that Kubernetes creates again ${isDuringPause ? "in the pause" : "at once"} gets its settings back`, async () => {
    await put({ [ACCOUNT]: jsonValue("ServiceAccount/default", {}, { automountServiceAccountToken: false }) });
    if (isDuringPause) await mark(SHOP);
    await remove(ACCOUNT);
    if (isDuringPause) await apply(await plan(), () => put(BLANK_ACCOUNT));
    else await apply(await put(BLANK_ACCOUNT).then(() => plan(ACCOUNT)));
    const { metadata, automountServiceAccountToken } = await read(ACCOUNT);
    // The tokens of the Pods that have started since name the new UID.
    assert.deepEqual([automountServiceAccountToken, metadata.uid], [false, "new"]);
  });
}

test("objects whose marks are hidden by encryption get their bytes from before the namespace's deletion", async () => {
  const keys = ["early", "late", "untouched"].map((name) => `secrets/shop/${name}`);
  const sealed = (text: string): string => `k8s:enc:kms:v2:a:${text}`;
  await put({ ...OWNERS, ...Object.fromEntries(keys.map((key) => [key, sealed("clean")])) });
  await mark(SHOP);
  await remove(SET);
  await put({ [keys[0]!]: sealed("marked") });
  await apply(await plan(), () => put({ [keys[1]!]: sealed("marked") }));
  const stored = await Promise.all(keys.map(async (key) => (await client.get(`/registry/${key}`))!));
  assert.deepEqual(
    stored.map(({ value, version }) => [value, version]),
    [3, 3, 1].map((version) => [sealed("clean"), version]),
  );
});

for (const command of ["undelete", "revert"]) {
  test(`${command} brings back what the controllers take at any moment while it plans`, async () => {
    const revision = await put(OWNERS).then(async () => (await client.put("/elsewhere", "")).header.revision);
    for (let readsBefore = 0, isTaken = true; isTaken; readsBefore++) {
      await mark(SHOP);
      let reads = 0;
      isTaken = false;
      const cluster = new (class extends ClusterSource {
        override async *entries(...args: Parameters<ClusterSource["entries"]>): AsyncIterable<Entry> {
          if (reads++ === readsBefore) await remove(DB).then(() => (isTaken = true));
          yield* super.entries(...args);
        }
      })(client);
      const options = { source: cluster, cluster, revision, roots: ["/registry/"] };
      const planned = await (command === "undelete"
        ? plan(undefined, options)
        : planRevert({ ...options, span: prefixSpan("/registry/") }));
      // The next plan is made when the controllers have stopped.
      reads = Number.POSITIVE_INFINITY;
      assert.equal(refusalsOf(planned), "", `after ${readsBefore} reads`);
      await apply(planned);
      assert.deepEqual(await states(SHOP, DB, SET), ["live", "live", "live"], `after ${readsBefore} reads`);
    }
  });
}
