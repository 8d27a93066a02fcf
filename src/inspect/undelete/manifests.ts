/**
 * Converts an undelete plan (the deleted keys to restore, plan.ts) to manifests for `kubectl apply`. Applied objects
 * get new UIDs, so references to the old UIDs are removed.
 */
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Document, valueAt, without } from "../../kubernetes/document.ts";
import { inServedVersion } from "../../kubernetes/served-version.ts";
import type { UndeletePlan } from "./plan.ts";
import { ADMISSION_WARNING, ALLOCATION_WARNING, type PlanItem } from "./rules.ts";

export interface Manifests {
  readonly objects: readonly Document[];
  readonly warnings: readonly string[];
  /** Keys that should be restored but cannot be converted to a manifest. */
  readonly failures: readonly { readonly key: string; readonly reason: string }[];
}

type Paths = readonly (readonly string[])[];

const below = (parent: string, names: readonly string[]): Paths => names.map((name) => [...parent.split("."), name]);

const SERVER_FIELDS: Paths = [
  ["status"],
  ...below("metadata", ["uid", "resourceVersion", "selfLink", "generation", "managedFields", "ownerReferences"]),
  ...below("metadata", ["creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"]),
];
const ALLOCATIONS: Paths = [
  ...below("spec", ["clusterIP", "clusterIPs", "healthCheckNodePort"]),
  ["spec", "ports", "nodePort"],
];
const JOB_LABELS = ["controller-uid", "batch.kubernetes.io/controller-uid"];
const UID_REFERENCES: ReadonlyMap<string | undefined, Paths> = new Map([
  [
    "jobs",
    ["metadata.labels", "spec.selector.matchLabels", "spec.template.metadata.labels"].flatMap((at) =>
      below(at, JOB_LABELS),
    ),
  ],
  ["persistentvolumes", below("spec.claimRef", ["uid", "resourceVersion"])],
  [
    "persistentvolumeclaims",
    below("metadata.annotations", ["pv.kubernetes.io/bind-completed", "pv.kubernetes.io/bound-by-controller"]),
  ],
]);

/**
 * Returns the manifests for a plan. Keys that the plan refuses as unsafe to write directly to etcd are included,
 * because the API server validates manifests. Objects that controllers recreate are omitted.
 */
export function manifestsOf(plan: UndeletePlan): Manifests {
  const items = plan.items.filter(({ action }) => action !== "skip");
  const uids = new Set(items.map(({ object }) => object.uid));
  const objects: Document[] = [];
  const failures: { key: string; reason: string }[] = [];
  for (const item of items) {
    const { key, isReadable, unreadable, owners } = item.object;
    if (!isReadable)
      failures.push({
        key,
        reason: `it is ${unreadable ?? "not a known Kubernetes object"}`,
      });
    else if (!owners.some(({ uid, isController }) => isController && uids.has(uid))) objects.push(manifestOf(item));
  }
  const warnings = plan.warnings.filter((warning) => warning !== ADMISSION_WARNING && warning !== ALLOCATION_WARNING);
  for (const { object } of items.filter(({ hasTakenAllocation }) => hasTakenAllocation))
    warnings.push(`${object.key} gets a new cluster IP and new node ports, because one of them is taken`);
  return { objects: objects.filter((object) => !isGenerated(object)), failures, warnings };
}

function manifestOf({ object, hasTakenAllocation }: PlanItem): Document {
  const paths = [
    ...SERVER_FIELDS,
    ...(UID_REFERENCES.get(object.path?.resource) ?? []),
    ...(hasTakenAllocation ? ALLOCATIONS : []),
  ];
  return paths.reduce<Document>(without, inServedVersion(decodeValue(object.entry.value).object!));
}

/**
 * True for objects that controllers create without an owner reference. Applying them with kubectl would race with those
 * controllers.
 */
function isGenerated(object: Document): boolean {
  const name = valueAt(object, "metadata", "name");
  switch (valueAt(object, "kind")) {
    case "ConfigMap":
      return name === "kube-root-ca.crt";
    case "Endpoints":
      return valueAt(object, "metadata", "labels", "endpoints.kubernetes.io/managed-by") !== undefined;
    case "ServiceAccount": {
      // A customized default ServiceAccount is kept. An unmodified one has only apiVersion, kind, and metadata with a
      // name and a namespace.
      const fields = Object.keys(object!).length + Object.keys(valueAt(object, "metadata")!).length;
      return name === "default" && fields === 5;
    }
    default:
      return false;
  }
}
