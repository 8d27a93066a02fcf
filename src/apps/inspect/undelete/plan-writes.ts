/**
 * Checks deleted and terminating objects against the live cluster, and decides what is written for each. It needs no
 * history, so apply.ts uses it again for what Kubernetes deletes during an undelete.
 */
import { randomUUID } from "node:crypto";
import { textAt } from "../../kubernetes/document.ts";
import type { KeySpan } from "../source/key-span.ts";
import type { ScanOptions } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import type { Edit } from "./edit-object.ts";
import { readLiveState } from "./live-state.ts";
import { readObjects } from "./read-keys.ts";
import { type Released, withOwners } from "./released.ts";
import { omissionReason } from "./remade.ts";
import { unbound, unmarked, unstarted } from "./revival.ts";
import { decide, type PlanItem } from "./rules.ts";
import type { StoredObject } from "./stored-object.ts";
import type { Survivors } from "./survivors.ts";
import { isContainer, isIrreplaceable } from "./timeline.ts";
import { type Uids, withUids } from "./uids.ts";
import {
  bindingOf,
  claimKeyOf,
  doomedVolumeReason,
  lostStorageReason,
  reboundTo,
  reclaimsStorage,
  type VolumeBinding,
  volumeKeyOf,
} from "./volumes.ts";

/**
 * How long nothing may be deleted before a deletion counts as stopped. The namespace controller finishes its pass over
 * all kinds without looking at the Namespace again, and nothing in etcd tells when it has.
 */
const QUIET_MS = { container: 10_000, other: 3000 } as const;

const UNREWRITABLE_REMEDY =
  "so it cannot follow the new UIDs of restored objects. Give --encryption-provider-config if that decrypts it, or " +
  "restart kube-controller-manager and repeat; if its Lease does not show the restart, add --controllers-restarted";

export interface Place {
  /** The ranges that the user may read. */
  readonly spans: readonly KeySpan[];
  readonly roots: readonly string[];
}

export interface WriteRequest extends Place, Omit<ScanOptions, "revision"> {
  readonly cluster: Source | undefined;
  readonly absent: readonly StoredObject[];
  /** Live objects whose deletion is to be cancelled. */
  readonly marked: readonly StoredObject[];
  /** Maps deleted claims to the ones that were created under their names since. */
  readonly newClaims: ReadonlyMap<StoredObject, StoredObject>;
  /** The UIDs of the deleted objects that exist again. */
  readonly successors: Uids;
  readonly survivors: Survivors;
  readonly released: Released;
  /** The keys whose objects cannot come back, each with the reason. */
  readonly losses: ReadonlyMap<string, string>;
  readonly skipped: (key: string) => string | undefined;
  readonly sourceDamage: string | undefined;
  /** Resolves to true if the controller manager has started since the deletion, so that old UIDs are safe. */
  readonly isRestarted: () => Promise<boolean>;
}

/** What apply.ts watches after the write, because Kubernetes may still be deleting. */
export interface Race extends Place {
  readonly quietMs: number;
  /** The live objects that the deletion may still take. */
  readonly endangered: readonly StoredObject[];
}

export interface PlannedWrites {
  /** In write order. The refused ones would still be missing or terminating afterwards. */
  readonly items: readonly PlanItem[];
  readonly volumes: readonly VolumeBinding[];
  /** The UIDs that are replaced in every written object. */
  readonly uids: Uids;
  readonly race: Race | undefined;
}

