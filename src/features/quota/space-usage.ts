/** How full a member's database is. */

import type { MemberState } from "../../etcd/member/member-state.ts";
import { countedBytes } from "../../etcd/state/apply/quota-cost.ts";
import { FoundRevision } from "../../etcd/state/mvcc/key-entry.ts";
import { COMPACT_REV_KEY } from "../../etcd/state/usage/resource-prefix.ts";
import type { QuotaGuard } from "./rules/quota-guard.ts";
import type { SpaceUsage } from "./rules/space-policy.ts";

type Database = Pick<MemberState, "backend" | "quota">;

export function spaceUsage({ backend, quota }: Database, guard: QuotaGuard | undefined): SpaceUsage {
  const quotaBytes = quota.bytesMax < 0 ? Number.POSITIVE_INFINITY : quota.bytesMax;
  return {
    sizeBytes: backend.sizeBytes,
    inUseBytes: backend.sizeInUseBytes,
    quotaBytes,
    restriction: guard?.restrictedSpace,
  };
}

/**
 * Returns the usage as the quota counts it: without free pages, and without pages that only pinned readers still need.
 */
export function countedUsage(state: Database, guard?: QuotaGuard): SpaceUsage {
  return { ...spaceUsage(state, guard), sizeBytes: countedBytes(state.backend), inUseBytes: state.backend.dataBytes };
}

export function isCompactedByKubernetes({ store }: Pick<MemberState, "store">): boolean {
  return store.index.get(COMPACT_REV_KEY)?.find(store.revision, new FoundRevision()) === true;
}
