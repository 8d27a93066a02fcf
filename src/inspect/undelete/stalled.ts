/**
 * Gets workloads going again after their Namespace's deletion was cancelled. A terminating namespace rejects new
 * objects, and Kubernetes' controllers do not try those again by themselves.
 */
import { randomUUID } from "node:crypto";
import { valueAt } from "../../kubernetes/document.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { hasFinished } from "./manifest.ts";
import { merged } from "./revival.ts";
import type { PlanItem } from "./rules.ts";
import type { StoredObject } from "./stored-object.ts";

/** Their controllers wait five minutes for the Pods that were rejected, unless the object's UID changes. */
const WAITING: readonly string[] = ["replicasets", "replicationcontrollers", "daemonsets"];
/** Their controllers try again when the object is written. */
const IDLE: readonly string[] = ["deployments", "statefulsets", "cronjobs", "jobs", "services"];

/**
 * Returns two rounds of writes for the contents of a namespace. The first gives another UID to what lacks Pods, and the
 * second gives the old one back, so that no reference has to follow.
 */
export function wakeUpsOf(contents: readonly StoredObject[]): PlanItem[][] {
  const live = contents.filter(({ isReadable, isTerminating }) => isReadable && !isTerminating);
  const pods = Map.groupBy(
    live.flatMap(({ path, owners }) => (path!.resource === "pods" ? owners : [])),
    ({ uid }) => uid,
  );
  const waiting = live
    .filter((each) => WAITING.includes(each.path!.resource) && (pods.get(each.uid)?.length ?? 0) < replicasOf(each))
    .map((object) => ({ object, passing: randomUUID() }));
  const itemOf = (object: StoredObject, uid: string): PlanItem => ({
    action: "restore",
    object,
    hasTakenAllocation: false,
    exists: true,
    edits: [(old) => merged(old, { metadata: { uid } })],
  });
  return [
    waiting.map(({ object, passing }) => itemOf(object, passing)),
    [
      ...waiting.map(({ object, passing }) => itemOf({ ...object, uid: passing }, object.uid)),
      ...live.filter(({ path }) => IDLE.includes(path!.resource)).map((each) => itemOf(each, each.uid)),
    ],
  ];
}

/** Nothing but its deletion ends the wait of a Job's controller. */
export function stalledJobWarnings(contents: readonly StoredObject[]): string[] {
  const jobs = contents.filter(
    ({ path, entry }) => path!.resource === "jobs" && !hasFinished(decodeStored(entry).object),
  );
  if (jobs.length === 0) return [];
  return [
    `${jobs.length} unfinished Job(s) may get no new Pods, such as ${jobs[0]!.key}; if so, delete and undelete them`,
  ];
}

function replicasOf({ entry }: StoredObject): number {
  const { object } = decodeStored(entry);
  return Number(valueAt(object, "spec", "replicas") ?? valueAt(object, "status", "desiredNumberScheduled") ?? 0);
}
