/** Extracts the facts about one stored key that determine whether it can be restored. */
import { rawText } from "../../../base/text/raw-text.ts";
import { type Encryption, hasKubernetesHeader, isKubernetesObject, unreadableReason } from "../../kubernetes/decode.ts";
import { type Document, listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import { type ObjectKey, parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import type { Entry } from "../source/source.ts";

export interface Owner {
  readonly kind: string;
  readonly name: string;
  readonly uid: string;
  readonly isController: boolean;
  /** Set for the ServiceAccount of a token Secret. No owner reference names it, but the Secret goes with it. */
  readonly isAccount?: true;
}

export interface StoredObject {
  readonly entry: Entry;
  readonly key: string;
  /** The parsed Kubernetes key. Undefined if the key does not belong to Kubernetes. */
  readonly path: ObjectKey | undefined;
  /** How the value is stored, also if it could be decrypted. */
  readonly encryption: Encryption | undefined;
  /**
   * True if the Kubernetes API server wrote the value, regardless of its key. A manifest stored by another program does
   * not count, because it has no UID.
   */
  readonly isFromApiServer: boolean;
  /**
   * Set if the value may be a Kubernetes object but cannot be inspected. The text completes the sentence "the value is
   * ...".
   */
  readonly unreadable: string | undefined;
  /**
   * True if the value is a Kubernetes object of a known kind. If false, the UID, owners and other object fields are
   * empty.
   */
  readonly isReadable: boolean;
  /** Why decoding failed, or undefined if it did not fail. */
  readonly damage: string | undefined;
  readonly uid: string;
  readonly isTerminating: boolean;
  readonly owners: readonly Owner[];
  /** The addresses and ports that a Service holds exclusively, such as `cluster IP 10.0.0.7` and `node port 30080`. */
  readonly allocations: readonly string[];
  readonly isLoadBalancer: boolean;
}

const ALLOCATOR_RESOURCES: ReadonlySet<string> = new Set(["ranges", "ipaddresses", "rangeallocations"]);

export function storedObject(entry: Entry, roots: readonly string[]): StoredObject {
  const key = rawText(entry.key);
  const value = decodeStored(entry);
  const isReadable = isKubernetesObject(value.object);
  const damage = value.object === undefined ? value.notes[0] : undefined;
  const hasHeader = hasKubernetesHeader(entry.value);
  const keyPath = parseObjectKey(key, roots);
  const unreadable = keyPath !== undefined || hasHeader ? unreadableReason(value) : undefined;
  // Other programs also store keys under /registry, and their values need no checks. So a key counts as Kubernetes'
  // only if its value shows that. The exception is an unreadable value under the Services prefix, which is still
  // treated as a Service.
  const isService = unreadable !== undefined && keyPath?.resourcePrefix.endsWith("/services/specs/") === true;
  const path = isReadable || hasHeader || damage !== undefined || isService ? keyPath : undefined;
  const metadata = isReadable ? valueAt(value.object, "metadata") : undefined;
  const service = path?.resource === "services" ? valueAt(value.object, "spec") : undefined;
  return {
    entry,
    key,
    path,
    encryption: value.format === "encrypted" ? value : value.decryptedWith,
    isFromApiServer: hasHeader || textAt(metadata, "uid") !== "",
    unreadable,
    isReadable,
    damage,
    uid: copyAt(metadata, "uid"),
    isTerminating: textAt(metadata, "deletionTimestamp") !== "",
    owners: [...listAt(metadata, "ownerReferences").map(ownerOf), ...accountOf(value.object)],
    allocations: allocationsOf(service),
    isLoadBalancer: textAt(service, "type") === "LoadBalancer",
  };
}

/** Returns the reason if this key is never restored, regardless of the cluster's state. */
export function skipReason({ entry, key, path, owners }: StoredObject): string | undefined {
  if (key === "compact_rev_key") return "it belongs to the API server's compactor";
  if (path?.resource === "events") return "Events are not restored";
  if (entry.lease !== 0n) return "it was attached to a lease";
  if (ALLOCATOR_RESOURCES.has(path?.resource ?? "")) return "the API server rebuilds allocator records";
  if (path?.resource === "pods" && owners.some(({ isController }) => isController))
    return "its controller creates a new Pod";
  return undefined;
}

/**
 * Returns the Namespace and CustomResourceDefinition that must exist for an object, as a map from a description to the
 * key.
 */
export function containersOf({ path }: Pick<StoredObject, "path">): ReadonlyMap<string, string> {
  const containers = new Map<string, string>();
  if (path === undefined) return containers;
  const { resource, namespace } = path;
  const [root] = rootsOfCluster(path.root);
  if (namespace !== undefined) containers.set(`namespace ${namespace}`, `${root}namespaces/${namespace}`);
  if (resource.includes(".") && !/\.(apiextensions|apiregistration)\.k8s\.io$/.test(resource))
    containers.set(
      `CustomResourceDefinition ${resource}`,
      `${root}apiextensions.k8s.io/customresourcedefinitions/${resource}`,
    );
  return containers;
}

function ownerOf(reference: Document): Owner {
  return {
    kind: copyAt(reference, "kind"),
    name: copyAt(reference, "name"),
    uid: copyAt(reference, "uid"),
    isController: valueAt(reference, "controller") === true,
  };
}

function accountOf(secret: Document | undefined): Owner[] {
  if (textAt(secret, "type") !== "kubernetes.io/service-account-token") return [];
  const annotations = valueAt(secret, "metadata", "annotations");
  const [name, uid] = ["name", "uid"].map((each) => copyAt(annotations, `kubernetes.io/service-account.${each}`));
  return name && uid ? [{ kind: "ServiceAccount", name, uid, isController: false, isAccount: true }] : [];
}

/** A parsed string is a slice of the object's whole text, which it would keep in memory. */
function copyAt(document: Document | undefined, name: string): string {
  return Buffer.from(textAt(document, name)).toString();
}

function allocationsOf(spec: Document | undefined): string[] {
  const addresses = [valueAt(spec, "clusterIP"), ...listAt(spec, "clusterIPs")];
  const ports = [
    valueAt(spec, "healthCheckNodePort"),
    ...listAt(spec, "ports").map((port) => valueAt(port, "nodePort")),
  ];
  return [
    ...addresses.flatMap((ip) => (typeof ip === "string" && ip !== "" && ip !== "None" ? `cluster IP ${ip}` : [])),
    ...ports.flatMap((port) => (typeof port === "number" && port > 0 ? `node port ${port}` : [])),
  ];
}
