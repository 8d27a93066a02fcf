/**
 * Determines a key's Kubernetes resource and namespace from its stored object. The key's path alone does not identify
 * the resource name that kubectl uses.
 */
import { rawBytes } from "../../base/text/raw-text.ts";
import { isKubernetesObject } from "./decode.ts";
import { textAt } from "./document.ts";
import { pluralOf } from "./resource-types.ts";
import { decodeStored } from "./stored-value.ts";

export interface ConfirmedObject {
  /** The resource name as kubectl accepts it: `nodes`, `deployments.apps`, `certificates.cert-manager.io`. */
  readonly resource: string;
  /** The object's namespace. Undefined for a cluster-scoped object. */
  readonly namespace: string | undefined;
  /** The `type` of a Secret. Undefined for other resources. */
  readonly secretType: string | undefined;
}

const DNS_NAME = /^[a-z0-9][a-z0-9.-]*$/;

/** Returns undefined unless the value is a readable Kubernetes object whose namespace and name match the key. */
export function confirmedObject(key: string, value: Uint8Array): ConfirmedObject | undefined {
  const { object } = decodeStored({ key: rawBytes(key), value });
  if (!isKubernetesObject(object)) return undefined;
  const namespace = textAt(object, "metadata", "namespace") || undefined;
  const path = `${namespace === undefined ? "" : `/${namespace}`}/${textAt(object, "metadata", "name")}`;
  if (!key.endsWith(path) || !DNS_NAME.test(namespace ?? "none")) return undefined;
  const group = textAt(object, "apiVersion").split("/").at(-2);
  const folders = key.slice(0, -path.length).split("/");
  // A CustomResourceDefinition can choose any plural name, so take it from the key, where it follows the API group.
  const plural = group !== undefined && folders.at(-2) === group ? folders.at(-1)! : pluralOf(textAt(object, "kind"));
  const resource = group === undefined ? plural : `${plural}.${group}`;
  if (!DNS_NAME.test(resource)) return undefined;
  return { resource, namespace, secretType: resource === "secrets" ? textAt(object, "type") || undefined : undefined };
}
