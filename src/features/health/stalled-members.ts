/**
 * A member whose WAL has stalled still serves clients (ADR 0068), but no write can count on it. Operators must not take
 * it for a working voter.
 */

import type { Member } from "../../etcd/member/member.ts";
import { sicknessOf } from "./rules/sickness.ts";

/** True if the member reports that its WAL has stalled: for the request timeout, or while another voter's has not. */
export function isStalled({ health: { cluster } }: Pick<Member, "health">, id: bigint): boolean {
  const member = cluster.members.find((each) => each.id === id);
  return member?.hasReport === true && sicknessOf(member, cluster) === "wal-stalled";
}
