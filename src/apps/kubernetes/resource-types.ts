/** The types of stored objects, with the names by which kubectl knows them and the paths that they are stored under. */
import { type Document, listAt, textAt, valueAt } from "./document.ts";
import { storagePathOf } from "./object-key.ts";

export interface ResourceType {
  /** The part of a key between the root and the namespace or name: `services/specs`, `cert-manager.io/issuers`. */
  readonly path: string;
  readonly plural: string;
  /** The API group. Empty for the core group. */
  readonly group: string;
  /** The singular and short names, in lower case. */
  readonly names: readonly string[];
  /** Names for several types at once, such as `all`. */
  readonly categories: readonly string[];
  /** Undefined if the type is known only from a key. */
  readonly isNamespaced: boolean | undefined;
}

/** By API group: each kind with its short name. A leading `/` marks a cluster-scoped kind, and `+` one in `all`. */
const BUILT_IN: Readonly<Record<string, string>> = {
  "": `ConfigMap:cm Endpoints:ep Event:ev LimitRange:limits /Namespace:ns /Node:no /PersistentVolume:pv
    PersistentVolumeClaim:pvc +Pod:po PodTemplate +ReplicationController:rc ResourceQuota:quota Secret +Service:svc
    ServiceAccount:sa`,
  "admissionregistration.k8s.io": `/MutatingAdmissionPolicy /MutatingAdmissionPolicyBinding
    /MutatingWebhookConfiguration /ValidatingAdmissionPolicy /ValidatingAdmissionPolicyBinding
    /ValidatingWebhookConfiguration`,
  "apiextensions.k8s.io": "/CustomResourceDefinition:crd:crds",
  "apiregistration.k8s.io": "/APIService",
  apps: "ControllerRevision +DaemonSet:ds +Deployment:deploy +ReplicaSet:rs +StatefulSet:sts",
  autoscaling: "+HorizontalPodAutoscaler:hpa",
  batch: "+CronJob:cj +Job",
  "certificates.k8s.io": "/CertificateSigningRequest:csr /ClusterTrustBundle PodCertificateRequest",
  "coordination.k8s.io": "Lease LeaseCandidate",
  "discovery.k8s.io": "EndpointSlice",
  "events.k8s.io": "Event:ev",
  "flowcontrol.apiserver.k8s.io": "/FlowSchema /PriorityLevelConfiguration",
  "networking.k8s.io": "Ingress:ing /IngressClass /IPAddress:ip NetworkPolicy:netpol /ServiceCIDR",
  "node.k8s.io": "/RuntimeClass",
  policy: "PodDisruptionBudget:pdb",
  "rbac.authorization.k8s.io": "/ClusterRole /ClusterRoleBinding Role RoleBinding",
  "resource.k8s.io": "/DeviceClass /DeviceTaintRule ResourceClaim ResourceClaimTemplate /ResourceSlice",
  "scheduling.k8s.io": "/PriorityClass:pc",
  "storage.k8s.io": `/CSIDriver /CSINode CSIStorageCapacity /StorageClass:sc /VolumeAttachment
    /VolumeAttributesClass:vac`,
  "storagemigration.k8s.io": "/StorageVersionMigration",
};

export const BUILT_IN_TYPES: readonly ResourceType[] = Object.entries(BUILT_IN).flatMap(([group, kinds]) =>
  kinds.split(/\s+/).map((text) => {
    const names = text.replace(/^[/+]/, "").toLowerCase().split(":");
    const plural = pluralOf(names[0]!);
    // Only the two extension API servers put a built-in kind's group into its keys.
    const path = /^api(extensions|registration)\./.test(group) ? `${group}/${plural}` : storagePathOf(plural);
    return { path, plural, group, names, categories: text[0] === "+" ? ["all"] : [], isNamespaced: text[0] !== "/" };
  }),
);

/** Derives the plural resource name from a kind, by the rule that built-in kinds follow. */
export function pluralOf(kind: string): string {
  const singular = kind.toLowerCase();
  if (singular === "endpoints") return singular;
  return singular.endsWith("s") ? `${singular}es` : `${singular.replace(/(?<![aeiou])y$/, "ie")}s`;
}

/**
 * Returns the type with this resource name, such as `issuers.cert-manager.io`, which is also the name of its
 * CustomResourceDefinition. The definition, if it is readable, supplies the other names and the scope.
 */
export function customType(resource: string, definition?: Document): ResourceType {
  const [plural = "", ...domain] = resource.split(".");
  const group = domain.join(".");
  const names = valueAt(definition, "spec", "names");
  const scope = textAt(definition, "spec", "scope");
  const texts = (values: readonly Document[]): string[] =>
    values.flatMap((value) => (typeof value === "string" && value !== "" ? value.toLowerCase() : []));
  return {
    path: group === "" ? plural : `${group}/${plural}`,
    plural,
    group,
    names: texts([textAt(names, "singular"), textAt(names, "kind"), ...listAt(names, "shortNames")]),
    categories: texts(listAt(names, "categories")),
    isNamespaced: scope === "" ? undefined : scope === "Namespaced",
  };
}

/** The name that identifies a type to kubectl: `services`, `deployments.apps`. */
export function qualifiedName({ plural, group }: ResourceType): string {
  return group === "" ? plural : `${plural}.${group}`;
}

/**
 * Returns the types that a user means by `NAME`, `NAME.GROUP` or `NAME.VERSION.GROUP`, one for each storage path. A
 * short name yields to a type's own name, and the start of a group to a whole group, as in kubectl.
 */
export function typesNamed(typed: string, types: readonly ResourceType[]): ResourceType[] {
  const [, name = "", group] = /^([^.]*)(?:\.v\d+(?:(?:alpha|beta)\d+)?(?=\.|$))?(?:\.(.*))?$/s.exec(
    typed.toLowerCase(),
  )!;
  const named = types.filter(
    ({ path, plural, names }) =>
      [plural, path, ...names].includes(name) || (names.length === 0 && plural === pluralOf(name)),
  );
  const inGroup = named.filter((type) => type.group === group);
  const found = inGroup.length > 0 ? inGroup : named.filter((type) => !group || type.group.startsWith(group));
  const own = found.filter(({ plural, names }) => plural === name || names[0] === name);
  return [...new Map((own.length > 0 ? own : found).toReversed().map((type) => [type.path, type])).values()].reverse();
}
