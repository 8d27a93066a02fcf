/** Lists the changes since a time for the Activity view, as `etcdctl history --since` does. Values are never sent. */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { addToLegend, managerText, shownTime } from "../../inspect/changes/change-text.ts";
import { listChanges } from "../../inspect/changes/list-changes.ts";
import { type Scope, spanScope } from "../../inspect/selection/scope.ts";
import { ALL_KEYS } from "../../inspect/source/key-span.ts";
import type { ScanOptions } from "../../inspect/source/scan.ts";
import type { Source } from "../../inspect/source/source.ts";
import { keyMatcher } from "../key-names.ts";
import { CHANGES_MAX, type PastChange, type PastChanges } from "../protocol.ts";

export async function listPastChanges(
  source: Source,
  { query, sinceMs }: { readonly query: string; readonly sinceMs: number },
  options: ScanOptions,
): Promise<PastChanges> {
  const matches = keyMatcher(query);
  const includes: Scope["includes"] = (key) => matches(typeof key === "string" ? key : rawText(key));
  const changes: PastChange[] = [];
  const legend = new Set<string>();
  const { events, renewals, isPartial, warnings } = await listChanges(source, {
    ...options,
    sinceMs,
    selection: { prefix: EMPTY_BYTES },
    scope: { ...spanScope(ALL_KEYS), includes },
    limit: CHANGES_MAX,
    onChange(change) {
      const { key, type, revision } = change;
      changes.push({ key, type, revision, time: shownTime(change), manager: managerText(change) });
      addToLegend(legend, change);
    },
  });
  return { changes, events, renewals, isPartial, warnings, legend: [...legend] };
}
