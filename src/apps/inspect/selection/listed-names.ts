/** Splits a selection's lists of namespaces and names, so that each element that matches nothing can be reported. */
import { parseObjectKey } from "../../kubernetes/object-key.ts";
import type { Selection } from "./selection.ts";

export interface ListedName {
  /** The selection with this element in place of its list. */
  readonly selection: Selection;
  /** Tests a key that the whole selection includes. */
  readonly includes: (key: string) => boolean;
}

/** Returns the elements without `*` of the lists that have several. */
export function listedNames(selection: Selection, roots: readonly string[] | undefined): ListedName[] {
  if (!("objects" in selection)) return [];
  const { objects } = selection;
  return (["namespaces", "names"] as const).flatMap((field) => {
    const list = [...new Set(objects[field])];
    return (list.length > 1 ? list.filter((name) => !name.includes("*")) : []).map((name) => ({
      selection: { objects: { ...objects, [field]: [name] } },
      includes(key: string): boolean {
        const path = parseObjectKey(key, roots);
        return name === (field === "names" ? path?.name : (path?.namespace ?? path?.name));
      },
    }));
  });
}
