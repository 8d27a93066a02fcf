/** The changes, other than UIDs (uids.ts), that an object needs to work again after its deletion. */
import { isJsonObject } from "../../../base/text/big-json.ts";
import { type Document, listAt, textAt, valueAt, without } from "../../kubernetes/document.ts";

/** The finalizers that the API server adds when a deletion begins. */
const DELETION_FINALIZERS: readonly Document[] = [
  "foregroundDeletion",
  "orphan",
  "customresourcecleanup.apiextensions.k8s.io",
];
/** The namespace controller deletes a namespace's contents only if it has this finalizer. */
const NAMESPACE_FINALIZER = "kubernetes";
const BINDING_ANNOTATIONS: readonly string[] = [
  "pv.kubernetes.io/bind-completed",
  "pv.kubernetes.io/bound-by-controller",
  "volume.kubernetes.io/selected-node",
];

/** Takes the deletion mark off. Controllers add the finalizers that they have removed meanwhile again by themselves. */
export function unmarked(object: Document): Document {
  let result = without(without(object, ["metadata", "deletionTimestamp"]), ["metadata", "deletionGracePeriodSeconds"]);
  result = filtered(result, ["metadata", "finalizers"], (each) => !DELETION_FINALIZERS.includes(each));
  if (textAt(object, "apiVersion").startsWith("apiextensions.k8s.io/"))
    return filtered(result, ["status", "conditions"], (each) => textAt(each, "type") !== "Terminating");
  if (!isCore(object, "Namespace")) return result;
  const finalizers = [...new Set([...listAt(object, "spec", "finalizers"), NAMESPACE_FINALIZER])];
  return merged(without(result, ["status", "conditions"]), { spec: { finalizers }, status: { phase: "Active" } });
}

/** Lets a claim get a new volume. Kubernetes neither binds nor provisions one that names a missing volume. */
export function unbound(claim: Document): Document {
  const paths = [
    ["spec", "volumeName"],
    ["status"],
    ...BINDING_ANNOTATIONS.map((each) => ["metadata", "annotations", each]),
  ];
  return merged(paths.reduce<Document>(without, claim), { status: { phase: "Pending" } });
}

/** A kubelet takes the containers in a Pod's status for ones that it has lost, and may then fail the Pod. */
export function unstarted(pod: Document): Document {
  const phase = textAt(pod, "status", "phase");
  if (phase !== "Running" && phase !== "Pending") return pod;
  const qosClass = textAt(pod, "status", "qosClass");
  return merged(without(pod, ["status"]), { status: { phase: "Pending", ...(qosClass !== "" && { qosClass }) } });
}

export function merged(document: Document | undefined, patch: Document): Document {
  if (!isJsonObject(document) || !isJsonObject(patch)) return patch;
  const fields = Object.entries(patch).map(([name, value]) => [name, merged(document[name], value)]);
  return { ...document, ...Object.fromEntries(fields) };
}

function isCore(object: Document, kind: string): boolean {
  return valueAt(object, "apiVersion") === "v1" && valueAt(object, "kind") === kind;
}

function filtered(object: Document, path: readonly [string, string], keeps: (item: Document) => boolean): Document {
  const items = listAt(object, ...path);
  if (items.every(keeps)) return object;
  return items.some(keeps) ? merged(object, { [path[0]]: { [path[1]]: items.filter(keeps) } }) : without(object, path);
}
