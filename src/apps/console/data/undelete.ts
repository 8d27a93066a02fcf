/** Translates between the page and the undelete planner, which `etcdctl undelete` uses too. */
import { rawBytes, rawText } from "../../../base/text/raw-text.ts";
import { SkippedCounts } from "../../inspect/rewind/skipped.ts";
import type { Selection as PlannerSelection } from "../../inspect/selection/selection.ts";
import { rowOf, type UndeletePlan } from "../../inspect/undelete/plan.ts";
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
export function previewOf(plan: UndeletePlan): Omit<UndeletePreview, "id" | "limit" | "pauses"> {
  const { outcome, revision, timeMs, existing, warnings } = plan;
  const skipped = new SkippedCounts();
  const rows = plan.items.filter((item) => !skipped.add(item)).map(rowOf);
  const only = (wanted: (typeof rows)[number]["action"]): typeof rows => rows.filter(({ action }) => action === wanted);
  const [refused, restorable] = [only("refuse"), only("restore")];
  const rebound = only("rebind");
  return {
    ...capped([...refused, ...rebound, ...restorable, ...only("skip")], ITEMS_MAX),
    outcome,
    selection: pageSelection(plan.selection),
    revision,
    timeMs,
    readings: plan.readings.map((reading) => ({ ...reading, selection: pageSelection(reading.selection) })),
    leftOut: plan.leftOut.map((each) => ({ ...each, selection: pageSelection(each.selection) })),
    skipped: skipped.text,
    restorable: restorable.length + rebound.length,
    refused: refused.length,
    existing,
    warnings,
  };
}
