/**
 * Finds and replaces the UIDs in an object. A restored object needs a new one: Kubernetes' garbage collector remembers
 * the UIDs of deleted owners until it restarts, and deletes their dependents without asking whether they are back.
 */
import { isJsonObject } from "../../../base/text/big-json.ts";
import { type Document, textAt, without } from "../../kubernetes/document.ts";

/** Maps old UIDs to new ones. */
export type Uids = ReadonlyMap<string, string>;

export const ACCOUNT_UID = ["metadata", "annotations", "kubernetes.io/service-account.uid"] as const;

const UID_FIELD = /^uids?$|(?:UID|Uid)s?$/;
/** Fields in which any string may be a UID, as in a Job's `controller-uid` label and selector. */
const LABEL_FIELD = /^annotations$|labels$|selector$/i;
/** The users' own data, and the parameters by which a driver finds a volume's storage. */
const DATA_FIELDS: ReadonlySet<string> = new Set(["data", "binaryData", "csi", "flexVolume", "managedFields"]);

/**
 * Returns the object with the new UIDs, or the same object if it has none of the old ones. Only whole strings are
 * replaced, and no names: a volume `pvc-UID` keeps its name, and a backup its path.
 */
export function withUids(object: Document, uids: Uids): Document {
  const result = mapUids(object, (uid) => uids.get(uid) ?? uid, false);
  // A token names its ServiceAccount's UID. Kubernetes issues a new one into a Secret that has none.
  const hasOldToken = textAt(result, ...ACCOUNT_UID) !== textAt(object, ...ACCOUNT_UID);
  return hasOldToken ? without(result, ["data", "token"]) : result;
}

/** Returns those of the UIDs that `withUids()` would replace. */
export function uidsIn(object: Document, uids: ReadonlySet<string>): string[] {
  const found: string[] = [];
  const note = (uid: string): string => {
    if (uids.has(uid)) found.push(uid);
    return uid;
  };
  mapUids(object, note, false);
  return found;
}

function mapUids(value: Document, replace: (uid: string) => string, mayBeUid: boolean): Document {
  if (typeof value === "string") return mayBeUid ? replace(value) : value;
  if (Array.isArray(value)) {
    const items = value.map((item) => mapUids(item, replace, mayBeUid));
    return items.every((item, i) => item === value[i]) ? value : items;
  }
  if (!isJsonObject(value)) return value;
  let result = value;
  for (const [name, old] of Object.entries(value)) {
    if (!mayBeUid && DATA_FIELDS.has(name)) continue;
    const field = mapUids(old, replace, mayBeUid || UID_FIELD.test(name) || LABEL_FIELD.test(name));
    if (field !== old) result = { ...result, [name]: field };
  }
  return result;
}
