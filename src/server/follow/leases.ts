/** A watch carries no leases. A follower grants those that the source has, and drops those that it has dropped. */
import { RequestField } from "../../core/apply/raft-request.ts";
import type { LogRequest } from "../../core/follow/revision-request.ts";
import { inTurns } from "../../io/clock.ts";
import { LeaseGrantRequest, LeaseRevokeRequest } from "../../proto/generated/rpc.ts";
import type { Member } from "../member.ts";
import type { CopyLog } from "./copy-log.ts";
import type { Source } from "./source.ts";

const CALLS_AT_ONCE = 64;
const LEASES_PER_BATCH = 1000;

/** For those that the copy lacks. One that has ended already gets the shortest TTL: the deletion of its keys will follow. */
export async function leaseGrants(member: Member, source: Source, ids: Iterable<bigint>): Promise<LogRequest[]> {
  const missing = [...ids].filter((id) => !member.state.lessor.has(id));
  const grants: LogRequest[] = [];
  const grant = async (id: bigint): Promise<LogRequest> => ({
    field: RequestField.LeaseGrant,
    bytes: LeaseGrantRequest.encode({ id, ttl: await source.leaseTtl(id) }),
  });
  while (missing.length > 0) grants.push(...(await Promise.all(missing.splice(0, CALLS_AT_ONCE).map(grant))));
  return grants;
}

/** A lease that still has keys here stays: their deletion is a revision, which the watch will bring. */
export async function copyLeases(member: Member, source: Source, log: CopyLog): Promise<void> {
  const { lessor } = member.state;
  const own = await inTurns(member.clock, lessor.list(LEASES_PER_BATCH));
  const wanted = new Set(await source.leases());
  const missing = [...wanted].filter((id) => !lessor.has(id));
  const ended = own.flatMap(({ id }) => (wanted.has(id) ? [] : id));
  const revocation = (id: bigint): LogRequest[] =>
    lessor.has(id) && (lessor.lookup(id)!.keys?.size ?? 0) === 0
      ? [{ field: RequestField.LeaseRevoke, bytes: LeaseRevokeRequest.encode({ id }) }]
      : [];
  while (missing.length > 0) await log.write(() => leaseGrants(member, source, missing.splice(0, LEASES_PER_BATCH)));
  while (ended.length > 0) await log.write(() => ended.splice(0, LEASES_PER_BATCH).flatMap(revocation));
}
