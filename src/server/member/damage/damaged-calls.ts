/** Which calls a member with a damaged disk refuses, so that its clients go to the others. */
import { damageRefusal, WRITE_ELSEWHERE } from "../../../base/errors/damage-refusal.ts";
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { MemberHost } from "../member-host.ts";

/** What an operator needs in order to see and end the damage. Whatever these read from the disk is verified. */
const STILL_SERVED = /^\/etcdserverpb\.(Maintenance\/|Cluster\/|Auth\/Authenticate$)/;
/** Clients repeat these after any Unavailable, so the error can name the damage. */
const REPEATED = /^\/(etcdserverpb\.(KV\/Range|Watch\/|Lease\/Lease(KeepAlive|TimeToLive|Leases))|grpc\.health\.)/;

const SNAPSHOT = "/etcdserverpb.Maintenance/Snapshot";

/**
 * Undefined if the call may go on. A member that has no intact voter to send clients to serves what is intact, unless
 * it is outvoted.
 */
export function refuseOnDamage(
  member: Pick<MemberHost, "damage" | "voterDisks">,
  method: string,
): EtcdError | undefined {
  const damage = member.damage.current;
  if (damage === undefined) return undefined;
  const { isOutvoted } = member.damage;
  // Not Unavailable, after which the client would repeat it here.
  if (isOutvoted && method === SNAPSHOT) return textError(GrpcCode.FailedPrecondition, damageRefusal(damage).message);
  if (STILL_SERVED.test(method) || !(isOutvoted || member.voterDisks.hasAlternative)) return undefined;
  return REPEATED.test(method) ? damageRefusal(damage) : textError(GrpcCode.Unavailable, WRITE_ELSEWHERE);
}
