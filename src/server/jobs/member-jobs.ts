/** The jobs that every member runs. `running-member.ts` adds those that need the member's services. */

import { LEASE_TICK_MS } from "../../core/lease/lease-clock.ts";
import { MONITOR_VERSION_INTERVAL_MS } from "../../core/version/version-monitor.ts";
import type { MemberHost } from "../member/member-host.ts";
import { DATA_DIR_LOOK_MS } from "../member/upkeep/data-dir-watch.ts";
import { type Job, periodicJob, timerJob } from "../member/upkeep/job.ts";
import type { VersionKeeper } from "../member/upkeep/version-keeper.ts";
import { autoCompactionOf } from "./auto-compaction.ts";
import { catchUpWatch } from "./catch-up-watch.ts";
import { LeaseExpiry } from "./lease-expiry.ts";
import { memoryWatch } from "./memory-watch.ts";
import { RootFinder } from "./space/root-finder.ts";

const SEGMENT_PURGE_MS = 1000;

export function memberJobs(
  member: MemberHost,
  versions: VersionKeeper,
  checkDataDir: () => Promise<void>,
): (Job | undefined)[] {
  const { clock, config } = member;
  const leases = new LeaseExpiry(member);
  // At once, as in etcd: old files may be what fills the disk.
  const purging = { periodMs: config.purgeMs, runsAtStart: true, failureMessage: "failed to purge old files" };
  const segmentPurging = { periodMs: SEGMENT_PURGE_MS, failureMessage: purging.failureMessage };
  return [
    timerJob(clock, { periodMs: LEASE_TICK_MS }, () => leases.tick()),
    timerJob(clock, { periodMs: DATA_DIR_LOOK_MS, runsAtStart: true }, () => void checkDataDir()),
    periodicJob(member, purging, () => member.snapshotFiles.purge(member.appliedIndex)),
    periodicJob(member, segmentPurging, () => member.snapshotFiles.purgeSegments()),
    timerJob(clock, { periodMs: MONITOR_VERSION_INTERVAL_MS }, () => versions.monitor()),
    config.downgradeCheckTimeMs > 0
      ? timerJob(clock, { periodMs: config.downgradeCheckTimeMs }, () => versions.checkDowngrade())
      : undefined,
    autoCompactionOf(member),
    new RootFinder(member),
    memoryWatch(member),
    catchUpWatch(member),
  ];
}
