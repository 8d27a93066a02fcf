/** The jobs of --auto-maintenance. */
import { NONE } from "../../core/raft/types.ts";
import { AlarmType } from "../../proto/generated/rpc.ts";
import type { Member } from "../member/member.ts";
import type { MemberEnvironment } from "../member/member-environment.ts";
import type { PeerRequests } from "../member/peer-transport.ts";
import { type Job, periodicJob, timerJob } from "../member/upkeep/job.ts";
import { HashMonitor } from "../services/hash-monitor.ts";
import { AutoDefragmentation } from "./space/auto-defragmentation.ts";
import type { BlameFile } from "./space/blame-file.ts";
import { GuardKeeper } from "./space/guard-keeper.ts";
import type { QuotaAlarm } from "./space/quota-alarm.ts";
import { QuotaRescue } from "./space/quota-rescue.ts";
import { SpaceAdvice } from "./space/space-advice.ts";

const SPACE_CHECK_MS = 2000;
const ADVICE_CHECK_MS = 10_000;

export function maintenanceJobs(
  member: Member,
  parts: Pick<MemberEnvironment, "fileSystem" | "dirs"> & {
    alarm: QuotaAlarm;
    blameFile: BlameFile;
    requests: PeerRequests;
  },
): Job[] {
  const { alarm, blameFile, fileSystem, dirs } = parts;
  const rescue = new QuotaRescue(member, alarm);
  const freeDiskBytes = async (): Promise<number> =>
    (await fileSystem.availableBytes?.(dirs.snap)) ?? Number.POSITIVE_INFINITY;
  const defragmentation = new AutoDefragmentation(member, freeDiskBytes);
  const guard = new GuardKeeper(member, parts.requests, freeDiskBytes, blameFile);
  const advice = new SpaceAdvice(member);
  const hashes = new HashMonitor(member, parts.requests);
  const keepSpace = async (): Promise<void> => {
    if (!mayMaintain(member)) return;
    try {
      await alarm.expire();
      await rescue.disarmIfDue();
      await rescue.compactIfDue();
      await defragmentation.runIfDue();
    } catch (error) {
      member.metrics.maintenance.failures++;
      throw error;
    }
  };
  const keepReserve = (): void => {
    if (defragmentation.isUrgent() && mayMaintain(member)) defragmentation.startIfUrgent();
  };
  // The wait ends with the run, even a failed one. It includes the wait for a leader.
  const holdsCompaction = (): boolean => {
    guard.prepareSpan();
    keepReserve();
    return defragmentation.isUrgent() && !holdsEvidence(member);
  };
  const startKeepingReserve = (): void => {
    member.compactions.mustWait = holdsCompaction;
    // Other members admit writes by the size of their own files.
    member.onApplied.add(keepReserve);
  };
  const every = (periodMs: number, failureMessage: string, run: () => Promise<void>): Job =>
    periodicJob(member, { periodMs, failureMessage }, run);
  return [
    { start: () => void member.onApplied.add(() => alarm.observe()), stop: () => alarm.idle },
    timerJob(member.clock, { periodMs: SPACE_CHECK_MS, runsAtStart: true }, () => rescue.sample()),
    { start: () => void member.onApplied.add(() => guard.inform()), stop: () => blameFile.idle },
    timerJob(member.clock, { periodMs: SPACE_CHECK_MS, runsAtStart: true }, () => guard.review()),
    { start: startKeepingReserve, stop: () => undefined },
    every(SPACE_CHECK_MS, "failed to measure the free disk space", () => guard.measureDisk()),
    every(SPACE_CHECK_MS, "automatic maintenance failed", keepSpace),
    timerJob(member.clock, { periodMs: ADVICE_CHECK_MS }, () => advice.check()),
    every(member.config.compactHashCheckTimeMs, "failed to compare compaction hashes", () => hashes.check()),
  ];
}

/** Under CORRUPT, or on a damaged disk, the files are evidence, and stay as they are. */
function holdsEvidence({ misplacement, state, damage }: Member): boolean {
  return damage.current !== undefined || misplacement !== undefined || state.alarms.isRaised(AlarmType.CORRUPT);
}

function mayMaintain(member: Member): boolean {
  return member.isPublished && member.leader !== NONE && !holdsEvidence(member);
}
