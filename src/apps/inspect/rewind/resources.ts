/** The Kubernetes resources that the rules treat specially. */
import type { ObjectKey } from "../../kubernetes/object-key.ts";

export const NAMESPACES = "namespaces";
export const API_SERVICES = "apiservices.apiregistration.k8s.io";
export const DEFINITIONS = "customresourcedefinitions.apiextensions.k8s.io";
export const CLAIMS = "persistentvolumeclaims";
export const VOLUMES = "persistentvolumes";

interface Placed {
  readonly path: ObjectKey | undefined;
}

/** True for a Namespace or a CustomResourceDefinition, whose deletion deletes its objects. */
export function isContainer({ path }: Placed): boolean {
  return path?.resource === NAMESPACES || path?.resource === DEFINITIONS;
}

/** True for Secrets and claims. A controller may create one of the same name, but not with the same contents. */
export function isIrreplaceable({ path }: Placed): boolean {
  return path?.resource === "secrets" || path?.resource === CLAIMS;
}

/** True for an object of a CustomResourceDefinition or of an aggregated API server. */
export function isCustom({ path }: Placed): boolean {
  return path?.resource.includes(".") === true && !/\.(apiextensions|apiregistration)\.k8s\.io$/.test(path.resource);
}

/**
 * True if the key may be that of an owner's kind. An owner reference has no resource name, so this compares the start
 * of the kind's name, as in NetworkPolicy and networkpolicies.
 */
export function mayHaveKind({ resource }: ObjectKey, kind: string): boolean {
  return resource.startsWith(kind.toLowerCase().slice(0, -1));
}

/** Returns the key of the Lease with which a control plane's controller managers elect their leader. */
export function leaseKeyOf(root: string): string {
  return `${root}leases/kube-system/kube-controller-manager`;
}
