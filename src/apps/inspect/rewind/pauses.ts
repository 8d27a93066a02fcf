/**
 * Decides which control planes a plan must pause. The controller manager remembers deletions until it restarts: its
 * garbage collector deletes whatever names an owner that it has seen go, its namespace controller finishes the pass
 * that it has begun, and its workload controllers wait for Pods that a terminating namespace rejected. It does no I/O.
 */
import { listAt } from "../../kubernetes/document.ts";
import { rootsOfCluster } from "../../kubernetes/object-key.ts";
import { isContainer, isCustom } from "./resources.ts";
import { COLLECTOR_FINALIZERS } from "./revival.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";
import { isWritten, type PlanItem } from "./wanted.ts";

const WORKLOADS: ReadonlySet<string> = new Set([
  ...["deployments", "replicasets", "replicationcontrollers", "statefulsets", "daemonsets", "cronjobs", "jobs"],
]);

/**
 * Maps the root of each control plane in which the plan revives objects to the first key that needs a pause, or to
 * undefined if none does.
 */
export function pauseCauses(items: readonly PlanItem[]): Map<string, string | undefined> {
  const objects = items.map(({ wanted }) => wanted.object);
  const owners = new Set(objects.flatMap((each) => each.owners.map(({ uid }) => uid)));
  const hidden = new Set(
    items
      .filter(({ revives, wanted }) => revives && !wanted.object.isReadable)
      .map(({ wanted }) => placeOf(wanted.object)),
  );
  const needsPause = ({ wanted: { object, cancels, isOwner } }: PlanItem): boolean => {
    if (isOwner || owners.has(object.uid) || object.owners.length > 0 || WORKLOADS.has(object.path!.resource))
      return true;
    if (cancels) {
      const finalizers = listAt(documentOf(object), "metadata", "finalizers");
      return isContainer(object) || finalizers.some((each) => COLLECTOR_FINALIZERS.includes(each));
    }
    // Encryption hides an object's owner. A Secret hardly ever is one.
    if (object.path!.resource !== "secrets" && hidden.has(placeOf(object))) return true;
    return isOwner === undefined && isCustom(object);
  };
  const revived = items.filter((each) => isWritten(each) && each.revives);
  const byRoot = Map.groupBy(revived, ({ wanted }) => rootsOfCluster(wanted.object.path!.root)[0]!);
  return new Map(Array.from(byRoot, ([root, group]) => [root, group.find(needsPause)?.wanted.object.key]));
}

function placeOf({ path }: StoredObject): string {
  return path!.root + (path!.namespace ?? "");
}
