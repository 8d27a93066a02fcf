/** Which resources have filled the quota, by live data or by churn. */
import type { Resource } from "./resource-usage.ts";

/** If the store has lately gained this share of the quota, that gain is to blame. Otherwise size is. */
const RECENT_QUOTA_SHARE_MIN = 0.1;
/** Below this share of the quota a resource is never a culprit: free pages or many others have filled the file. */
const CULPRIT_QUOTA_SHARE_MIN = 0.05;
/** The first in rank is a culprit, and so is each with this share of the blame. */
const BLAME_SHARE_MIN = 0.25;
/** A resource that gains this share of the reserve becomes a culprit too. */
const RESERVE_SHARE_MAX = 1 / 3;

export interface Growth {
  readonly quotaBytes: number;
  readonly recentBytes: (resource: Resource) => number;
}

/** Unless `isRecent`, size alone has decided. */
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

/** Whether this growth explains the full quota, so that no resource is blamed for its size. */
export function outweighsSize(resource: Resource, growth: { grownBytes: number; quotaBytes: number }): boolean {
  return weight(resource) * growth.grownBytes >= RECENT_QUOTA_SHARE_MIN * growth.quotaBytes;
}

export function drainsReserve(resource: Resource, gain: { gainedBytes: number; reserveBytes: number }): boolean {
  return weight(resource) * gain.gainedBytes >= RESERVE_SHARE_MAX * gain.reserveBytes;
}

/** The cluster stops without its heartbeats, but they can run away too. */
function weight({ role }: Resource): number {
  return role === "heartbeats" ? 0.5 : 1;
}
