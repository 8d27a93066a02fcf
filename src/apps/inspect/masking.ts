/** Masks secret values before they are printed or sent to the console's page. */
import { isDeepStrictEqual } from "node:util";
import { isJsonObject } from "../../base/text/big-json.ts";
import { type DecodedValue, isKubernetesObject } from "../kubernetes/decode.ts";
import { type Document, textAt, valueAt } from "../kubernetes/document.ts";

const MASK = "••••••••";
const SECRET_KEY = /secret|passw(or)?d|token|credential|(private|api)[-_.]?key/i;
/** The fields of a Secret that stay visible. Annotations do not: `kubectl apply` copies the data into one. */
const PUBLIC_FIELD = /^(apiVersion|kind|type|immutable|metadata\.(?!annotations$)[a-zA-Z]+)$/;

/**
 * True if the value should be masked. A Kubernetes object is classified by its kind. Any other value, such as a damaged
 * Secret, is classified by its key name, or by having been encrypted.
 */
export function isSecret(key: string, { format, object, decryptedWith }: DecodedValue): boolean {
  if (format === "encrypted") return false;
  // Require metadata, so that a kubeconfig, which has only an apiVersion and a kind, does not count as an API object.
  const isApiObject = isKubernetesObject(object) && valueAt(object, "metadata") !== undefined;
  return textAt(object, "kind") === "Secret" || (!isApiObject && (decryptedWith !== undefined || SECRET_KEY.test(key)));
}

/**
 * Masks a secret value. If `previous` is given, the masks of changed fields are marked "(changed)", so that a diff
 * still shows them.
 */
export function masked(value: DecodedValue, previous?: DecodedValue): DecodedValue {
  if (value.object === undefined || !isKubernetesObject(value.object))
    return { format: "text", text: mask(value, previous), notes: [] };
  return { ...value, object: maskedFields(value.object, previous?.object, []), notes: [] };
}

function maskedFields(value: Document, previous: Document | undefined, path: readonly string[]): Document {
  if (PUBLIC_FIELD.test(path.join("."))) return value;
  if (!isJsonObject(value)) return mask(value, previous);
  return Object.fromEntries(
    Object.entries(value).map(([name, field]) => [name, maskedFields(field, valueAt(previous, name), [...path, name])]),
  );
}

function mask(value: unknown, previous: unknown): string {
  return previous === undefined || isDeepStrictEqual(value, previous) ? MASK : `${MASK} (changed)`;
}
