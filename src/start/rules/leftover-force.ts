/**
 * Detects that --force-new-cluster was left in a member's service configuration by mistake, and should be ignored.
 *
 * DIVERGES: etcd forces a new cluster at every start with the flag. That removes all members that have joined since,
 * and loses the writes that only those members have.
 */

import { type Facts, isFaulty } from "../../recovery/rules/facts.ts";
import { hasDerivedId } from "../join/rules/restored-step.ts";

/**
 * The reason to ignore --force-new-cluster.
 * - `empty`: there is no data to build a cluster from.
 * - `restored`: a restore with --member has just made this member one of several, and the others would continue without
 *   it.
 * - `spent`: the last start had the flag too, and other members have run since.
 */
export type Leftover = "empty" | "restored" | "spent";

export function leftoverForce({ markers: { forced }, log, database }: Facts): Leftover | undefined {
  if (log.state === "absent" && database.index === 0) return "empty";
  const { members } = database;
  if (log.isRestored && members.length > 1 && !hasDerivedId({ ...log.owner!, members })) return "restored";
  const memberId = log.owner?.memberId ?? forced.value;
  if (forced.state === "absent" || (forced.value !== memberId && !isFaulty(forced))) return undefined;
  const isCurrent = database.state === "intact" && database.index >= log.commit;
  // A member has client URLs once it has run. A member that was added but never ran has no data to lose.
  const hasOther = members.some(({ id, clientURLs }) => id !== memberId && clientURLs.length > 0);
  return hasOther || (!isCurrent && log.roles.size > 1) ? "spent" : undefined;
}
