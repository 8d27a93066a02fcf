/** Decides which calls a member with a damaged disk rejects, so that its clients switch to other members. */

import { damageRefusal, RETRY_WRITE_MESSAGE } from "../../base/errors/damage-refusal.ts";
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { VoterDisks } from "./voter-disks.ts";

/**
 * The methods that an operator needs to diagnose and fix the damage. Everything that they read from the disk is
 * verified.
 */
const STILL_SERVED = /^\/etcdserverpb\.(Maintenance\/|Cluster\/|Auth\/Authenticate$)/;
/**
 * Clients retry these methods after any Unavailable error, so the error message is free to describe the damage. Other
 * methods get the fixed message after which clients retry a write.
 */
const RETRIED = /^\/(etcdserverpb\.(KV\/Range|Watch\/|Lease\/Lease(KeepAlive|TimeToLive|Leases))|grpc\.health\.)/;

const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";

/**
 * Returns the error for a call, or undefined if the call may proceed. If no intact voter is available, the member keeps
 * serving its intact data, unless it is outvoted (its hash differs from the majority's).
 */
export function refuseOnDamage(
  member: Pick<MemberHost, "damage">,
  voterDisks: Pick<VoterDisks, "hasAlternative">,
  method: string,
): EtcdError | undefined {
  const damage = member.damage.current;
  if (damage === undefined) return undefined;
  const { isOutvoted } = member.damage;
  // Avoid Unavailable, which would make the client retry the snapshot on this member.
  if (isOutvoted && method === SNAPSHOT) return textError(GrpcCode.FailedPrecondition, damageRefusal(damage).message);
  if (STILL_SERVED.test(method) || !(isOutvoted || voterDisks.hasAlternative)) return undefined;
  return RETRIED.test(method) ? damageRefusal(damage) : textError(GrpcCode.Unavailable, RETRY_WRITE_MESSAGE);
}
