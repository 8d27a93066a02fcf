/** Reverting a whole control plane. The tests play its users, controllers and kubelets. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { jsonValue, message, ownedBy, protobufValue, TERMINATING } from "../../../../test/support/kubernetes-values.ts";
import { refusalsOf, undeleteStage } from "../../../../test/support/undelete-stage.ts";
import { LEASE, leaseValue, WaitingClock } from "../../../../test/support/waiting-clock.ts";
import { resolveSelection } from "../selection/resolve.ts";
import type { ObjectFilter } from "../selection/selection.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { type ApplyOptions, applyPlan } from "./apply.ts";
import { planRevert, type RevertOptions, type RevertPlan } from "./revert.ts";
import { isWritten } from "./wanted.ts";

const { client, put, remove, mark, read } = await undeleteStage();
const cluster = new ClusterSource(client);
beforeEach(() => put({ [LEASE]: leaseValue("leader"), "namespaces/kube-system": jsonValue("Namespace/kube-system") }));

async function saved(values: Record<string, string | Uint8Array>): Promise<number> {
  await put(values);
  return (await client.range("x")).header.revision;
}

async function plan(
  revision: number,
  objects: ObjectFilter = {},
  options: Partial<RevertOptions> = {},
): Promise<RevertPlan> {
  const span = await resolveSelection({ objects }, [{ source: cluster, revision }, { source: cluster }]);
  return await planRevert({ source: cluster, cluster, span, revision, deletesNew: true, ...options });
}

const apply = (planned: RevertPlan, options: ApplyOptions = {}): Promise<unknown> =>
  applyPlan(client, planned, { clock: new WaitingClock(), ...options });
const writes = ({ items }: RevertPlan): string[] =>
  items.filter(isWritten).map(({ action, wanted }) => `${action} ${wanted.object.key.slice("/registry/".length)}`);
const values = async (): Promise<string[]> =>
  (await client.range({ prefix: "/registry/" })).kvs
    .filter(({ key }) => !key.endsWith(LEASE))
    .map(({ value }) => value);
const map = (name: string, color: string, metadata: object = {}): string =>
  jsonValue(`ConfigMap/${name}`, metadata, { data: { color } });

const [A, B, WEB] = ["configmaps/shop/a", "configmaps/shop/b", "deployments/shop/web"];
const [CLAIM, VOLUME] = ["persistentvolumeclaims/shop/data", "persistentvolumes/disk"];

test("changed, deleted, replaced and new objects are one plan, which can be repeated and undone", async () => {
  const owned = "secrets/shop/owned";
  const revision = await saved({
    [A]: map("a", "blue"),
    [B]: map("b", "blue"),
    [WEB]: jsonValue("Deployment/web"),
    [owned]: jsonValue("Secret/owned", ownedBy("Deployment/web")),
  });
  const before = await values();
  await remove(WEB, owned, B);
  await put({ [A]: map("a", "red"), [B]: map("b", "red", { uid: "new" }), "configmaps/shop/c": map("c", "red") });
  const after = await values();
  const planned = await plan(revision);
  assert.deepEqual(writes(planned), [
    `change ${A}`,
    `change ${B}`,
    `add ${WEB}`,
    `add ${owned}`,
    "delete configmaps/shop/c",
  ]);
  await apply({ ...planned, pauses: [], items: planned.items.slice(0, 3) });
  await apply(await plan(revision));
  assert.deepEqual([await values(), writes(await plan(revision))], [before, []]);
  await apply(await plan(planned.clusterRevision));
  assert.deepEqual(await values(), after);
});

test("what describes the present stays, unless its kind is asked for", async () => {
  const present = (label: string): Record<string, string> => {
    const metadata = { labels: { label } };
    return {
      "leases/shop/leader": jsonValue("Lease/leader", metadata),
      "minions/n": jsonValue("Node/n", metadata),
      "services/endpoints/shop/web": jsonValue("Endpoints/web", metadata),
      [`events/shop/${label}`]: jsonValue(`Event/${label}`),
      [`pods/shop/${label}`]: jsonValue(`Pod/${label}`, ownedBy("ReplicaSet/web")),
      [`persistentvolumeclaims/shop/${label}`]: jsonValue(`PersistentVolumeClaim/${label}`, ownedBy(`Pod/${label}`)),
      [`jobs/shop/${label}`]: jsonValue(`Job/${label}`, ownedBy("CronJob/nightly")),
      [WEB]: jsonValue("Deployment/web", {}, { status: { label } }),
      [LEASE]: leaseValue(label),
    };
  };
  const revision = await saved(present("old"));
  await remove(...Object.keys(present("old")).filter((key) => key.endsWith("old")));
  await put(present("new"));
  const planned = await plan(revision);
  assert.deepEqual([writes(planned), refusalsOf(planned)], [[], ""]);
  assert.deepEqual(writes(await plan(revision, { kinds: ["node", "lease"] })), [
    "change leases/shop/leader",
    "change minions/n",
  ]);
});

test("a changed object keeps its status and its finalizers, and gets the next generation", async () => {
  const web = (generation: number, replicas: number, finalizers: string[]): string =>
    jsonValue(
      "Deployment/web",
      { generation, finalizers },
      { spec: { replicas }, status: { observedGeneration: generation } },
    );
  const revision = await saved({ [WEB]: web(1, 3, ["old"]) });
  await put({ [WEB]: web(5, 0, ["new"]) });
  const planned = await plan(revision);
  assert.deepEqual(planned.pauses, []);
  await apply(planned);
  assert.deepEqual(await read(WEB), { ...JSON.parse(web(6, 3, ["new", "old"])), status: { observedGeneration: 5 } });
});

test("an object that is written all the time is reverted, unless newer changes must stop that", async () => {
  const revision = await saved({ [A]: map("a", "blue") });
  await put({ [A]: map("a", "red") });
  const [planned, strict] = [await plan(revision), await plan(revision)];
  await put({ [A]: map("a", "green") });
  await assert.rejects(apply(strict, { isStrict: true }), /a changed after the plan was made/);
  // Each of these writes comes between a read of the key and the transaction that depends on it.
  let count = 0;
  const txn = (): unknown => {
    void put({ [A]: map("a", `red ${count++}`) });
    return client.txn();
  };
  const racing = Object.create(client, { txn: { value: txn } });
  await applyPlan(racing, planned);
  assert.deepEqual([(await read(A)).data.color, count > 3], ["blue", true]);
});

test("a newer object is marked if a controller or a kubelet has to finalize it", async () => {
  const revision = await saved({});
  const definition = "apiextensions.k8s.io/customresourcedefinitions/cakes.example.com";
  await put({
    [A]: map("a", "red", { finalizers: ["keep"], generation: 1 }),
    "pods/shop/a": jsonValue("Pod/a", {}, { spec: { nodeName: "n", terminationGracePeriodSeconds: 5 } }),
    "namespaces/new": jsonValue("Namespace/new", {}, { spec: { finalizers: ["kubernetes"] } }),
    [definition]: jsonValue(
      "CustomResourceDefinition/cakes.example.com",
      {},
      { apiVersion: "apiextensions.k8s.io/v1" },
    ),
  });
  await apply(await plan(revision));
  const [object, pod, namespace, crd] = await Promise.all([A, "pods/shop/a", "namespaces/new", definition].map(read));
  for (const { metadata } of [object, pod, namespace, crd]) assert.match(metadata.deletionTimestamp, /^2.*:\d\dZ$/);
  assert.deepEqual(
    [object.metadata.generation, pod.metadata.deletionGracePeriodSeconds, namespace.status, crd.metadata.finalizers],
    [2, 5, { phase: "Terminating" }, ["customresourcecleanup.apiextensions.k8s.io"]],
  );
  assert.deepEqual(writes(await plan(revision)), []);
});

test("a newer namespace is not deleted with objects that the selection leaves out, and kube-system never", async () => {
  await remove("namespaces/kube-system");
  const revision = await saved({});
  await put({ "namespaces/new": jsonValue("Namespace/new"), "secrets/new/a": jsonValue("Secret/a") });
  assert.match(
    refusalsOf(await plan(revision, { excludedKinds: ["secret"] })),
    /new: .* also delete \S+secrets\/new\/a/,
  );
  assert.equal(refusalsOf(await plan(revision)), "");
  await put({ "namespaces/kube-system": jsonValue("Namespace/kube-system") });
  assert.match(refusalsOf(await plan(revision)), /kube-system: a control plane cannot lose/);
});

test("an object that was created again keeps its new UID without --delete-new, and its dependents follow", async () => {
  const revision = await saved({ [A]: map("a", "blue"), [B]: map("b", "blue", ownedBy("ConfigMap/a")) });
  await remove(A, B);
  await put({ [A]: map("a", "red", { uid: "new" }) });
  await apply(await plan(revision, {}, { deletesNew: false }));
  assert.deepEqual(await read(A), JSON.parse(map("a", "blue", { uid: "new" })));
  assert.equal((await read(B)).metadata.ownerReferences[0].uid, "new");
  assert.deepEqual(writes(await plan(revision, {}, { deletesNew: false })), []);
});

test("a deletion in progress is cancelled, and one that had begun by then is not", async () => {
  const revision = await saved({ [A]: map("a", "blue"), [B]: map("b", "blue", TERMINATING) });
  await mark("namespaces/shop");
  await remove(B);
  await apply(await plan(revision), { clock: new WaitingClock([() => remove(A)]) });
  assert.deepEqual(
    [(await read("namespaces/shop")).metadata.deletionTimestamp, (await read(A)).data, await read(B)],
    [undefined, { color: "blue" }, undefined],
  );
});

test("a volume that was free then stays with the claim that has it now", async () => {
  const volume = (spec: object): string => jsonValue("PersistentVolume/disk", {}, { spec });
  const claim = (spec: object): string => jsonValue("PersistentVolumeClaim/data", {}, { spec });
  const bound = {
    [CLAIM]: claim({ volumeName: "disk" }),
    [VOLUME]: volume({ claimRef: { namespace: "shop", name: "data", uid: "PersistentVolumeClaim/data" } }),
  };
  for (const revision of [await saved({ [CLAIM]: claim({}) }), await saved({ [VOLUME]: volume({}) })]) {
    await put(bound);
    assert.deepEqual(writes(await plan(revision)), []);
  }
});

test("an address, a disk or a Pod CIDR goes back to its holder only if the plan frees it", async () => {
  for (const [folder, kind, spec] of [
    ["services/specs/shop", "Service", { clusterIP: "10.0.0.7" }],
    ["persistentvolumes", "PersistentVolume", { csi: { driver: "d", volumeHandle: "h" } }],
    ["minions", "Node", { podCIDRs: ["10.1.0.0/24"] }],
  ] as const) {
    const revision = await saved({ [`${folder}/old`]: jsonValue(`${kind}/old`, {}, { spec }) });
    await remove(`${folder}/old`);
    await put({ [`${folder}/new`]: jsonValue(`${kind}/new`, {}, { spec }) });
    const kinds = [kind];
    assert.match(
      refusalsOf(await plan(revision, { kinds }, { deletesNew: false })),
      new RegExp(`old: its .* is taken by ${kind} \\S*new`),
    );
    assert.deepEqual(writes(await plan(revision, { kinds })), [`delete ${folder}/new`, `add ${folder}/old`]);
  }
});

test("the node ports of a restored Service are reserved in the API server's record", async () => {
  const [key, record] = ["services/specs/shop/web", "ranges/servicenodeports"];
  const revision = await saved({ [key]: jsonValue("Service/web", {}, { spec: { ports: [{ nodePort: 30_009 }] } }) });
  await remove(key);
  await put({
    [record]: protobufValue(
      { apiVersion: "v1", kind: "RangeAllocation" },
      message({ 1: "", 2: "30000-32767", 3: Uint8Array.of(1) }),
    ),
    "servicecidrs/kubernetes": jsonValue("ServiceCIDR/kubernetes"),
  });
  const planned = await plan(revision, {}, { deletesNew: false });
  assert.doesNotMatch(planned.warnings.join(), /not reserved/);
  await apply(planned);
  assert.equal((await read(record)).data, Uint8Array.of(2, 1).toBase64());
});

test("a definition comes back with its objects, and without the APIService that Kubernetes made for it", async () => {
  const labels = { "kube-aggregator.kubernetes.io/automanaged": "true" };
  const objects = {
    "apiextensions.k8s.io/customresourcedefinitions/cakes.example.com": jsonValue(
      "CustomResourceDefinition/cakes.example.com",
    ),
    "example.com/cakes/shop/a": jsonValue("Cake/a"),
    "apiregistration.k8s.io/apiservices/v1.example.com": jsonValue("APIService/v1.example.com", { labels }),
  };
  const revision = await saved(objects);
  await remove(...Object.keys(objects));
  assert.deepEqual(
    writes(await plan(revision)),
    Object.keys(objects)
      .slice(0, 2)
      .map((key) => `add ${key}`),
  );
});

test("no object is left in a version that its definition lacks", async () => {
  const [key, old] = ["apiextensions.k8s.io/customresourcedefinitions/cakes.example.com", "example.com/cakes/shop/old"];
  const stored = (version: string, ...names: string[]): Record<string, string> => {
    const fields = { spec: { versions: [{ name: version }] }, status: { storedVersions: [version] } };
    const cakes = names.map((name) => [
      `example.com/cakes/shop/${name}`,
      jsonValue(`Cake/${name}`, {}, { apiVersion: `example.com/${version}` }),
    ]);
    return { [key]: jsonValue("CustomResourceDefinition/cakes.example.com", {}, fields), ...Object.fromEntries(cakes) };
  };
  const revision = await saved(stored("v1", "old"));
  await put(stored("v2", "old", "new"));
  assert.match(
    refusalsOf(await plan(revision, { names: ["old"] })),
    /old: its definition no longer has the version v1/,
  );
  assert.match(
    refusalsOf(await plan(revision, {}, { deletesNew: false })),
    /example.com: \S+new is stored in a version/,
  );
  await apply(await plan(revision));
  assert.deepEqual(
    [await read(key), await read(old)],
    Object.values(stored("v1", "old")).map((each) => JSON.parse(each)),
  );
});

test("a revert asks which control plane is meant if another existed then", async () => {
  await client.put("/tenant/namespaces/kube-system", jsonValue("Namespace/kube-system"));
  const revision = await saved({});
  await client.delete({ prefix: "/tenant/" });
  await assert.rejects(plan(revision), /--kubernetes-prefix: \/registry\/, \/tenant\//);
});
