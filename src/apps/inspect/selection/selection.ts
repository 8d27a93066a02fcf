/** What the user selects for `undelete`, `revert`, `history` and `diff`: a key, a prefix or Kubernetes objects. */
import { terminalText } from "../../../base/text/terminal-text.ts";

/**
 * Selects the objects that meet all given conditions. A list selects any of its elements, and `*` in a namespace or
 * name stands for any text. A filter without conditions selects every object.
 */
export interface ObjectFilter {
  /** Selects the objects in these namespaces and the Namespaces themselves, but no other cluster-scoped object. */
  readonly namespaces?: readonly string[] | undefined;
  /** Also leaves out the cluster-scoped objects, except Namespaces and the kinds that `kinds` names. */
  readonly excludedNamespaces?: readonly string[] | undefined;
  /** Kinds as kubectl takes them: `deploy`, `Deployment`, `deployments.apps`, `all`. */
  readonly kinds?: readonly string[] | undefined;
  readonly excludedKinds?: readonly string[] | undefined;
  readonly names?: readonly string[] | undefined;
  readonly excludedNames?: readonly string[] | undefined;
  /** A label selector as kubectl takes it. */
  readonly labels?: string | undefined;
  readonly excludedLabels?: string | undefined;
}

export type Selection =
  { readonly key: Uint8Array } | { readonly prefix: Uint8Array } | { readonly objects: ObjectFilter };

const CONDITIONS: Readonly<Record<keyof ObjectFilter, string>> = {
  namespaces: "namespace",
  kinds: "kind",
  names: "name",
  labels: "labels",
  excludedNamespaces: "not namespace",
  excludedKinds: "not kind",
  excludedNames: "not name",
  excludedLabels: "not labels",
};

/** Describes a selection for a message: the key, the prefix, or `namespace shop, kind deploy or svc`. */
export function selectionText(selection: Selection): string {
  if (!("objects" in selection)) return terminalText("key" in selection ? selection.key : selection.prefix);
  const conditions = Object.entries(CONDITIONS).flatMap(([field, label]) => {
    const values = [selection.objects[field as keyof ObjectFilter] ?? []].flat();
    return values.length === 0 ? [] : `${label} ${values.join(" or ")}`;
  });
  return terminalText(conditions.join(", ") || "all namespaces");
}
