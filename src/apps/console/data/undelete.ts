/** Translates between the page and the undelete planner, which `etcdctl undelete` uses too. */
import { createHash } from "node:crypto";
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import type { Selection as PlannerSelection } from "../../inspect/selection/selection.ts";
import type { UndeletePlan } from "../../inspect/undelete/plan.ts";
import { listedItems } from "../../inspect/undelete/skipped.ts";
import type { Selection, UndeletePreview } from "../protocol.ts";
import { capped } from "./listings.ts";

const ITEMS_MAX = 500;

export function plannerSelection({ key, prefix = "", namespace }: Selection): PlannerSelection {
  if (namespace !== undefined) return { objects: { namespaces: [namespace] } };
  return key === undefined ? { prefix: rawBytes(prefix) } : { key: rawBytes(key) };
}

/** The planner widens a key or a prefix only to a prefix or a namespace. */
function pageSelection(selection: PlannerSelection): Selection {
  if ("objects" in selection) return { namespace: selection.objects.namespaces![0] };
  return "key" in selection ? { key: rawText(selection.key) } : { prefix: rawText(selection.prefix) };
}

/** Summarizes a plan. Keys that cannot be restored come first, so that the item limit never hides them. */
export function previewOf(plan: UndeletePlan): Omit<UndeletePreview, "id" | "limit"> {
  const { outcome, revision, timeMs, existing, warnings } = plan;
  const { listed, counted } = listedItems(plan.items);
  const rows = listed.map(({ object, action, note, reason = note }) => ({ key: object.key, action, reason }));
  const only = (wanted: (typeof rows)[number]["action"]): typeof rows => rows.filter(({ action }) => action === wanted);
  const [refused, restorable] = [only("refuse"), only("restore")];
  const rebound = plan.volumes
    .filter(({ value }) => value !== undefined)
    .map(({ volume, claimKey }) => ({ key: volume.key, action: "rebind", reason: `to ${claimKey}` }));
  return {
    ...capped([...refused, ...rebound, ...restorable, ...only("skip")], ITEMS_MAX),
    outcome,
    selection: pageSelection(plan.selection),
    revision,
    timeMs,
    readings: plan.readings.map((reading) => ({ ...reading, selection: pageSelection(reading.selection) })),
    leftOut: plan.leftOut.map((each) => ({ ...each, selection: pageSelection(each.selection) })),
    skipped: counted,
    restorable: restorable.length + rebound.length,
    refused: refused.length,
    mayNeedRestart: listed.some(({ action, object }) => action === "refuse" && object.unreadable !== undefined),
    existing,
    warnings,
  };
}

/** Returns a text that is equal for two plans only if they restore the same versions of the same keys. */
export function digestOf({ items, volumes }: UndeletePlan): string {
  const hash = createHash("sha256");
  // Controllers keep writing a live object, and the undelete edits its newest version.
  for (const { action, object, exists } of items)
    if (action !== "skip")
      hash.update(JSON.stringify([action, object.key, exists ? object.uid : object.entry.modRevision]));
  for (const { volume, value } of volumes) if (value !== undefined) hash.update(volume.key);
  return hash.digest("hex");
}
