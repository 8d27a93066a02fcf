/**
 * Recognizes what describes the present, and so does not go back: the objects that controllers and kubelets keep up to
 * date, and such fields of other objects.
 */
import { type Document, listAt, textAt, valueAt, without } from "../../kubernetes/document.ts";
import { API_SERVICES, CLAIMS, leaseKeyOf, VOLUMES } from "./resources.ts";
import { BINDING_ANNOTATIONS, withValue } from "./revival.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";

export const PRESENT_REASON = "it describes the present";
export const LEASE_REASON = "it was attached to a lease";

const ALLOCATOR_RESOURCES: ReadonlySet<string | undefined> = new Set(["ranges", "ipaddresses", "rangeallocations"]);
/** What these say is true only of the machines and processes that run now. */
const PRESENT_RESOURCES: ReadonlySet<string | undefined> = new Set([
  ...["leases", "leasecandidates", "masterleases", "peerserverleases", "storageversions"],
  ...["nodes", "csinodes", "csistoragecapacities", "volumeattachments", "resourceslices"],
  ...["certificatesigningrequests", "podcertificaterequests"],
]);
const BINDING = BINDING_ANNOTATIONS.map((name) => ["metadata", "annotations", name]);
/** Besides `status`. Taking a binding back would give a volume to two claims, and storage does not shrink. */
const PRESENT_FIELDS: ReadonlyMap<string, readonly (readonly string[])[]> = new Map([
  [VOLUMES, [["spec", "claimRef"], ["spec", "capacity"], ...BINDING]],
  [CLAIMS, [["spec", "volumeName"], ["spec", "resources"], ...BINDING]],
  ["pods", [["spec", "nodeName"]]],
]);
const IDENTITY = ["uid", "creationTimestamp", "generation"].map((name) => ["metadata", name]);
const SLICE_CONTROLLERS: readonly string[] = [
  "endpointslice-controller.k8s.io",
  "endpointslicemirroring-controller.k8s.io",
];

/** Returns the reason if this key is never written, whatever is selected. */
export function skipReason({ entry, key, path, owners }: StoredObject): string | undefined {
  if (key === "compact_rev_key") return "it belongs to the API server's compactor";
  if (path?.resource === "events") return "Events are not restored";
  if (path !== undefined && key === leaseKeyOf(path.root)) return "it belongs to the controller managers' election";
  if (entry.lease !== 0n) return LEASE_REASON;
  if (ALLOCATOR_RESOURCES.has(path?.resource)) return "the API server rebuilds allocator records";
  if (path?.resource === "pods" && owners.some(({ isController }) => isController))
    return "its controller creates a new Pod";
  return undefined;
}

/** Returns why a missing key is not brought back. Restoring a generated object would race with its controller. */
export function omissionReason(object: StoredObject): string | undefined {
  return skipReason(object) ?? (isGenerated(object) ? "Kubernetes creates it again" : undefined);
}

/** True if the object goes back only for someone who asks for its kind. `isLive` says that the cluster has the key. */
export function describesPresent({ path, owners }: StoredObject, isLive: boolean): boolean {
  if (path?.resource === "endpoints" || path?.resource === "endpointslices") return isLive;
  // A Job that a CronJob has cleaned up would run a second time.
  return PRESENT_RESOURCES.has(path?.resource) || owners.some(({ kind }) => kind === "Node" || kind === "CronJob");
}

/**
 * Returns the earlier object with what describes the present taken from the live one. It has the finalizers of both,
 * because a controller that has added one has something to clean up.
 */
export function withPresent(earlier: Document, { live, resource }: { live: Document; resource: string }): Document {
  const paths = [["status"], ...IDENTITY, ...(PRESENT_FIELDS.get(resource) ?? [])];
  const result = paths.reduce((object, path) => withValue(object, path, valueAt(live, ...path)), earlier);
  const finalizers = new Set([live, earlier].flatMap((each) => listAt(each, "metadata", "finalizers")));
  return finalizers.size === 0 ? result : withValue(result, ["metadata", "finalizers"], [...finalizers]);
}

/** Returns the object without the API server's records of who changed it, and how often. */
export function withoutBookkeeping(object: Document): Document {
  return without(without(object, ["metadata", "managedFields"]), ["metadata", "generation"]);
}

/** Returns what users have written into an object, without what changes as controllers work on it or delete it. */
export function contentsOf(object: Document): Document {
  const marks = ["deletionTimestamp", "deletionGracePeriodSeconds", "finalizers"].map((name) => ["metadata", name]);
  return [["status"], ["spec", "finalizers"], ...marks].reduce<Document>(without, withoutBookkeeping(object));
}

/** True for an object that Kubernetes' own controllers make again, with the same contents. */
export function isGenerated(object: StoredObject): boolean {
  const { path, isReadable } = object;
  const document = (): Document | undefined => documentOf(object);
  switch (path?.resource) {
    case "configmaps":
      return path.name === "kube-root-ca.crt";
    case "endpoints":
      return textAt(document(), "metadata", "labels", "endpoints.kubernetes.io/managed-by") === "endpoint-controller";
    case "endpointslices":
      return SLICE_CONTROLLERS.includes(
        textAt(document(), "metadata", "labels", "endpointslice.kubernetes.io/managed-by"),
      );
    case API_SERVICES:
      return textAt(document(), "metadata", "labels", "kube-aggregator.kubernetes.io/automanaged") !== "";
    case "serviceaccounts":
      return path.name === "default" && isReadable && !isCustomized(document());
    default:
      return false;
  }
}

function isCustomized(account: Document | undefined): boolean {
  return (
    ["labels", "annotations"].some((field) => valueAt(account, "metadata", field) !== undefined) ||
    ["secrets", "imagePullSecrets"].some((field) => listAt(account, field).length > 0) ||
    valueAt(account, "automountServiceAccountToken") !== undefined
  );
}
