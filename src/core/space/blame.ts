/**
 * Whom a restriction blames, and when that blame is lifted. A blame is immutable plain data, so that a member can keep
 * it across restarts and snapshots. Resources are named by prefix, since a resource is forgotten with its last entry.
 */
import { culpritsAtQuota, drainsReserve, type Growth, outweighsSize } from "./culprits.ts";
import { overlaps } from "./key-layout.ts";
import { isEvents, isHeartbeats } from "./resource-prefix.ts";
import type { Resource } from "./resource-usage.ts";

/** Keeps the encoded blame small. */
const LISTED_MAX = 100;
/** Below this share of the quota, a resource that shrinks is no sign of a cure. */
const CURE_QUOTA_SHARE_MIN = 0.01;

/** Without a prefix it stands for `(other)`. */
interface Amount {
  readonly prefix?: string | undefined;
  readonly bytes: number;
  /** Events or leases. Older files leave it out. */
  readonly isTransient?: boolean;
}

export interface Blame {
  readonly quotaBytes: number;
  /** Culprits, with the size at which half of the blamed growth is gone. */
  readonly grown: readonly Amount[];
  /** Culprits by size alone, with that size. */
  readonly large: readonly Amount[];
  /** The largest resources when the restriction began. */
  readonly start: readonly Amount[];
  /** No other resource held more then. */
  readonly unlistedBytes: number;
  /** Absent in the files of releases that took all keys below a deep root for one resource. */
  readonly knowsDeepRoots?: boolean;
}

const amountOf = ({ prefix, storedBytes, role }: Resource): Amount => ({
  prefix,
  bytes: storedBytes,
  isTransient: role !== undefined,
});
const halfCured = ({ prefix, storedBytes }: Resource, grownBytes: number): Amount => ({
  prefix,
  bytes: storedBytes - grownBytes / 2,
});

export function lists(amounts: readonly Amount[], prefix: string | undefined): boolean {
  return amounts.some((each) => each.prefix === prefix);
}

export function blames({ grown, large }: Blame, prefix: string | undefined): boolean {
  return lists(grown, prefix) || lists(large, prefix);
}

export function blameAtQuota(resources: readonly Resource[], growth: Growth): Blame {
  const { culprits, isRecent } = culpritsAtQuota(resources, growth);
  const bySize = resources.map(amountOf).sort((a, b) => b.bytes - a.bytes);
  return {
    quotaBytes: growth.quotaBytes,
    grown: isRecent ? culprits.map((each) => halfCured(each, growth.recentBytes(each))) : [],
    large: isRecent ? [] : culprits.map(amountOf),
    start: bySize.slice(0, LISTED_MAX),
    unlistedBytes: bySize[LISTED_MAX]?.bytes ?? 0,
    knowsDeepRoots: true,
  };
}

/** Adds the resources that drain the reserve. Returns the same object if there is none. */
export function widenBlame(
  blame: Blame,
  resources: readonly Resource[],
  { quotaBytes, recentBytes, reserveBytes }: Growth & { readonly reserveBytes: number },
): Blame {
  const start = new Map(blame.start.map(({ prefix, bytes }) => [prefix, bytes]));
  let { grown, large } = blame;
  for (const resource of resources) {
    const gainedBytes = resource.storedBytes - (start.get(resource.prefix) ?? blame.unlistedBytes);
    if (!drainsReserve(resource, { gainedBytes, reserveBytes }) || lists(grown, resource.prefix)) continue;
    const grownBytes = Math.max(gainedBytes, recentBytes(resource));
    grown = [...grown, halfCured(resource, grownBytes)];
    const isExplained = outweighsSize(resource, { grownBytes, quotaBytes });
    large = isExplained ? [] : large.filter(({ prefix }) => prefix !== resource.prefix);
  }
  return grown === blame.grown ? blame : { ...blame, grown, large };
}

/**
 * Whether half of a culprit's growth is gone, or half of any sizeable resource, since the blame may have been wrong.
 * Events and leases shrink by themselves, and would make the restriction flap.
 */
export function isCured({ grown, start, quotaBytes }: Blame, resources: readonly Resource[]): boolean {
  const stored = new Map(resources.map(({ prefix, storedBytes }) => [prefix, storedBytes]));
  if (grown.some(({ prefix, bytes }) => (stored.get(prefix) ?? 0) <= bytes)) return true;
  return start
    .filter((amount) => amount.bytes >= CURE_QUOTA_SHARE_MIN * quotaBytes && !shrinksByItself(amount))
    .some(({ prefix, bytes }) => (stored.get(prefix) ?? 0) <= bytes / 2);
}

function shrinksByItself({ prefix = "", isTransient }: Amount): boolean {
  return isTransient ?? (isEvents(prefix) || isHeartbeats(prefix));
}

/** Whether these roots, unknown when the blame was laid, have regrouped a sizeable resource that it lists. */
export function isRegrouped({ start, quotaBytes }: Blame, roots: readonly string[]): boolean {
  return start.some(
    ({ prefix, bytes }) =>
      prefix !== undefined &&
      bytes >= CURE_QUOTA_SHARE_MIN * quotaBytes &&
      roots.some((root) => overlaps(prefix, root)),
  );
}

/** Undefined unless the text is the JSON of a blame. */
export function parseBlame(text: string): Blame | undefined {
  let blame: Blame | null;
  try {
    blame = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (blame === null || !Number.isFinite(blame.quotaBytes) || !Number.isFinite(blame.unlistedBytes)) return undefined;
  const isAmount = (each: Amount | null): boolean =>
    Number.isFinite(each?.bytes) && (each?.prefix === undefined || typeof each.prefix === "string");
  const isValid = [blame.grown, blame.large, blame.start].every((each) => Array.isArray(each) && each.every(isAmount));
  return isValid ? blame : undefined;
}
