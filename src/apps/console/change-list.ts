/** Filters and bounds lists of live changes. Shared by the console's page and its server. */
import { keyMatcher } from "./key-names.ts";
import { CHANGES_MAX, type Change, type ChangeGap } from "./protocol.ts";

/**
 * Returns the newest changes whose key matches the query, oldest first. It keeps the gaps between them, and adds one if
 * it leaves out older changes.
 */
export function listedChanges(entries: readonly (Change | ChangeGap)[], query: string): (Change | ChangeGap)[] {
  const matches = keyMatcher(query);
  const listed = entries
    .filter((entry) => "gap" in entry || matches(entry.key))
    .filter((entry, i, all) => i === 0 || "key" in entry || "key" in all[i - 1]!);
  return listed.length > CHANGES_MAX + 1 ? [{ gap: "limit" }, ...listed.slice(-CHANGES_MAX)] : listed;
}
