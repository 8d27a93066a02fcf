/**
 * Gets workloads going again after their Namespace's deletion was cancelled. A terminating namespace rejects new
 * objects, and Kubernetes' controllers do not try those again by themselves.
 */
import { randomUUID } from "node:crypto";
import { valueAt } from "../../kubernetes/document.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { hasFinished } from "./manifest.ts";
import type { PlannedWrites } from "./plan-writes.ts";
import type { PlanItem } from "./rules.ts";
import type { StoredObject } from "./stored-object.ts";

/** Their controllers wait five minutes for the Pods that were rejected, unless the object's UID changes. */
const WAITING: readonly string[] = ["replicasets", "replicationcontrollers", "daemonsets"];
/** Their controllers try again when the object is written. */
const IDLE: readonly string[] = ["deployments", "statefulsets", "cronjobs", "jobs", "services"];

/** Returns the writes for the contents of a namespace. What lacks Pods gets a new UID, and its dependents follow. */
export function wakeUpsOf(contents: readonly StoredObject[]): Pick<PlannedWrites, "items" | "uids"> {
  const live = contents.filter(({ isReadable, isTerminating }) => isReadable && !isTerminating);
  const pods = Map.groupBy(
    live.flatMap(({ path, owners }) => (path!.resource === "pods" ? owners : [])),
    ({ uid }) => uid,
  );
  const lacksPods = (each: StoredObject): boolean =>
    WAITING.includes(each.path!.resource) && (pods.get(each.uid)?.length ?? 0) < replicasOf(each);
  const waiting = contents.every(({ isReadable }) => isReadable) ? live.filter(lacksPods) : [];
  const uids = new Map(waiting.map(({ uid }) => [uid, randomUUID()]));
  const others = live.filter(
    ({ path, owners }) => IDLE.includes(path!.resource) || owners.some(({ uid }) => uids.has(uid)),
  );
  const items = Array.from(
    new Set([...waiting, ...others]),
    (object): PlanItem => ({ action: "restore", object, hasTakenAllocation: false, exists: true }),
  );
  return { items, uids };
}

/** Names what `wakeUpsOf()` cannot help. Nothing but its deletion ends the wait of a Job's controller. */
export function stallWarnings(contents: readonly StoredObject[]): string[] {
  const job = contents.find(({ path, entry }) => path!.resource === "jobs" && !hasFinished(decodeStored(entry).object));
  const hidden = contents.find(({ isReadable }) => !isReadable);
  const warnings: string[] = [];
  if (job) warnings.push(`unfinished Jobs may get no new Pods, such as ${job.key}; if so, delete and undelete them`);
  if (hidden && contents.some(({ path }) => WAITING.includes(path!.resource)))
    warnings.push(
      `workloads may get no new Pods, as ${hidden.key} is ${hidden.unreadable} and could not follow their new UIDs; ` +
        "give --encryption-provider-config, or restart kube-controller-manager afterwards",
    );
  return warnings;
}

function replicasOf({ entry }: StoredObject): number {
  const { object } = decodeStored(entry);
  return Number(valueAt(object, "spec", "replicas") ?? valueAt(object, "status", "desiredNumberScheduled") ?? 0);
}
