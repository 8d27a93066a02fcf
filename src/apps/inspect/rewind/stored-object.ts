/** Extracts the facts about one stored key that determine whether it can be restored. */
import { rawText } from "../../../base/text/raw-text.ts";
import { type Encryption, hasKubernetesHeader, isKubernetesObject, unreadableReason } from "../../kubernetes/decode.ts";
import { type Document, listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import { type ObjectKey, parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import type { Entry } from "../source/source.ts";
import { isCustom, VOLUMES } from "./resources.ts";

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
  /** The namespace that the object itself names, or the empty string. */
  readonly namespace: string;
  readonly isTerminating: boolean;
  readonly owners: readonly Owner[];
  /** What the object holds exclusively, such as `cluster IP 10.0.0.7`, `node port 30080` or a volume's disk. */
  readonly allocations: readonly string[];
  readonly isLoadBalancer: boolean;
}

/** The resources whose objects hold something that no other may have. */
export const ALLOCATIONS: ReadonlyMap<string | undefined, (spec: Document | undefined) => string[]> = new Map([
  ["services", addressesOf],
  [VOLUMES, diskOf],
  ["nodes", (spec) => listAt(spec, "podCIDRs").flatMap((each) => (typeof each === "string" ? `Pod CIDR ${each}` : []))],
]);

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
  const spec = valueAt(value.object, "spec");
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
    namespace: copyAt(metadata, "namespace"),
    isTerminating: textAt(metadata, "deletionTimestamp") !== "",
    owners: [...listAt(metadata, "ownerReferences").map(ownerOf), ...accountOf(value.object)],
    allocations: ALLOCATIONS.get(path?.resource)?.(spec) ?? [],
    isLoadBalancer: path?.resource === "services" && textAt(spec, "type") === "LoadBalancer",
  };
}

/** True if a value may be a Kubernetes object, whatever its key. */
export function mayBeObject(entry: Entry): boolean {
  const { isReadable, isFromApiServer, damage } = storedObject(entry, []);
  return isReadable || isFromApiServer || damage !== undefined;
}

/** Decodes the object again. No document is kept, because one is many times larger than its stored bytes. */
export function documentOf({ entry }: Pick<StoredObject, "entry">): Document | undefined {
  return decodeStored(entry).object;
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
  if (isCustom({ path }))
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

/** Volumes that many nodes may mount often share a handle on purpose. */
function diskOf(spec: Document | undefined): string[] {
  const [driver, handle] = ["driver", "volumeHandle"].map((name) => copyAt(valueAt(spec, "csi"), name));
  const isShared = listAt(spec, "accessModes").some((mode) => mode === "ReadOnlyMany" || mode === "ReadWriteMany");
  return handle === "" || isShared ? [] : [`disk ${handle} of ${driver}`];
}

function addressesOf(spec: Document | undefined): string[] {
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