export async function planWrites(request: WriteRequest): Promise<PlannedWrites> {
  const { cluster, absent, survivors, spans, roots } = request;
  const asked = [...absent, ...request.marked, ...request.newClaims.keys()];
  const volumes = await readObjects(
    cluster,
    asked.flatMap((each) => volumeKeyOf(each) ?? claimKeyOf(each) ?? []),
    request,
  );
  const marked = markedOf(request, volumes);
  const candidates = [...absent, ...marked];
  const omits = omissionsOf(candidates, request.skipped);
  const wanted = candidates.filter((each) => omits(each) === undefined);
  const { losses, bindings } = checkVolumes(request, { wanted, marked, live: volumes });
  const state = cluster && (await readLiveState(cluster, wanted, request));
  const decideWith = (vetoes: ReadonlyMap<StoredObject, string>): PlanItem[] =>
    decide(candidates, state, request.sourceDamage, { omits, vetoes, followsOwners: true });
  let decided = decideWith(losses);
  const isCreated = ({ action, object }: PlanItem): boolean => action === "restore" && !marked.has(object);
  const unrewritable = cluster ? unrewritableOf(decided.filter(isCreated).map(({ object }) => object)) : [];
  const keepsUids = unrewritable.length > 0 && (await request.isRestarted());
  if (unrewritable.length > 0 && !keepsUids) {
    const vetoes = unrewritable.map((each) => [each, `it is ${each.unreadable}, ${UNREWRITABLE_REMEDY}`] as const);
    decided = decideWith(new Map([...losses, ...vetoes]));
  }

  const written = new Set(decided.filter(({ action }) => action === "restore").map(({ object }) => object.key));
  const lacksVolume = (object: StoredObject): boolean => {
    const key = cluster && !marked.has(object) ? volumeKeyOf(object) : undefined;
    return key !== undefined && !volumes.has(key) && !written.has(key);
  };
  const owners = new Set(
    [...candidates, ...survivors.endangered].flatMap((each) =>
      each.owners.flatMap(({ uid, isAccount }) => (isAccount ? [] : uid)),
    ),
  );
  for (const reference of [...request.released.values()].flat()) owners.add(textAt(reference, "uid"));
  const uids = new Map(request.successors);
  const items = decided.map((item): PlanItem => {
    const { action, object, newOwners = [] } = item;
    const isMarked = marked.has(object);
    const isUnbound = lacksVolume(object);
    const facts = { ...item, ...(isMarked && { exists: true as const }), ...(isUnbound && { isUnbound }) };
    if (action !== "restore") return losses.has(object) ? { ...facts, isLost: true } : facts;
    for (const [from, to] of newOwners) uids.set(from, to);
    const isPod = object.path?.resource === "pods";
    // A kubelet never resumes a Pod that it has begun to stop.
    const isRenewed = isMarked ? isPod : !keepsUids && (isUnbound || owners.has(object.uid) || !isKnownByUid(object));
    if (isRenewed && object.path !== undefined && object.uid !== "") uids.set(object.uid, randomUUID());
    const edits: Edit[] = [
      ...(isMarked ? [unmarked] : []),
      ...(isUnbound ? [unbound] : []),
      ...(isPod ? [unstarted] : []),
    ];
    return { ...facts, edits, note: noteOf(facts) };
  });

  const known = new Set(decided.filter(({ action }) => action !== "skip").map(({ object }) => object.key));
  const back = new Set(decided.filter(({ object }) => written.has(object.key)).map(({ object }) => object.uid));
  for (const [object, lost] of request.released) {
    const references = lost.filter((each) => back.has(textAt(each, "uid"))).map((each) => withUids(each, uids));
    if (known.has(object.key) || references.length === 0) continue;
    known.add(object.key);
    const edits: Edit[] = [(old) => withOwners(old, references)];
    const note = "it exists, and gets its owner back";
    items.push({ action: "restore", object, hasTakenAllocation: false, exists: true, edits, note });
  }
  for (const [object, named] of survivors.referrers) {
    // A volume's claimRef is changed only as volumes.ts decides.
    const changed = object.path!.resource === "persistentvolumes" ? object.owners.map(({ uid }) => uid) : named;
    if (known.has(object.key) || object.isTerminating || !changed.some((uid) => uids.has(uid))) continue;
    const note = "it exists, and gets the new UID of an object that it refers to";
    items.push({ action: "restore", object, hasTakenAllocation: false, exists: true, note });
  }
  for (const [object, reason] of losses)
    if (!known.has(object.key) && request.newClaims.has(object))
      items.push({ action: "refuse", reason, object, hasTakenAllocation: false, exists: true });

  const restored = items.filter(({ action }) => action === "restore");
  // An unreadable object may name an owner that is gone, or is back with another UID.
  const isRacing = restored.some(({ exists, object }) => exists || (object.path !== undefined && !object.isReadable));
  const doomed = bindings.map(({ volume }) => volume).filter(reclaimsStorage);
  const quietMs =
    QUIET_MS[restored.some(({ exists, object }) => exists && isContainer(object)) ? "container" : "other"];
  const endangered = [...survivors.endangered.filter((each) => !each.isTerminating), ...doomed];
  return {
    items,
    // The export makes a refused claim too, so its volume stays listed.
    volumes: bindings.map(({ claim, volume }) => ({
      claimKey: claim.key,
      volume,
      value:
        known.has(claim.key) && !written.has(claim.key)
          ? undefined
          : reboundTo(volume, uids.get(claim.uid) ?? claim.uid),
    })),
    uids,
    race: isRacing || doomed.length > 0 ? { spans, roots, quietMs, endangered } : undefined,
  };
}

