/** Says what a plan does not bring back, and which checks could not run. It does no I/O. */
import { type Document, listAt, textAt } from "../../kubernetes/document.ts";
import type { LiveState } from "./checks.ts";
import { nodePortsOf, portRecordKeyOf } from "./node-ports.ts";
import { CLAIMS, VOLUMES } from "./resources.ts";
import { documentOf, type StoredObject } from "./stored-object.ts";
import { reclaimsStorage, volumeKeyOf } from "./volumes.ts";
import { isWritten, type PlanItem } from "./wanted.ts";

export const ADMISSION_WARNING = "writing to etcd bypasses admission control";
export const ALLOCATION_WARNING: string =
  "the Services' node ports and cluster IPs are not reserved until the API server's next repair, within 3 minutes; " +
  "create no Service until then, or it may get the same ones";

export function warningsFor(items: readonly PlanItem[], live: LiveState | undefined): string[] {
  const written = items.filter(isWritten);
  const objectsOf = (action: PlanItem["action"]): StoredObject[] =>
    written
      .filter((each) => each.action === action && !each.wanted.isCopy)
      .map(({ wanted }) => wanted.object)
      .filter(({ path }) => path);
  const [added, changed, deleted] = [objectsOf("add"), objectsOf("change"), objectsOf("delete")];
  const has = (resource: string): boolean => added.some(({ path }) => path!.resource === resource);
  const isUnreserved = (each: StoredObject): boolean =>
    each.path!.resource === "services" &&
    each.allocations.length > 0 &&
    !(
      live?.reservesAddresses &&
      (nodePortsOf(each).length === 0 || live.objects.get(portRecordKeyOf(each))?.isReadable)
    );
  const reclaimedOf = (claims: readonly StoredObject[]): StoredObject[] =>
    claims.flatMap((each) => live?.objects.get(volumeKeyOf(each) ?? "") ?? []).filter(reclaimsStorage);
  const doomed = reclaimedOf(deleted.filter(({ path }) => path!.resource === CLAIMS));
  const leased = written.filter(({ action, before }) => action === "change" && before!.lease !== 0n).length;
  const unchecked = written.filter(({ reason }) => reason !== undefined);
  const warnings: [boolean, string][] = [
    [added.length + changed.length + deleted.length > 0, ADMISSION_WARNING],
    [added.some(isUnreserved), ALLOCATION_WARNING],
    [
      written.some(({ isUnbound }) => isUnbound) || has(VOLUMES),
      "the data of a deleted volume returns only if its storage was retained",
    ],
    [
      has("ingresses") || added.some((each) => each.isLoadBalancer),
      "load balancers do not return; new ones may get other addresses",
    ],
    [added.some(mayRun), "Jobs may run again"],
    [
      doomed.length > 0,
      `the storage of ${doomed.length} volume(s) is deleted for good with their claims, such as ${doomed[0]?.key}`,
    ],
    [leased > 0, `${leased} changed key(s) keep their current lease, and expire with it`],
    [
      unchecked.length > 0,
      `some checks could not run for ${unchecked.length} key(s), such as ${unchecked[0]?.wanted.object.key}: ${unchecked[0]?.reason}`,
    ],
  ];
  return [
    // Nothing in etcd tells whether a provisioner is at work. Refusing the claim would only make the loss certain.
    ...reclaimedOf(added).map(
      ({ key }) =>
        `${key} has the reclaim policy Delete and has lost its claim, so its storage may be deleted already; check its data afterwards`,
    ),
    ...warnings.filter(([applies]) => applies).map(([, text]) => text),
  ];
}

export function hasFinished(job: Document | undefined): boolean {
  return listAt(job, "status", "conditions").some(
    (condition) => /^(Complete|Failed)$/.test(textAt(condition, "type")) && textAt(condition, "status") === "True",
  );
}

/** A restored Job keeps its status, so one that had finished does not start again. */
function mayRun(object: StoredObject): boolean {
  const { resource } = object.path!;
  return resource === "cronjobs" || (resource === "jobs" && !hasFinished(documentOf(object)));
}
