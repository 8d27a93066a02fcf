/**
 * A watch carries no leases, so a standby asks for them. An ID may be granted again with another TTL, but only after
 * the lease has lost its keys. So its TTL is asked for whenever it gets a first key, and replaced while it has none.
 */
import { RequestField } from "../../../core/apply/raft-request.ts";
import type { LogRequest } from "../../../core/follow/revision-request.ts";
import { inTurns } from "../../../io/clock.ts";
import { LeaseGrantRequest, LeaseRevokeRequest } from "../../../proto/generated/rpc.ts";
import { minLeaseTtlSeconds } from "../../config/member-config.ts";
import type { Member } from "../../member/member.ts";
import type { CopyLog } from "./copy-log.ts";
import type { Source } from "./source.ts";

/** The parts of the standby that are needed to compare its leases with those of the source. */
type LeaseHolder = Pick<Member, "config" | "clock" | "state">;

const CALLS_AT_ONCE = 64;
const LEASES_PER_BATCH = 1000;

/** As the source has granted them; 0 for a lease that has ended there. */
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

/** Whether the copy has this lease with another TTL. */
export function isOutdated({ state, config }: LeaseHolder, [id, ttl]: readonly [bigint, number]): boolean {
  const own = state.lessor.lookup(id)?.ttlSeconds;
  return own !== undefined && ttl > 0 && own !== ttl && own !== Math.max(ttl, minLeaseTtlSeconds(config));
}

/** Grants those that are missing, or outdated and without keys. One that has ended gets the shortest TTL. */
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
 * `checks`: whose TTL is asked for. Resolves to whether none of them stays outdated. A lease that has keys here is not
 * touched: their deletion is a revision, which the watch will bring.
 */
export async function copyLeases(
  { member, log }: { readonly member: LeaseHolder; readonly log: CopyLog },
  source: Source,
  checks: "missing" | "all",
): Promise<boolean> {
  const { lessor } = member.state;
  const own = await inTurns(member.clock, lessor.list(LEASES_PER_BATCH));
  const wanted = new Set(await source.leases());
  const asked = [...wanted].filter((id) => checks === "all" || !lessor.has(id));
  const ended = own.flatMap(({ id }) => (wanted.has(id) ? [] : id));
  let isEqual = true;
  while (asked.length > 0) {
    const ttls = [...(await leaseTtls(source, asked.splice(0, LEASES_PER_BATCH)))].filter(([, ttl]) => ttl > 0);
    await source.confirm();
    await log.write(() => leaseGrants(member, ttls));
    isEqual &&= !ttls.some((lease) => isOutdated(member, lease));
  }
  const isUnused = (id: bigint): boolean => lessor.has(id) && keyCount(member, id) === 0;
  if (ended.length > 0) await source.confirm();
  while (ended.length > 0) await log.write(() => ended.splice(0, LEASES_PER_BATCH).filter(isUnused).map(revocation));
  return isEqual;
}
