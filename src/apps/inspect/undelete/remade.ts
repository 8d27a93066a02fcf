/** Recognizes the objects that Kubernetes' own controllers make again, with the same contents. */

import { type Document, listAt, textAt, valueAt } from "../../kubernetes/document.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { type StoredObject, skipReason } from "./stored-object.ts";

const SLICE_CONTROLLERS: readonly string[] = [
  "endpointslice-controller.k8s.io",
  "endpointslicemirroring-controller.k8s.io",
];

/** Returns why an undelete leaves this key out. Restoring a generated object would race with its controller. */
export function omissionReason(object: StoredObject): string | undefined {
  return skipReason(object) ?? (isGenerated(object) ? "Kubernetes creates it again" : undefined);
}

export function isGenerated({ path, entry, isReadable }: StoredObject): boolean {
  const document = (): Document | undefined => decodeStored(entry).object;
  switch (path?.resource) {
    case "configmaps":
      return path.name === "kube-root-ca.crt";
    case "endpoints":
      return textAt(document(), "metadata", "labels", "endpoints.kubernetes.io/managed-by") === "endpoint-controller";
    case "endpointslices":
      return SLICE_CONTROLLERS.includes(
        textAt(document(), "metadata", "labels", "endpointslice.kubernetes.io/managed-by"),
      );
    case "apiservices.apiregistration.k8s.io":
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
