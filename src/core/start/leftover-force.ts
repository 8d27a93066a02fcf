/**
 * Whether --force-new-cluster was only left in a member's unit. DIVERGES: etcd forces at every start that has the flag,
 * which ejects all members that have joined since, and loses the writes that only they have.
 */
import { hasDerivedId } from "../membership/restored-step.ts";
import { type Facts, isFaulty } from "./facts.ts";

/**
 * - `empty`: there is no data to force.
 * - `restored`: a restore with --member has just made it one of several, and the others would go on without it.
 * - `spent`: the last start had the flag too, and other members have run since. The flag is new to a copy.
 */
export type Leftover = "empty" | "restored" | "spent";

export function leftoverForce({ markers: { forced }, log, database, isCopy }: Facts): Leftover | undefined {
  if (log.state === "absent" && database.index === 0) return "empty";
  const { members } = database;
  if (log.isRestored && members.length > 1 && !hasDerivedId({ ...log.owner!, members })) return "restored";
  const memberId = log.owner?.memberId ?? forced.value;
  if (isCopy || forced.state === "absent" || (forced.value !== memberId && !isFaulty(forced))) return undefined;
  const isCurrent = database.state === "intact" && database.index >= log.commit;
  // A member has client URLs once it has run. One that was only added has nothing to lose.
  const hasOther = members.some(({ id, clientURLs }) => id !== memberId && clientURLs.length > 0);
  return hasOther || (!isCurrent && log.roles.size > 1) ? "spent" : undefined;
}
