/** Decides how restored claims get their volumes back. It does no I/O. */

import { type Document, textAt, valueAt } from "../../kubernetes/document.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";

export interface Claim {
  /** The claim before its deletion. */
  readonly deleted: StoredObject;
  /** The claim that was created under its name since. */
  readonly current: StoredObject | undefined;
  readonly volume: StoredObject | undefined;
}

function specOf(object: StoredObject): Document | undefined {
  return valueAt(documentOf(object), "spec");
}

/** Returns the key of the volume to which a claim is bound. */
export function volumeKeyOf(object: StoredObject): string | undefined {
  const name = object.path?.resource === "persistentvolumeclaims" ? textAt(specOf(object), "volumeName") : "";
  return name === "" ? undefined : `${object.path!.root}persistentvolumes/${name}`;
}

/** Returns the key of the claim that a volume names. */
export function claimKeyOf(object: StoredObject): string | undefined {
  const claimRef = object.path?.resource === "persistentvolumes" ? valueAt(specOf(object), "claimRef") : undefined;
  if (textAt(claimRef, "name") === "") return undefined;
  return `${object.path!.root}persistentvolumeclaims/${textAt(claimRef, "namespace")}/${textAt(claimRef, "name")}`;
}

/** True for a volume whose storage is deleted once its claim is gone. */
export function reclaimsStorage(object: StoredObject): boolean {
  return (
    object.path?.resource === "persistentvolumes" &&
    textAt(specOf(object), "persistentVolumeReclaimPolicy") === "Delete"
  );
}

/** Returns why restoring this object would give the false impression that a volume's data is back. */
export function lostStorageReason(object: StoredObject): string | undefined {
  return reclaimsStorage(object)
    ? "its reclaim policy was Delete, so its storage went with the claim; restore the data from a volume backup"
    : undefined;
}

/** Returns why taking the deletion mark off a volume would not save its storage. */
export function doomedVolumeReason(volume: StoredObject, claim: StoredObject | undefined): string | undefined {
  const uid = reclaimsStorage(volume) ? claimUidOf(volume) : "";
  if (uid === "") return undefined;
  if (claim === undefined || (claim.isReadable && claim.uid !== uid)) return lostStorageReason(volume);
  return claim.isTerminating
    ? `its claim ${claim.path!.namespace}/${claim.path!.name} is being deleted too, and would take its storage; undelete the claim`
    : undefined;
}

/** Returns true if the claim can bind to its volume, the reason why not, or undefined if there is no volume. */
export function bindingOf({ deleted, current, volume }: Claim): true | string | undefined {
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
  const isMoved = current !== undefined && current.uid !== deleted.uid;
  return isMoved && !volume.isReadable
    ? `the claimRef of its volume ${name} cannot be changed, as that is ${volume.unreadable}`
    : true;
}

/** Returns the UID of the claim that a volume names, or the empty string. */
export function claimUidOf(volume: StoredObject): string {
  return textAt(specOf(volume), "claimRef", "uid");
}
