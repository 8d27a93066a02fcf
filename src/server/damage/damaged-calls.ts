/** Which calls a member with a damaged disk refuses, so that its clients go to the others. */
import { damageRefusal, WRITE_ELSEWHERE } from "../../base/errors/damage-refusal.ts";
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { MemberHost } from "../member-host.ts";

/** What an operator needs in order to see and end the damage. Whatever these read from the disk is verified. */
const STILL_SERVED = /^\/etcdserverpb\.(Maintenance\/|Cluster\/|Auth\/Authenticate$)/;
/** Clients repeat these after any Unavailable, so the error can name the damage. */
const REPEATED = /^\/(etcdserverpb\.(KV\/Range|Watch\/|Lease\/Lease(KeepAlive|TimeToLive|Leases))|grpc\.health\.)/;

/** Undefined if the call may go on. The only voter has nobody to send clients to, and serves what is intact. */
export function refuseOnDamage(member: MemberHost, method: string): EtcdError | undefined {
  const damage = member.damage.current;
  if (damage === undefined || STILL_SERVED.test(method)) return undefined;
  if (member.state.cluster.votingMembers().every(({ id }) => id === member.memberId)) return undefined;
  return REPEATED.test(method) ? damageRefusal(damage) : textError(GrpcCode.Unavailable, WRITE_ELSEWHERE);
}
