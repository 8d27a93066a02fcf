/** Typical accidental deletions, each with the objects that it removes and the arguments that undelete them. */
import type { ControlPlane } from "./control-plane.ts";

export interface Deletion {
  readonly name: string;
  /** Creates the objects, in the namespace `id` and under cluster-wide names that contain `id`. */
  create(plane: ControlPlane, id: string): Promise<void>;
  /** The arguments of `kubectl delete`. */
  target(id: string): string[];
  /** Matches `kind/name` of the objects that the deletion removes, directly or through a controller. */
  readonly taken: RegExp;
  /** Matches the objects that a finalizer keeps in Terminating. The undelete then cancels the deletion. */
  readonly held?: RegExp;
  /** The arguments of `etcdctl undelete`. */
  selection(id: string): string[];
  /** What the user selects on the console's Keys page. */
  keys(id: string): { readonly key: string } | { readonly prefix: string };
}

/** Strings that YAML can turn into something else. */
const TRICKY = [
  "on",
  "0777",
  "0X1F",
  "1e3",
  "1e7_",
  "1_000",
  "12:30",
  "2026-1-2",
  "9".repeat(30),
  "~",
  " a\n",
  "\ufeff",
];
const STORAGE = { accessModes: ["ReadWriteOnce"], storageClassName: "" };

export function definitionOf(id: string): string {
  return `dbs.${id}.example.com`;
}

export function createObjects(plane: ControlPlane, ...items: object[]): any[] {
  const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
  const uids = plane.must(["create", "--validate=false", "-f", "-", "-o", "jsonpath={.metadata.uid} "], list);
  return uids
    .trim()
    .split(" ")
    .map((uid, i) => ({ ...items[i], uid }));
}

/** Creates a namespace and a definition. Call it early: the garbage collector looks for new kinds every 30 s. */
export function createContainers(plane: ControlPlane, ids: readonly string[]): void {
  const schema = { openAPIV3Schema: { type: "object", "x-kubernetes-preserve-unknown-fields": true } };
  const containers = ids.flatMap((id) => [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: id, labels: { team: "shop" } } },
    {
      apiVersion: "apiextensions.k8s.io/v1",
      kind: "CustomResourceDefinition",
      metadata: { name: definitionOf(id) },
      spec: {
        group: `${id}.example.com`,
        names: { kind: "Db", plural: "dbs" },
        scope: "Namespaced",
        versions: [{ name: "v1", served: true, storage: true, schema }],
      },
    },
  ]);
  createObjects(plane, ...containers);
}

function configMap(id: string, name: string): object {
  const data = Object.fromEntries(TRICKY.map((text, i) => [`k${i}`, text]));
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: id },
    data: { ...data, on: "y", "1e3": "" },
  };
}

/**
 * Two custom resources. One owns what an operator would create for it, with a claim on a retained volume, and a
 * StatefulSet whose controller is quick to replace its own claim.
 */
async function createDatabase(plane: ControlPlane, id: string): Promise<void> {
  await plane.until("the definition is served", ["get", definitionOf(id), "-n", id], () => true);
  const type = { apiVersion: `${id}.example.com/v1`, kind: "Db" };
  const [{ uid }] = createObjects(
    plane,
    ...["main", "spare"].map((name) => ({
      ...type,
      metadata: { name, namespace: id },
      spec: { texts: TRICKY, ratio: 1.5 },
    })),
  );
  const owned = (name: string): object => ({
    name,
    namespace: id,
    ownerReferences: [{ ...type, name: "main", uid, controller: true }],
  });
  const labels = { app: "main" };
  const template = (app: string): object => ({
    selector: { matchLabels: { app } },
    template: { metadata: { labels: { app } }, spec: { containers: [{ name: "db", image: "postgres" }] } },
  });
  const claim = { ...STORAGE, resources: { requests: { storage: "1Gi" } } };
  const volume = { capacity: { storage: "1Gi" }, hostPath: { path: "/data" }, persistentVolumeReclaimPolicy: "Retain" };
  createObjects(
    plane,
    configMap(id, "settings"),
    { apiVersion: "v1", kind: "Secret", metadata: owned("main-password"), stringData: { password: id } },
    { apiVersion: "v1", kind: "PersistentVolume", metadata: { name: id }, spec: { ...STORAGE, ...volume } },
    {
      apiVersion: "v1",
      kind: "PersistentVolumeClaim",
      metadata: owned("main-data"),
      spec: { ...claim, volumeName: id },
    },
    { apiVersion: "v1", kind: "Service", metadata: owned("main"), spec: { selector: labels, ports: [{ port: 5432 }] } },
    { apiVersion: "apps/v1", kind: "Deployment", metadata: owned("main"), spec: template("main") },
    {
      apiVersion: "apps/v1",
      kind: "StatefulSet",
      metadata: owned("main-log"),
      spec: {
        ...template("log"),
        persistentVolumeClaimRetentionPolicy: { whenDeleted: "Delete" },
        volumeClaimTemplates: [{ metadata: { name: "main" }, spec: { ...claim, storageClassName: "none" } }],
      },
    },
  );
  const phases = ["get", "-n", id, "pods,pvc", "-o", "jsonpath={.items[*].status.phase}"];
  await plane.until("the Pods exist and a claim is bound", phases, (text) => text === "Pending Pending Bound Pending");
  const owner = ["get", "-n", id, "pvc/main-main-log-0", "-o", "jsonpath={.metadata.ownerReferences[*].kind}"];
  await plane.until("the StatefulSet owns its claim", owner, (text) => text === "StatefulSet");
  const phase = ["get", "pv", id, "-o", "jsonpath={.status.phase}"];
  await plane.until("the volume is bound", phase, (text) => text === "Bound");
}

