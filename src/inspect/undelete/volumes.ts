/** Decides how restored claims get their volumes back. It does no I/O. */
import { decodeValue } from "../../kubernetes/decode.ts";
import { type Document, textAt, valueAt } from "../../kubernetes/document.ts";
import { replaceUid } from "./replace-uid.ts";
import type { StoredObject } from "./stored-object.ts";

/** A live volume that belonged to a deleted claim. */
export interface VolumeBinding {
  readonly claimKey: string;
  readonly volume: StoredObject;
  /**
   * The volume with the UID of the claim that will exist in its `claimRef`. Undefined if it has that already, in which
   * case Kubernetes binds the two again by itself.
   */
  readonly value: Uint8Array | undefined;
}

export interface Claim {
  /** The claim before its deletion. */
  readonly deleted: StoredObject;
  /** The claim that was created under its name since. */
  readonly current: StoredObject | undefined;
  readonly volume: StoredObject | undefined;
}

function specOf({ entry }: StoredObject): Document | undefined {
  return valueAt(decodeValue(entry.value).object, "spec");
}

/** Returns the key of the volume to which a claim is bound. */
export function volumeKeyOf(object: StoredObject): string | undefined {
  const name = object.path?.resource === "persistentvolumeclaims" ? textAt(specOf(object), "volumeName") : "";
  return name === "" ? undefined : `${object.path!.root}persistentvolumes/${name}`;
}

/** Returns why restoring this object would give the false impression that a volume's data is back. */
export function lostStorageReason(object: StoredObject): string | undefined {
  if (object.path?.resource !== "persistentvolumes") return undefined;
  return textAt(specOf(object), "persistentVolumeReclaimPolicy") === "Delete"
    ? "its reclaim policy was Delete, so its storage went with the claim; restore the data from a volume backup"
    : undefined;
}

/** Returns the binding to make, the reason why there can be none, or undefined if there is no volume to bind. */
export function bindingOf({ deleted, current, volume }: Claim): VolumeBinding | string | undefined {
  const [wanted, bound] = [volumeKeyOf(deleted), current && volumeKeyOf(current)];
  if (wanted === undefined) return undefined;
  const name = wanted.slice(wanted.lastIndexOf("/") + 1);
  if (bound !== undefined && bound !== wanted)
    return `it was created again on another volume than ${name}; delete the new claim to get the old one back`;
  if (volume === undefined) return current && `it was created again, and its volume ${name} is gone`;
  if (volume.isTerminating) return `its volume ${name} is being deleted`;
  const claimRef = valueAt(specOf(volume), "claimRef");
  const holder = `${textAt(claimRef, "namespace")}/${textAt(claimRef, "name")}`;
  if (holder !== "/" && holder !== `${deleted.path!.namespace}/${deleted.path!.name}`)
    return `its volume ${name} now belongs to claim ${holder}`;
  const [from, to] = [textAt(claimRef, "uid"), (current ?? deleted).uid];
  if (from === "" || from === to) return { claimKey: deleted.key, volume, value: undefined };
  const value = replaceUid(volume.entry.value, { path: ["spec", "claimRef", "uid"], from, to });
  return value === undefined
    ? `the claimRef of its volume ${name} cannot be changed`
    : { claimKey: deleted.key, volume, value };
}
