/** What a stored value proves about its key. A key's path alone does not tell the resource that kubectl knows. */
import { decodeValue, isKubernetesObject } from "./decode.ts";
import { textAt } from "./document.ts";

export interface ConfirmedObject {
  /** As kubectl names it: `nodes`, `deployments.apps`, `certificates.cert-manager.io`. */
  readonly resource: string;
  /** Undefined for a cluster-scoped object. */
  readonly namespace: string | undefined;
  /** Of a Secret. */
  readonly secretType: string | undefined;
}

const DNS_NAME = /^[a-z0-9][a-z0-9.-]*$/;

/** Undefined unless the value is a readable Kubernetes object, stored under its own namespace and name. */
export function confirmedObject(key: string, value: Uint8Array): ConfirmedObject | undefined {
  const { object } = decodeValue(value);
  if (!isKubernetesObject(object)) return undefined;
  const namespace = textAt(object, "metadata", "namespace") || undefined;
  const path = `${namespace === undefined ? "" : `/${namespace}`}/${textAt(object, "metadata", "name")}`;
  if (!key.endsWith(path) || !DNS_NAME.test(namespace ?? "none")) return undefined;
  const group = textAt(object, "apiVersion").split("/").at(-2);
  const folders = key.slice(0, -path.length).split("/");
  // A definition chooses its plural freely, and the key has it after the group.
  const plural = group !== undefined && folders.at(-2) === group ? folders.at(-1)! : pluralOf(textAt(object, "kind"));
  const resource = group === undefined ? plural : `${plural}.${group}`;
  if (!DNS_NAME.test(resource)) return undefined;
  return { resource, namespace, secretType: resource === "secrets" ? textAt(object, "type") || undefined : undefined };
}

/** The rule that built-in kinds follow. */
function pluralOf(kind: string): string {
  const singular = kind.toLowerCase();
  if (singular === "endpoints") return singular;
  return singular.endsWith("s") ? `${singular}es` : `${singular.replace(/(?<![aeiou])y$/, "ie")}s`;
}
