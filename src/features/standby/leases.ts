/**
 * Copies the source's leases to a standby. A watch does not report leases, so the standby queries them. The source may
 * grant a lease ID again with another TTL, but only after the old lease has lost its keys. So the standby reads a
 * lease's TTL whenever the lease gets its first key, and replaces an outdated lease while it has no keys.
 */

import { inTurns } from "../../base/io/clock.ts";
import { LeaseGrantRequest, LeaseRevokeRequest } from "../../base/proto/generated/rpc.ts";
import { minLeaseTtlSeconds } from "../../etcd/member/config/member-config.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { LogRequest } from "../../etcd/state/apply/raft-request.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import type { CopyLog } from "./copy-log.ts";
import type { Source } from "./source.ts";

/** The parts of the standby that are needed to compare its leases with those of the source. */
type LeaseHolder = Pick<Member, "config" | "clock" | "state">;

const CALLS_AT_ONCE = 64;
const LEASES_PER_BATCH = 1000;

/** The granted TTL of each lease at the source, in seconds. 0 if the lease no longer exists there. */
export type LeaseTtls = ReadonlyMap<bigint, number>;

export async function leaseTtls(source: Source, ids: readonly bigint[]): Promise<LeaseTtls> {
  const ttls = new Map<bigint, number>();
  for (let at = 0; at < ids.length; at += CALLS_AT_ONCE)
    await Promise.all(ids.slice(at, at + CALLS_AT_ONCE).map(async (id) => ttls.set(id, await source.leaseTtl(id))));
  return ttls;
}

export function keyCount({ state }: LeaseHolder, id: bigint): number {
  return state.lessor.lookup(id)?.keys?.size ?? 0;
}

/** True if the copy has this lease with a different TTL than the source. */
export function isOutdated({ state, config }: LeaseHolder, [id, ttl]: readonly [bigint, number]): boolean {
  const own = state.lessor.lookup(id)?.ttlSeconds;
  return own !== undefined && ttl > 0 && own !== ttl && own !== Math.max(ttl, minLeaseTtlSeconds(config));
}

/**
 * Returns the requests that grant the missing leases, and that replace outdated leases without keys. A lease that no
 * longer exists at the source gets the minimum TTL.
 */
export function leaseGrants(member: LeaseHolder, ttls: Iterable<readonly [bigint, number]>): LogRequest[] {
  return [...ttls].flatMap(([id, ttl]) => {
    const grant = { field: RequestField.LeaseGrant, bytes: LeaseGrantRequest.encode({ id, ttl }) };
    if (!member.state.lessor.has(id)) return [grant];
    return isOutdated(member, [id, ttl]) && keyCount(member, id) === 0 ? [revocation(id), grant] : [];
  });
}

function revocation(id: bigint): LogRequest {
  return { field: RequestField.LeaseRevoke, bytes: LeaseRevokeRequest.encode({ id }) };
}

/**
 * Makes the copy's leases match the source's. `checks` selects the leases whose TTL is read. Resolves to true if none
 * of those remains outdated. A lease that has keys in the copy is never revoked here: deleting its keys is a revision,
 * which the watch will deliver.
 */
export async function copyLeases(
  { member, log }: { readonly member: LeaseHolder; readonly log: CopyLog },
  source: Source,
  checks: "missing" | "all",
): Promise<boolean> {
  const { lessor } = member.state;
  const own = await inTurns(member.clock, lessor.list(LEASES_PER_BATCH));
  const wanted = new Set(await source.leases());
  const toQuery = [...wanted].filter((id) => checks === "all" || !lessor.has(id));
  const ended = own.flatMap(({ id }) => (wanted.has(id) ? [] : id));
  let isEqual = true;
  while (toQuery.length > 0) {
    const ttls = [...(await leaseTtls(source, toQuery.splice(0, LEASES_PER_BATCH)))].filter(([, ttl]) => ttl > 0);
    await source.confirm();
    await log.write(() => leaseGrants(member, ttls));
    isEqual &&= !ttls.some((lease) => isOutdated(member, lease));
  }
  const isUnused = (id: bigint): boolean => lessor.has(id) && keyCount(member, id) === 0;
  if (ended.length > 0) await source.confirm();
  while (ended.length > 0) await log.write(() => ended.splice(0, LEASES_PER_BATCH).filter(isUnused).map(revocation));
  return isEqual;
}
