/**
 * Builds the background jobs of --auto-maintenance: the quota guard, recovery from NOSPACE, defragmentation and
 * space warnings.
 */

import { AlarmType } from "../../base/proto/generated/rpc.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { MemberEnvironment } from "../../etcd/member/member-environment.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import type { SpacePolicy } from "../../etcd/member/roles.ts";
import { type Job, jobGroup, periodicJob, timerJob } from "../../etcd/member/upkeep/job.ts";
import { NONE } from "../../etcd/raft/types.ts";
import { AutoDefragmentation } from "./auto-defragmentation.ts";
import { BlameFile } from "./blame-file.ts";
import { GuardKeeper } from "./guard-keeper.ts";
import type { Limits } from "./limits.ts";
import { QuotaAlarm } from "./quota-alarm.ts";
import { QuotaRescue } from "./quota-rescue.ts";
import { SpaceAdvice } from "./space-advice.ts";

const SPACE_CHECK_MS = 2000;
const ADVICE_CHECK_MS = 10_000;

type EvidenceHost = Pick<Member, "damage" | "misplacement" | "state">;

export interface AutoMaintenance extends Job, Pick<SpacePolicy, "pausesCompaction"> {
  /** Records on disk that the quota raises the coming NOSPACE alarm, and not an operator. */
  claimAlarm(): Promise<void>;
}

export interface MaintenanceParts extends Pick<MemberEnvironment, "clock" | "fileSystem" | "dirs"> {
  readonly requests: PeerRequests;
}

export async function autoMaintenance(
  member: Member,
  limits: Limits,
  parts: MaintenanceParts,
): Promise<AutoMaintenance> {
  const { fileSystem, dirs } = parts;
  const alarm = new QuotaAlarm(member, parts);
  await alarm.load();
  const blameFile = new BlameFile(parts);
  await blameFile.load();
  const rescue = new QuotaRescue(member, limits, alarm);
  const freeDiskBytes = async (): Promise<number> =>
    (await fileSystem.availableBytes?.(dirs.snap)) ?? Number.POSITIVE_INFINITY;
  const defragmentation = new AutoDefragmentation(member, limits, freeDiskBytes);
  const guard = new GuardKeeper(member, limits, parts.requests, freeDiskBytes, blameFile);
  const advice = new SpaceAdvice(member, limits);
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
  // Returns true while compaction must pause for an urgent defragmentation. The pause includes any wait for a leader,
  // and ends when the defragmentation finishes, even if it fails.
  const pausesCompaction = (): boolean => {
    guard.prepareSpan();
    keepReserve();
    return defragmentation.isUrgent() && !mustPreserveFiles(member);
  };
  const startKeepingReserve = (): void => {
    // Check the file's size against the reserve after every apply. Other members admit writes based on their own file
    // sizes, not this member's.
    member.onApplied.add(keepReserve);
  };
  const every = (periodMs: number, failureMessage: string, run: () => Promise<void>): Job =>
    periodicJob(member, { periodMs, failureMessage }, run);
  const jobs = jobGroup(
    { start: () => void member.onApplied.add(() => alarm.observe()), stop: () => alarm.idle },
    timerJob(member.clock, { periodMs: SPACE_CHECK_MS, runsAtStart: true }, () => rescue.sample()),
    { start: () => void member.onApplied.add(() => guard.inform()), stop: () => blameFile.idle },
    timerJob(member.clock, { periodMs: SPACE_CHECK_MS, runsAtStart: true }, () => guard.review()),
    { start: startKeepingReserve, stop: () => undefined },
    every(SPACE_CHECK_MS, "failed to measure the free disk space", () => guard.measureDisk()),
    every(SPACE_CHECK_MS, "automatic maintenance failed", keepSpace),
    timerJob(member.clock, { periodMs: ADVICE_CHECK_MS }, () => advice.check()),
  );
  return { ...jobs, pausesCompaction, claimAlarm: () => alarm.claim() };
}

/**
 * Returns true if the files must be preserved for diagnosis: the CORRUPT alarm is raised, the disk is damaged, or the
 * files were moved or deleted.
 */
function mustPreserveFiles({ misplacement, state, damage }: EvidenceHost): boolean {
  return damage.current !== undefined || misplacement !== undefined || state.alarms.isRaised(AlarmType.CORRUPT);
}

function mayMaintain(member: EvidenceHost & Pick<Member, "isPublished" | "leader">): boolean {
  return member.isPublished && member.leader !== NONE && !mustPreserveFiles(member);
}
