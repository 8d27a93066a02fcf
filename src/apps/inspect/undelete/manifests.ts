/**
 * Converts an undelete plan (the deleted keys to restore, plan.ts) to manifests for `kubectl apply`. It covers the same
 * objects as the plan. Applied objects get new UIDs, so references to the old UIDs are removed (manifest.ts).
 */
import type { Document } from "../../kubernetes/document.ts";
import { DEFINITIONS, isContainer } from "../rewind/resources.ts";
import type { StoredObject } from "../rewind/stored-object.ts";
import { claimKeyOf, volumeKeyOf } from "../rewind/volumes.ts";
import type { PlanItem } from "../rewind/wanted.ts";
import { ADMISSION_WARNING, ALLOCATION_WARNING } from "../rewind/warnings.ts";
import { manifestOf, needsServerSideApply, reboundVolume } from "./manifest.ts";
import type { UndeletePlan } from "./plan.ts";
import { BEGUN_REASON } from "./wanted.ts";

/** Read `warnings` and `failures` after `objects`, which adds to them. */
export interface Manifests {
  /** In the order in which to apply them. Each is decoded when it is read, and they can be read once. */
  readonly objects: Iterable<Document>;
  readonly warnings: readonly string[];
  /** Keys that should be restored, but that the manifests lack in whole or in part. */
  readonly failures: readonly { readonly key: string; readonly reason: string }[];
}

const OTHERS = "*";
/**
 * kubectl applies one object at a time, while controllers run. Data comes before the workloads and operators that would
 * create empty replacements. Whatever can reject or alter other objects comes last.
 */
const APPLY_ORDER: readonly string[] = [
  DEFINITIONS,
  "namespaces",
  "priorityclasses",
  "runtimeclasses",
  "storageclasses",
  "networkpolicies",
  "serviceaccounts",
  "secrets",
  "configmaps",
  "clusterroles",
  "roles",
  "clusterrolebindings",
  "rolebindings",
  "persistentvolumes",
  "persistentvolumeclaims",
  "services",
  OTHERS,
  "limitranges",
  "resourcequotas",
  "validatingadmissionpolicybindings",
  "mutatingwebhookconfigurations",
  "validatingwebhookconfigurations",
];

interface Exported extends Pick<PlanItem, "hasTakenAllocation" | "isUnbound"> {
  readonly object: StoredObject;
  /** True for a volume that still exists, and is exported to bind it again. */
  readonly isRebound?: true;
}

/**
 * Returns the manifests for a plan. Keys that the plan refuses as unsafe to write directly to etcd are included,
 * because the API server validates manifests.
 */
export function manifestsOf(plan: UndeletePlan): Manifests {
  const warnings = plan.warnings.filter((warning) => warning !== ADMISSION_WARNING && warning !== ALLOCATION_WARNING);
  const failures: { key: string; reason: string }[] = [];
  const exported: Exported[] = [];
  // A live object that merely refers to a deleted one is left to its controller.
  for (const item of plan.items.filter(
    ({ action, revives }) => action === "refuse" || action === "add" || (action === "change" && revives),
  )) {
    const { object } = item.wanted;
    const reason = obstacleOf(item);
    if (reason === undefined) exported.push({ ...item, object });
    else failures.push({ key: object.key, reason });
  }
  // A live volume is exported for a claim that is created again, now or earlier.
  const volumes = new Set([
    ...exported.flatMap(({ object }) => {
      const volume = plan.live.get(volumeKeyOf(object) ?? "");
      return volume !== undefined && claimKeyOf(volume) === object.key ? volume : [];
    }),
    ...plan.items.flatMap(({ claimKey, wanted }) => (claimKey === undefined ? [] : plan.live.get(wanted.object.key)!)),
  ]);
  for (const object of volumes) exported.push({ object, isRebound: true });
  warnings.push(...applyWarnings(exported.map(({ object }) => object)));
  const newUids = new Set(plan.items.map(({ wanted }) => wanted.object.uid));

  function* objects(): Generator<Document> {
    let isLarge = false;
    for (const { object, hasTakenAllocation, isUnbound, isRebound } of inApplyOrder(exported)) {
      const manifest = isRebound
        ? reboundVolume(object)
        : manifestOf(object, { hasTakenAllocation, isUnbound, newUids });
      if (manifest === undefined) continue;
      warnings.push(...manifest.changes.map((change) => `${object.key} ${change}`));
      if (manifest.loss !== undefined) failures.push({ key: object.key, reason: manifest.loss });
      if (!isLarge && needsServerSideApply(manifest.document)) {
        isLarge = true;
        warnings.push(`${object.key} is too large for a plain kubectl apply; add --server-side --force-conflicts`);
      }
      yield manifest.document;
    }
  }
  return { objects: objects(), warnings, failures };
}

function obstacleOf({ wanted: { object }, action, reason, before, isLost }: PlanItem): string | undefined {
  if (before !== undefined || isLost)
    return (action === "refuse" && reason) || "it is being deleted, which kubectl cannot cancel";
  if (object.isTerminating && isContainer(object)) return BEGUN_REASON;
  return object.isReadable ? undefined : `it is ${object.unreadable ?? "not a known Kubernetes object"}`;
}

/** Dependents come before their owners, which then adopt them instead of creating new ones under the same names. */
function inApplyOrder(items: readonly Exported[]): Exported[] {
  const byUid = new Map(items.map(({ object }) => [object.uid, object]));
  const depths = new Map<StoredObject, number>();
  const depthOf = (object: StoredObject): number => {
    if (!depths.has(object)) {
      // The first value ends a cycle of owners.
      depths.set(object, 0);
      const owners = object.owners.flatMap(({ uid }) => byUid.get(uid) ?? []);
      depths.set(object, Math.max(-1, ...owners.map(depthOf)) + 1);
    }
    return depths.get(object)!;
  };
  const rankOf = ({ path }: StoredObject): number =>
    APPLY_ORDER.indexOf(APPLY_ORDER.includes(path?.resource ?? "") ? path!.resource : OTHERS);
  // The plan has owners first, so this never recurses deeply.
  for (const { object } of items) depthOf(object);
  return items.toSorted(({ object: a }, { object: b }) => rankOf(a) - rankOf(b) || depthOf(b) - depthOf(a));
}

function applyWarnings(objects: readonly StoredObject[]): string[] {
  const resources = new Set(objects.map(({ path }) => path?.resource));
  const owned = objects.filter(({ owners }) => owners.some(({ isAccount }) => !isAccount)).length;
  const warnings: string[] = [];
  if (objects.some(({ path }) => path?.resource === DEFINITIONS && resources.has(path.name)))
    warnings.push("apply the export twice: the first run rejects the objects of the definitions that it creates");
  if (owned > 0)
    warnings.push(
      `${owned} object(s) are exported without their owner references, because owners get new UIDs. ` +
        "Kubernetes' controllers adopt theirs again; an operator may not. --yes keeps the references",
    );
  return warnings;
}
