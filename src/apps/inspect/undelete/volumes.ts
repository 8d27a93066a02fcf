/** Decides how restored claims get their volumes back. It does no I/O. */

import { type Document, textAt, valueAt } from "../../kubernetes/document.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { editedValue } from "./edit-object.ts";
import { merged } from "./revival.ts";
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
  return valueAt(decodeStored(entry).object, "spec");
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

/** Nothing in etcd tells whether a provisioner is at work. Refusing the claim would only make the loss certain. */
export function reclaimWarnings(unclaimed: readonly VolumeBinding[]): string[] {
  return unclaimed
    .filter(({ volume }) => reclaimsStorage(volume))
    .map(
      ({ volume }) =>
        `${volume.key} has the reclaim policy Delete and has lost its claim, so its storage may be deleted already; check its data afterwards`,
    );
}

/** Returns why taking the deletion mark off a volume would not save its storage. */
export function doomedVolumeReason(volume: StoredObject, claim: StoredObject | undefined): string | undefined {
  const uid = reclaimsStorage(volume) ? textAt(specOf(volume), "claimRef", "uid") : "";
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

/** Returns the volume with this UID in its `claimRef`, or undefined if it needs no change. */
export function reboundTo(volume: StoredObject, uid: string): Uint8Array | undefined {
  if (["", uid].includes(textAt(specOf(volume), "claimRef", "uid"))) return undefined;
  return editedValue(volume.entry, (object) => merged(object, { spec: { claimRef: { uid } } }));
}
