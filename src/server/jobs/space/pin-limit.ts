/**
 * Keeps snapshots of the database (for a follower, a client or a backup) from filling the disk. The quota does not
 * count the replaced pages that they keep from reuse, so the oldest snapshot is cancelled when those become too many.
 */

import { humanBytes } from "../../../base/text/human-bytes.ts";
import { SEGMENT_BYTES } from "../../../storage/wal/wal-options.ts";
import type { MemberHost } from "../../member/member-host.ts";
import { type Job, periodicJob } from "../../member/upkeep/job.ts";

const CHECK_MS = 500;

export interface PinnedSpace {
  /** Replaced pages in the database file that only pinned readers need. */
  readonly pinnedBytes: number;
  /** Files that a defragmentation has replaced, and that snapshots keep open. */
  readonly replacedFileBytes: number;
  /** Free disk space and free pages: what the database can still write into. */
  readonly availableBytes: number;
  /** The most data that the quota admits. */
  readonly ceilingBytes: number;
  readonly segmentBytes: number;
}

/** Why a snapshot must end; undefined if none must. */
export function pinRefusal(space: PinnedSpace): string | undefined {
  const { pinnedBytes, availableBytes, segmentBytes } = space;
  // One snapshot keeps at most the data that it sees, so only several together get here.
  if (pinnedBytes > space.ceilingBytes)
    return `snapshots keep ${humanBytes(pinnedBytes)} of replaced pages, which is more than the quota`;
  const keptBytes = pinnedBytes + space.replacedFileBytes;
  // A snapshot that keeps little goes on, so that a full disk can still be backed up.
  if (availableBytes < 2 * segmentBytes && keptBytes > segmentBytes)
    return `the disk is almost full, and snapshots keep ${humanBytes(keptBytes)} of replaced pages`;
  return undefined;
}

export function pinLimitJob(member: MemberHost, freeDiskBytes: () => Promise<number | undefined>): Job {
  const options = { periodMs: CHECK_MS, failureMessage: "failed to measure the space that snapshots keep" };
  return periodicJob(member, options, async () => {
    if (member.state.backend.openSnapshots.size === 0) return;
    const freeBytes = (await freeDiskBytes()) ?? Number.POSITIVE_INFINITY;
    const { backend, quota } = member.state;
    const snapshots = [...backend.openSnapshots];
    const replacedFiles = new Set(snapshots.map(({ reader }) => reader.file).filter((file) => file !== backend.file));
    const reason = pinRefusal({
      pinnedBytes: backend.file.pinnedBytes,
      replacedFileBytes: [...replacedFiles].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      availableBytes: freeBytes + backend.sizeBytes - backend.sizeInUseBytes,
      ceilingBytes: quota.ceilingBytes,
      segmentBytes: member.config.walSegmentBytes ?? SEGMENT_BYTES,
    });
    if (reason === undefined || snapshots[0] === undefined) return;
    member.logger.warn("cancelled the oldest snapshot of the database that is being sent", { reason });
    snapshots[0].cancel(new Error(`the snapshot was cancelled: ${reason}`));
  });
}
