/**
 * Sample objects for `etcd dev --demo`, with the structure and the etcd keys that Kubernetes uses. Each has the label
 * `sample-data`.
 */
import { randomBytes, randomInt, randomUUID } from "node:crypto";

export interface SampleObject {
  readonly key: string;
  readonly metadata: object;
  readonly body: object;
}

export interface App {
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
}

/** For each Kubernetes kind: its API version and its path segment under `/registry`. */
const KINDS = {
  Namespace: ["v1", "namespaces"],
  Node: ["v1", "minions"],
  Pod: ["v1", "pods"],
  Event: ["v1", "events"],
  Secret: ["v1", "secrets"],
  ConfigMap: ["v1", "configmaps"],
  Service: ["v1", "services/specs"],
  Deployment: ["apps/v1", "deployments"],
  Lease: ["coordination.k8s.io/v1", "leases"],
} as const;

const REPLICAS: Readonly<Record<string, Readonly<Record<string, number>>>> = {
  "kube-system": { coredns: 2, "kube-proxy": 6 },
  "kube-node-lease": {},
  shop: { storefront: 24, cart: 12, catalog: 16, search: 8 },
  payments: { checkout: 12, ledger: 6 },
  monitoring: { dashboards: 1, "node-exporter": 6 },
  staging: { preview: 2 },
};

export const APPS: readonly App[] = Object.entries(REPLICAS).flatMap(([namespace, apps]) =>
  Object.entries(apps).map(([name, replicas]) => ({ namespace, name, replicas })),
);
const NODES = Array.from({ length: 6 }, (_, i) => `node-${i + 1}`);

export function encode({ metadata, body }: SampleObject, changes: object = {}): string {
  return JSON.stringify({ ...body, metadata, ...changes });
}

export function pick<T>(items: readonly T[]): T {
  return items[randomInt(items.length)]!;
}

function sample(
  kind: keyof typeof KINDS,
  { name, namespace }: { name: string; namespace?: string },
  fields: object,
): SampleObject {
  const [apiVersion, resource] = KINDS[kind];
  const creationTimestamp = new Date().toISOString().replace(/\.\d+/, "");
  return {
    key: ["/registry", resource, namespace ?? [], name].flat().join("/"),
    metadata: { name, namespace, uid: randomUUID(), creationTimestamp, labels: { "sample-data": "true" } },
    body: { apiVersion, kind, ...fields },
  };
}

/** The sample objects that are written once and never updated by the demo traffic. */
export function fixedObjects(): SampleObject[] {
  const capacity = { cpu: "16", memory: "64Gi", pods: "110" };
  const panels = Array.from({ length: 250 }, (_, i) => `- title: Panel ${i}\n  query: rate(sample_${i}_total[5m])\n`);
  return [
    ...Object.keys(REPLICAS).map((name) => sample("Namespace", { name }, { status: { phase: "Active" } })),
    ...NODES.map((name, i) =>
      sample("Node", { name }, { spec: { podCIDR: `10.244.${i}.0/24` }, status: { capacity } }),
    ),
    sample("ConfigMap", { namespace: "monitoring", name: "panels" }, { data: { "panels.yaml": panels.join("") } }),
    // Without a holder, an undelete has no controller manager to wait for.
    sample("Lease", { namespace: "kube-system", name: "kube-controller-manager" }, { spec: { holderIdentity: "" } }),
    ...APPS.flatMap((app, i) => [
      sample("Service", app, {
        spec: { clusterIP: `10.96.0.${10 + i}`, ports: [{ port: 80 }], selector: { app: app.name } },
      }),
      sample("ConfigMap", app, { data: { LOG_LEVEL: "info", TIMEOUT: "30s" } }),
      sample("Secret", app, { type: "Opaque", data: { password: btoa("sample-password") } }),
    ]),
  ];
}

export function nodeLeases(): SampleObject[] {
  return NODES.map((name) => sample("Lease", { namespace: "kube-node-lease", name }, renewal()));
}

export function renewal(): object {
  return { spec: { leaseDurationSeconds: 40, renewTime: new Date().toISOString() } };
}

export function deployment(app: App): SampleObject {
  return sample("Deployment", app, rollout(app, 0));
}

export function rollout(app: App, release: number): object {
  const labels = { app: app.name };
  const template = { metadata: { labels }, spec: { containers: [container(app, release)] } };
  return {
    spec: { replicas: app.replicas, selector: { matchLabels: labels }, template },
    status: { observedGeneration: release + 1, readyReplicas: app.replicas },
  };
}

export function pod(app: App, release: number): SampleObject {
  const conditions = ["PodScheduled", "Initialized", "Ready"].map((type) => ({ type, status: "True" }));
  const spec = { nodeName: pick(NODES), containers: [container(app, release)] };
  return sample("Pod", generatedName(app), { spec, status: { phase: "Running", conditions } });
}

export function event(app: App): SampleObject {
  return sample("Event", generatedName(app), { type: "Normal", reason: "Started", message: `Started ${app.name}` });
}

function generatedName(app: App): App {
  return { ...app, name: `${app.name}-${randomBytes(4).toString("hex")}` };
}

function container({ name }: App, release: number): object {
  return {
    name,
    image: `example.com/${name}:1.${release}.0`,
    ports: [{ containerPort: 8080 }],
    envFrom: [{ configMapRef: { name } }, { secretRef: { name } }],
    resources: { requests: { cpu: "250m", memory: "256Mi" } },
  };
}
