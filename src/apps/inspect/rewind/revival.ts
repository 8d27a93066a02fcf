/** The changes that an object needs to work again after its deletion, and the one that begins a deletion. */
import { isJsonObject } from "../../../base/text/big-json.ts";
import { type Document, listAt, textAt, valueAt, without } from "../../kubernetes/document.ts";

export const ACCOUNT_UID = ["metadata", "annotations", "kubernetes.io/service-account.uid"] as const;
/** The finalizers that the API server adds for the garbage collector when a deletion begins. */
export const COLLECTOR_FINALIZERS: readonly Document[] = ["foregroundDeletion", "orphan"];
/** The API server deletes a definition's objects only if it has this finalizer. */
const DEFINITION_FINALIZER = "customresourcecleanup.apiextensions.k8s.io";
const DELETION_FINALIZERS = [...COLLECTOR_FINALIZERS, DEFINITION_FINALIZER];
const POD_GRACE_SECONDS = 30;
/** The namespace controller deletes a namespace's contents only if it has this finalizer. */
const NAMESPACE_FINALIZER = "kubernetes";
export const BINDING_ANNOTATIONS: readonly string[] = [
  "pv.kubernetes.io/bind-completed",
  "pv.kubernetes.io/bound-by-controller",
  "volume.kubernetes.io/selected-node",
];

/** Takes the deletion mark off. Controllers add the finalizers that they have removed meanwhile again by themselves. */
export function unmarked(object: Document): Document {
  let result = without(without(object, ["metadata", "deletionTimestamp"]), ["metadata", "deletionGracePeriodSeconds"]);
  result = filtered(result, ["metadata", "finalizers"], (each) => !DELETION_FINALIZERS.includes(each));
  if (isDefinition(object))
    return filtered(result, ["status", "conditions"], (each) => textAt(each, "type") !== "Terminating");
  if (!isCore(object, "Namespace")) return result;
  const finalizers = [...new Set([...listAt(object, "spec", "finalizers"), NAMESPACE_FINALIZER])];
  return merged(without(result, ["status", "conditions"]), { spec: { finalizers }, status: { phase: "Active" } });
}

/** At the end of its pass, the namespace controller removes its finalizer even from a Namespace that is active. */
export function hasNamespaceFinalizer(namespace: Document | undefined): boolean {
  return listAt(namespace, "spec", "finalizers").includes(NAMESPACE_FINALIZER);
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

/** Begins a deletion as the API server does. Returns undefined if nobody has to finalize the object. */
export function marked(object: Document, nowMs: number): Document | undefined {
  const finalizers = [
    ...listAt(object, "metadata", "finalizers"),
    ...(isDefinition(object) ? [DEFINITION_FINALIZER] : []),
  ];
  const isRunning =
    isCore(object, "Pod") &&
    textAt(object, "spec", "nodeName") !== "" &&
    !["Succeeded", "Failed"].includes(textAt(object, "status", "phase"));
  const hasContents = isCore(object, "Namespace") && listAt(object, "spec", "finalizers").length > 0;
  if (finalizers.length === 0 && !isRunning && !hasContents) return undefined;
  const grace = isRunning ? Number(valueAt(object, "spec", "terminationGracePeriodSeconds") ?? POD_GRACE_SECONDS) : 0;
  const metadata = {
    deletionTimestamp: new Date(nowMs + grace * 1000).toISOString().replace(/\.\d+/, ""),
    deletionGracePeriodSeconds: grace,
    ...(finalizers.length > 0 && { finalizers }),
  };
  return merged(object, { metadata, ...(isCore(object, "Namespace") && { status: { phase: "Terminating" } }) });
}

/**
 * Makes a Pod another Pod. A kubelet never resumes one that it has begun to stop, and takes the containers in a status
 * for ones that it has lost. A Pod with devices is scheduled again, because only the scheduler allocates them.
 */
export function restarted(old: Document, uid: string): Document {
  const pod = withValue(old, ["metadata", "uid"], uid);
  const phase = textAt(pod, "status", "phase");
  if (phase !== "Running" && phase !== "Pending") return pod;
  const qosClass = textAt(pod, "status", "qosClass");
  const placed = listAt(pod, "spec", "resourceClaims").length > 0 ? without(pod, ["spec", "nodeName"]) : pod;
  return withValue(placed, ["status"], { phase: "Pending", ...(qosClass !== "" && { qosClass }) });
}

/** The devices of a deleted ResourceClaim were free, and may belong to another claim by now. */
export function unallocated(claim: Document): Document {
  return without(claim, ["status"]);
}

/** Ties an object to the successors of its owners. `uids` maps the old UIDs to theirs. */
export function withNewOwners(object: Document, uids: ReadonlyMap<string, string>): Document {
  const references = listAt(object, "metadata", "ownerReferences").map((each) => {
    const uid = uids.get(textAt(each, "uid"));
    return uid === undefined ? each : withValue(each, ["uid"], uid);
  });
  const result = references.length === 0 ? object : withValue(object, ["metadata", "ownerReferences"], references);
  // A token names its ServiceAccount's UID. Kubernetes issues a new one into a Secret that has none.
  const account = uids.get(textAt(object, ...ACCOUNT_UID));
  return account === undefined ? result : without(withValue(result, ACCOUNT_UID, account), ["data", "token"]);
}

/** Adds the references that the object lacks and can take. It may have only one controller. */
export function withOwners(object: Document, references: readonly Document[]): Document {
  const present = listAt(object, "metadata", "ownerReferences");
  const isController = (each: Document): boolean => valueAt(each, "controller") === true;
  const added = references.filter(
    (wanted) =>
      !present.some(
        (each) => textAt(each, "uid") === textAt(wanted, "uid") || (isController(each) && isController(wanted)),
      ),
  );
  return added.length === 0 ? object : withValue(object, ["metadata", "ownerReferences"], [...present, ...added]);
}

/** Many operators act only on a new generation, so the API server raises it with each deletion mark and new spec. */
export function inNextGeneration(object: Document): Document {
  const generation = valueAt(object, "metadata", "generation");
  return typeof generation === "number" ? withValue(object, ["metadata", "generation"], generation + 1) : object;
}

/** Returns a copy with this value at a path, or without the field if the value is undefined. */
export function withValue(
  document: Document | undefined,
  path: readonly string[],
  value: Document | undefined,
): Document {
  if (value === undefined) return without(document ?? {}, path);
  const [name, ...rest] = path;
  if (name === undefined) return value;
  return { ...(isJsonObject(document) && document), [name]: withValue(valueAt(document, name), rest, value) };
}

export function merged(document: Document | undefined, patch: Document): Document {
  if (!isJsonObject(document) || !isJsonObject(patch)) return patch;
  const fields = Object.entries(patch).map(([name, value]) => [name, merged(document[name], value)]);
  return { ...document, ...Object.fromEntries(fields) };
}

function isDefinition(object: Document): boolean {
  return textAt(object, "apiVersion").startsWith("apiextensions.k8s.io/");
}

function isCore(object: Document, kind: string): boolean {
  return valueAt(object, "apiVersion") === "v1" && valueAt(object, "kind") === kind;
}

function filtered(object: Document, path: readonly [string, string], keeps: (item: Document) => boolean): Document {
  const items = listAt(object, ...path);
  if (items.every(keeps)) return object;
  return items.some(keeps) ? merged(object, { [path[0]]: { [path[1]]: items.filter(keeps) } }) : without(object, path);
}