export const DELETIONS: readonly Deletion[] = [
  {
    name: "a namespace",
    create: createDatabase,
    target: (id) => ["namespace", id],
    taken: /^(?!CustomResourceDefinition\/|PersistentVolume\/)/,
    selection: (id) => ["--namespace", id],
    keys: (id) => ({ key: `/registry/namespaces/${id}` }),
  },
  {
    name: "a CustomResourceDefinition",
    create: createDatabase,
    target: (id) => ["crd", definitionOf(id)],
    taken: /^(CustomResourceDefinition|Db|Pod)\/|\/main/,
    selection: (id) => ["--kind", "crd", "--name", definitionOf(id)],
    keys: (id) => ({ key: `/registry/apiextensions.k8s.io/customresourcedefinitions/${definitionOf(id)}` }),
  },
  {
    name: "an owner with dependents",
    create: createDatabase,
    target: (id) => ["-n", id, definitionOf(id), "main"],
    taken: /^Pod\/|\/main/,
    selection: (id) => ["--namespace", id, "--kind", definitionOf(id), "--name", "main"],
    keys: (id) => ({ key: `/registry/${id}.example.com/dbs/${id}/main` }),
  },
  {
    name: "all objects of a kind",
    create: async (plane, id) =>
      void createObjects(plane, ...["a", "b", "c", "d", "e"].map((name) => configMap(id, name))),
    target: (id) => ["-n", id, "configmaps", "--all"],
    taken: /^ConfigMap\//,
    selection: (id) => ["--namespace", id, "--kind", "configmap"],
    keys: (id) => ({ prefix: `/registry/configmaps/${id}/` }),
  },
  {
    name: "a namespace that is still terminating",
    async create(plane, id) {
      await createDatabase(plane, id);
      const metadata = { name: "held", namespace: id, finalizers: ["example.com/hold"] };
      createObjects(plane, { apiVersion: "v1", kind: "ConfigMap", metadata });
    },
    target: (id) => ["namespace", id],
    taken: /^(?!CustomResourceDefinition\/|PersistentVolume\/|Namespace\/|ConfigMap\/held$)/,
    held: /^Namespace\/|^ConfigMap\/held$/,
    selection: (id) => ["--namespace", id],
    keys: (id) => ({ key: `/registry/namespaces/${id}` }),
  },
  {
    name: "a bound volume that is still terminating",
    create: createDatabase,
    target: (id) => ["persistentvolume", id],
    taken: /^$/,
    held: /^PersistentVolume\//,
    selection: (id) => ["--kind", "pv", "--name", id],
    keys: (id) => ({ key: `/registry/persistentvolumes/${id}` }),
  },
  {
    // Kubernetes deletes the Pods first. Their controllers stay, and are denied new ones.
    name: "a namespace that waits for a Pod",
    async create(plane, id) {
      await createDatabase(plane, id);
      const metadata = { generateName: "held", namespace: id, labels: { held: "" }, finalizers: ["example.com/hold"] };
      const spec = { containers: [{ name: "a", image: "a" }] };
      plane.must(["create", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "Pod", metadata, spec }));
    },
    target: (id) => ["namespace", id],
    taken: /^Pod\/(?!held$)/,
    held: /^Namespace\/|^Pod\/held$/,
    selection: (id) => ["--namespace", id],
    keys: (id) => ({ key: `/registry/namespaces/${id}` }),
  },
];
