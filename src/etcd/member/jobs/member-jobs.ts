/** Builds the database's own background jobs. */
import { LEASE_TICK_MS } from "../../state/lease/lease-clock.ts";
import { MONITOR_VERSION_INTERVAL_MS } from "../../state/version/version-monitor.ts";
import type { Member } from "../member.ts";
import type { MemberParts } from "../member-parts.ts";
import { DATA_DIR_CHECK_MS } from "../upkeep/data-dir-watch.ts";
import { type Job, periodicJob, timerJob } from "../upkeep/job.ts";
import { autoCompactionOf } from "./auto-compaction.ts";
import { catchUpWatch } from "./catch-up-watch.ts";
import { LeaseExpiry } from "./lease-expiry.ts";
import { memoryWatch } from "./memory-watch.ts";
import { pinLimitJob } from "./pin-limit.ts";
import { walReserveJob } from "./wal-reserve.ts";

const SEGMENT_PURGE_MS = 1000;

export function memberJobs(
  member: Member,
  { dataDirWatch, dirs, fileSystem }: Pick<MemberParts, "dataDirWatch" | "dirs" | "fileSystem">,
): (Job | undefined)[] {
  const { clock, config, versions } = member;
  const { wal } = member.stored;
  const checkDataDir = (): Promise<void> => dataDirWatch.check(wal, member.state.backend);
  const freeDiskBytes = async (): Promise<number | undefined> => await fileSystem.availableBytes?.(dirs.snap);
  const leases = new LeaseExpiry(member);
  // Purge immediately at startup, as etcd does. Old files may be what fills the disk.
  const purging = { periodMs: config.purgeMs, runsAtStart: true, failureMessage: "failed to purge snap file" };
  const segmentPurging = { periodMs: SEGMENT_PURGE_MS, failureMessage: "failed to purge wal file" };
  return [
    timerJob(clock, { periodMs: LEASE_TICK_MS }, () => leases.tick()),
    timerJob(clock, { periodMs: DATA_DIR_CHECK_MS, runsAtStart: true }, () => void checkDataDir()),
    periodicJob(member, purging, () => member.snapshotFiles.purge(member.appliedIndex)),
    periodicJob(member, segmentPurging, () => member.snapshotFiles.purgeSegments()),
    timerJob(clock, { periodMs: MONITOR_VERSION_INTERVAL_MS }, () => versions.monitor()),
    config.downgradeCheckTimeMs > 0
      ? timerJob(clock, { periodMs: config.downgradeCheckTimeMs }, () => versions.checkDowngrade())
      : undefined,
    autoCompactionOf(member),
    memoryWatch(member),
    catchUpWatch(member),
    member.slowness,
    walReserveJob(member, { wal, snapshots: { force: () => member.forceSnapshot() }, freeDiskBytes }),
    pinLimitJob(member, freeDiskBytes),
  ];
}
