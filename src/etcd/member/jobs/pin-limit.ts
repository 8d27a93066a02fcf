/**
 * Keeps open database snapshots (for a follower, a client or a backup) from filling the disk. A snapshot prevents the
 * reuse of pages that have since been replaced, and the quota does not count those pages. If they take too much space,
 * the oldest snapshot is cancelled.
 */

import { humanBytes } from "../../../base/text/human-bytes.ts";
import { SEGMENT_BYTES } from "../../disk/wal/wal-options.ts";
import type { MemberHost } from "../member-host.ts";
import { type Job, periodicJob } from "../upkeep/job.ts";

const CHECK_MS = 500;

export interface PinnedSpace {
  /** The size of the replaced pages in the database file that only pinned read transactions still need. */
  readonly pinnedBytes: number;
  /** The size of old database files that a defragmentation has replaced, but that snapshots keep open. */
  readonly replacedFileBytes: number;
  /** The space that the database can still use: free disk space plus free pages. */
  readonly availableBytes: number;
  /** The maximum data size that the quota admits. */
  readonly ceilingBytes: number;
  readonly segmentBytes: number;
}

/** Returns the reason for cancelling a snapshot, or undefined if all may continue. */
function pinRefusal(space: PinnedSpace): string | undefined {
  const { pinnedBytes, availableBytes, segmentBytes } = space;
  // One snapshot pins at most the size of its data, so only several snapshots together can exceed this limit.
  if (pinnedBytes > space.ceilingBytes)
    return `snapshots keep ${humanBytes(pinnedBytes)} of replaced pages, which is more than the quota`;
  const keptBytes = pinnedBytes + space.replacedFileBytes;
  // A snapshot that pins little space continues, so that a member with a full disk can still be backed up.
  if (availableBytes < 2 * segmentBytes && keptBytes > segmentBytes)
    return `the disk is almost full, and snapshots keep ${humanBytes(keptBytes)} of replaced pages`;
  return undefined;
}

type PinLimitHost = Pick<MemberHost, "clock" | "config" | "logger" | "state">;

export function pinLimitJob(member: PinLimitHost, freeDiskBytes: () => Promise<number | undefined>): Job {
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
