/** When a member rewrites a database that another program wrote last, so that its pages get checksums (ADR 0057). */
import { type DefragmentationNeed, hasRoom, type SpaceUsage } from "./space-policy.ts";

const FIRST_PAUSE_MS = 20_000;
/** A disk that had no space for the copy seldom has it a moment later. */
const RETRY_PAUSE_MS = 3_600_000;
const STAGGER_MS = 36_000;

export interface ChecksumContext {
  readonly hasChecksums: boolean;
  /** There is a leader, and every voter is connected. */
  readonly isHealthy: boolean;
  readonly hasFailed: boolean;
}

export function checksumNeed(usage: SpaceUsage, context: ChecksumContext): DefragmentationNeed | undefined {
  if (context.hasChecksums || !context.isHealthy) return undefined;
  // The copy may be a little larger than what is in use, and must not reach the quota.
  if (!hasRoom({ ...usage, sizeBytes: usage.inUseBytes })) return undefined;
  const pauseMs = context.hasFailed ? RETRY_PAUSE_MS : FIRST_PAUSE_MS;
  return { reason: "the pages have no checksums yet", staggerMs: STAGGER_MS, pauseMs };
}
