/**
 * Decides when a member defragments a database that another program, such as etcd, wrote last. Such a file lacks this
 * server's page checksums, and the defragmented copy has them (ADR 0057).
 */
import { type DefragmentationNeed, isWellBelowQuota, type SpaceUsage } from "./space-policy.ts";

const FIRST_PAUSE_MS = 20_000;
/** The delay after a failure. It is long, because a disk without space for the copy rarely has it soon afterwards. */
const RETRY_PAUSE_MS = 3_600_000;
const STAGGER_MS = 36_000;

export interface ChecksumContext {
  readonly hasChecksums: boolean;
  /** True if there is a leader and every voter is connected. */
  readonly isHealthy: boolean;
  readonly hasFailed: boolean;
}

export function checksumNeed(usage: SpaceUsage, context: ChecksumContext): DefragmentationNeed | undefined {
  if (context.hasChecksums || !context.isHealthy) return undefined;
  // The defragmented copy may be slightly larger than the bytes in use, and must not reach the quota.
  if (!isWellBelowQuota({ ...usage, sizeBytes: usage.inUseBytes })) return undefined;
  const pauseMs = context.hasFailed ? RETRY_PAUSE_MS : FIRST_PAUSE_MS;
  return { reason: "the pages have no checksums yet", staggerMs: STAGGER_MS, pauseMs };
}
