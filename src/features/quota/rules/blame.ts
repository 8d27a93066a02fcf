/**
 * A `Blame` lists the culprits: the resources whose writes the quota guard rejects while the database is at its quota
 * (`quota-guard.ts`). It is immutable plain data, so that a member can keep it across restarts and snapshots. Resources
 * are identified by prefix, because a Resource object is discarded when its last stored revision is compacted.
 *
 * A "root" is a Kubernetes API server's `--etcd-prefix`. Finding a new one can split a resource into several
 * (`key-layout.ts`).
 */

import { overlaps } from "../../../etcd/state/usage/key-layout.ts";
import type { Resource } from "../../../etcd/state/usage/resource-usage.ts";
import { culpritsAtQuota, drainsReserve, type Growth, outweighsSize } from "./culprits.ts";

/** The maximum number of resources in `Blame.start`, which keeps the encoded blame small. */
const LISTED_MAX = 100;
/**
 * When a new API server root splits a resource, the culprits are recomputed only if that resource had at least this
 * share of the quota.
 */
const REGROUPED_QUOTA_SHARE_MIN = 0.01;

/** The stored bytes of one resource. Without a prefix it stands for `(other)`, the sum of the untracked resources. */
interface Amount {
  readonly prefix?: string | undefined;
  readonly bytes: number;
}

export interface Blame {
  readonly quotaBytes: number;
  /** The resources that are culprits because they grew recently. */
  readonly grown: readonly Amount[];
  /** The resources that are culprits only because of their size. */
  readonly large: readonly Amount[];
  /** The largest resources, with their sizes, at the time when the quota was reached. */
  readonly start: readonly Amount[];
  /** An upper bound on the size, when the quota was reached, of every resource that `start` does not list. */
  readonly unlistedBytes: number;
  /**
   * Absent if the blame was saved by a release that counted all keys below a root with extra segments, such as
   * `/registry/prod/`, as one resource.
   */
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

/**
 * Adds to the culprits the resources that are using up the reserve, the extra space above the quota. Returns the same
 * object if there are none.
 */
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

/**
 * Whether any of these API server roots, found after the blame was computed, overlaps a large resource in
 * `Blame.start`. That resource's keys then belong to other resources.
 */
export function isRegrouped({ start, quotaBytes }: Blame, roots: readonly string[]): boolean {
  return start.some(
    ({ prefix, bytes }) =>
      prefix !== undefined &&
      bytes >= REGROUPED_QUOTA_SHARE_MIN * quotaBytes &&
      roots.some((root) => overlaps(prefix, root)),
  );
}

/** Parses the JSON form of a blame. Returns undefined if the text is malformed. */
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
