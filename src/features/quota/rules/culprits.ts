/**
 * Finds the culprits: the resources that have filled the quota, with live data or with the history of frequent updates.
 */
import type { Resource } from "../../../etcd/state/usage/resource-usage.ts";

/**
 * If the store has recently grown by this share of the quota, resources are ranked by their growth. Otherwise they are
 * ranked by size.
 */
const RECENT_QUOTA_SHARE_MIN = 0.1;
/**
 * A resource below this share of the quota is never a culprit: free pages or many other resources have filled the file.
 */
const CULPRIT_QUOTA_SHARE_MIN = 0.05;
/**
 * The top-ranked resource is a culprit, and so is each resource with at least this share of the total growth or size.
 */
const BLAME_SHARE_MIN = 0.25;
/**
 * A resource also becomes a culprit if it grows by this share of the reserve, the extra space above the quota
 * (`quota-guard.ts`).
 */
const RESERVE_SHARE_MAX = 1 / 3;

export interface Growth {
  readonly quotaBytes: number;
  readonly recentBytes: (resource: Resource) => number;
}

/**
 * Picks the culprits when the quota is reached. `isRecent` is true if they were picked by recent growth, and false if
 * by size.
 */
export function culpritsAtQuota(
  resources: readonly Resource[],
  { quotaBytes, recentBytes }: Growth,
): { culprits: Resource[]; isRecent: boolean } {
  const sum = (of: (resource: Resource) => number): number => resources.reduce((all, each) => all + of(each), 0);
  const isRecent = sum(recentBytes) >= RECENT_QUOTA_SHARE_MIN * quotaBytes;
  const blame = (resource: Resource): number =>
    weight(resource) * (isRecent ? recentBytes(resource) : resource.storedBytes);
  const total = sum(blame);
  const culprits = resources
    .toSorted((a, b) => blame(b) - blame(a))
    .filter((resource, rank) => rank === 0 || blame(resource) >= BLAME_SHARE_MIN * total)
    .filter((resource) => weight(resource) * resource.storedBytes >= CULPRIT_QUOTA_SHARE_MIN * quotaBytes);
  return { culprits, isRecent };
}

/**
 * Whether a resource's growth is large enough to explain the full quota. If so, no resource is a culprit merely for its
 * size.
 */
export function outweighsSize(resource: Resource, growth: { grownBytes: number; quotaBytes: number }): boolean {
  return weight(resource) * growth.grownBytes >= RECENT_QUOTA_SHARE_MIN * growth.quotaBytes;
}

export function drainsReserve(resource: Resource, gain: { gainedBytes: number; reserveBytes: number }): boolean {
  return weight(resource) * gain.gainedBytes >= RESERVE_SHARE_MAX * gain.reserveBytes;
}

/**
 * Kubernetes leases (heartbeats) count half in the ranking. The cluster stops if their writes are rejected, but they
 * are not exempt, because they too can fill the database.
 */
function weight({ role }: Resource): number {
  return role === "heartbeats" ? 0.5 : 1;
}