/** Returns the objects to unmark, as they will be then. A claim brings its volume, whenever that was marked. */
function markedOf(
  { absent, marked, skipped }: WriteRequest,
  live: ReadonlyMap<string, StoredObject>,
): Set<StoredObject> {
  const claims = [...absent, ...marked].filter(({ key }) => skipped(key) === undefined);
  const volumes = claims
    .flatMap((each) => live.get(volumeKeyOf(each) ?? "") ?? [])
    .filter((each) => each.isTerminating);
  const byKey = new Map([...marked, ...volumes].map((each) => [each.key, { ...each, isTerminating: false }]));
  return new Set(byKey.values());
}

interface VolumeCheck {
  readonly wanted: readonly StoredObject[];
  readonly marked: ReadonlySet<StoredObject>;
  /** The live volumes of the claims, and the live claims of the volumes. */
  readonly live: ReadonlyMap<string, StoredObject>;
}

/** Returns the request's losses with those that volumes add, and the claims that can bind to their live volumes. */
function checkVolumes(
  request: WriteRequest,
  { wanted, marked, live }: VolumeCheck,
): { losses: Map<StoredObject, string>; bindings: Record<"claim" | "volume", StoredObject>[] } {
  const losses = new Map<StoredObject, string>();
  const bindings = [];
  const planned = new Map(wanted.map((each) => [each.key, each]));
  const lossOf = (object: StoredObject): string | undefined => {
    const claimKey = claimKeyOf(object) ?? "";
    const cancelled = planned.get(claimKey);
    const claim = cancelled && marked.has(cancelled) ? cancelled : live.get(claimKey);
    return (
      request.losses.get(object.key) ??
      (marked.has(object) ? doomedVolumeReason(object, claim) : lostStorageReason(object))
    );
  };
  for (const deleted of [...wanted, ...request.newClaims.keys()]) {
    const [current, key] = [request.newClaims.get(deleted), volumeKeyOf(deleted) ?? ""];
    const saved = planned.get(key);
    const volume = saved && marked.has(saved) && lossOf(saved) === undefined ? saved : live.get(key);
    const binding = lossOf(deleted) ?? bindingOf({ deleted, current, volume });
    if (typeof binding === "string") losses.set(deleted, binding);
    else if (binding) bindings.push({ claim: current ?? deleted, volume: volume! });
  }
  return { losses, bindings };
}

/**
 * A Pod or the default ServiceAccount is restored after all if a Secret or claim belongs to it, because Kubernetes
 * would delete those.
 */
function omissionsOf(
  objects: readonly StoredObject[],
  skipped: (key: string) => string | undefined,
): (object: StoredObject) => string | undefined {
  const kept = objects.filter((each) => isIrreplaceable(each) && skipped(each.key) === undefined);
  const owners = new Set(kept.flatMap((each) => each.owners.map(({ uid }) => uid)));
  const reasons = new Map(
    objects.map((each) => [each, owners.has(each.uid) ? undefined : (omissionReason(each) ?? skipped(each.key))]),
  );
  return (object) => reasons.get(object);
}

/** Returns the unreadable objects that may be owners, or belong to a restored object. A Secret counts as no owner. */
function unrewritableOf(created: readonly StoredObject[]): StoredObject[] {
  const objects = created.filter(({ path }) => path !== undefined);
  const owners = objects.filter(({ path, isReadable }) => isReadable || path!.resource !== "secrets");
  const places = new Set(owners.map(({ path }) => path!.namespace));
  return objects.filter(
    ({ path, isReadable }) => !isReadable && (places.has(undefined) || places.has(path!.namespace)),
  );
}

/** Tokens name a ServiceAccount's UID, and a volume its claim's. They keep it unless they are owners. */
function isKnownByUid({ path }: StoredObject): boolean {
  return path?.resource === "serviceaccounts" || path?.resource === "persistentvolumeclaims";
}

function noteOf({ exists, isUnbound, newOwners }: PlanItem): string | undefined {
  if (exists) return "its deletion is cancelled";
  if (isUnbound) return "without its volume, which is gone; it gets a new, empty one";
  return newOwners && "with the UID of its new owner";
}
