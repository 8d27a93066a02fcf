/**
 * Whom a restriction blames. A blame is immutable plain data, so that a member can keep
 * it across restarts and snapshots. Resources are named by prefix, since a resource is forgotten with its last entry.
 */
import { culpritsAtQuota, drainsReserve, type Growth, outweighsSize } from "./culprits.ts";
import { overlaps } from "./key-layout.ts";
import type { Resource } from "./resource-usage.ts";

/** Keeps the encoded blame small. */
const LISTED_MAX = 100;
/** Below this share of the quota, a resource that is regrouped does not change the blame. */
const REGROUPED_QUOTA_SHARE_MIN = 0.01;

/** Without a prefix it stands for `(other)`. */
interface Amount {
  readonly prefix?: string | undefined;
  readonly bytes: number;
}

export interface Blame {
  readonly quotaBytes: number;
  /** Culprits by their growth. */
  readonly grown: readonly Amount[];
  /** Culprits by size alone. */
  readonly large: readonly Amount[];
  /** The largest resources when the restriction began. */
  readonly start: readonly Amount[];
  /** No other resource held more then. */
  readonly unlistedBytes: number;
  /** Absent in the files of releases that took all keys below a deep root for one resource. */
  readonly knowsDeepRoots?: boolean;
}

const amountOf = ({ prefix, storedBytes }: Resource): Amount => ({ prefix, bytes: storedBytes });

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
    grown: isRecent ? culprits.map(amountOf) : [],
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
    grown = [...grown, amountOf(resource)];
    const isExplained = outweighsSize(resource, { grownBytes, quotaBytes });
    large = isExplained ? [] : large.filter(({ prefix }) => prefix !== resource.prefix);
  }
  return grown === blame.grown ? blame : { ...blame, grown, large };
}

/** Whether these roots, unknown when the blame was laid, have regrouped a sizeable resource that it lists. */
export function isRegrouped({ start, quotaBytes }: Blame, roots: readonly string[]): boolean {
  return start.some(
    ({ prefix, bytes }) =>
      prefix !== undefined &&
      bytes >= REGROUPED_QUOTA_SHARE_MIN * quotaBytes &&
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
