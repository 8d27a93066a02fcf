/**
 * Clears the NOSPACE alarms of a rejoined member's previous IDs, which no other member would clear. A wiped disk no
 * longer shows whether the quota or an operator raised such an alarm. The quota is assumed, unless the member's old
 * data directory, which it moved aside to rejoin, showed otherwise.
 */
import { idHex } from "../../base/bytes.ts";
import { AlarmAction, AlarmRequest, AlarmType } from "../../base/proto/generated/rpc.ts";
import { type AlarmHost, raiseNoSpace } from "../../etcd/member/apply/no-space-alarm.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type Job, periodicJob } from "../../etcd/member/upkeep/job.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import { isWellBelowQuota } from "../../features/quota/rules/space-policy.ts";
import { countedUsage } from "../../features/quota/space-usage.ts";
import { type MarkerLocation, removeMarker } from "../../recovery/markers/marker-file.ts";
import type { RejoinRecord } from "../../recovery/rules/markers.ts";

/** The parts of a running member that are needed to raise and clear NOSPACE alarms. */
type RejoinedMember = AlarmHost &
  Pick<Member, "clock" | "metrics" | "isPublished" | "misplacement" | "linearizableRead">;

const CHECK_MS = 2000;

/**
 * Creates the job. It also removes the rejoin record (which lists the previous IDs), once the member is a voter
 * and no such alarm is left.
 */
export function formerAlarmsJob(location: MarkerLocation, member: RejoinedMember, record: RejoinRecord): Job {
  const isInherited = (id: bigint): boolean =>
    member.config.autoMaintenance &&
    record.formerIds.includes(id) &&
    !record.unalarmedIds.includes(id) &&
    member.state.cluster.member(id) === undefined;
  const alarmedIds = (): bigint[] => member.state.alarms.get(AlarmType.NOSPACE).map(({ memberID }) => memberID);
  let isDone = false;
  const failureMessage = "failed to clear the NOSPACE alarm of this member's previous identity";
  return periodicJob(member, { periodMs: CHECK_MS, failureMessage }, async () => {
    if (isDone || !member.isPublished || member.state.cluster.isLocalMemberLearner) return;
    await member.linearizableRead();
    const ids = alarmedIds().filter(isInherited);
    if (ids.length === 0) {
      isDone = true;
      await removeMarker(location, "rejoin");
      return;
    }
    if (member.state.alarms.isRaised(AlarmType.CORRUPT) || member.misplacement !== undefined) return;
    if (isWellBelowQuota(countedUsage(member.state))) for (const id of ids) await disarm(member, id);
    // Raise the alarm under this member's ID too. Only a member's own alarm triggers the emergency compaction that
    // frees space.
    else if (!alarmedIds().includes(member.memberId)) await new Promise<void>((done) => raiseNoSpace(member, done));
  });
}

async function disarm({ proposer, state, metrics, logger }: RejoinedMember, id: bigint): Promise<void> {
  const request = AlarmRequest.encode({ action: AlarmAction.DEACTIVATE, memberID: id, alarm: AlarmType.NOSPACE });
  await proposer.request(RequestField.Alarm, request, { identity: state.auth.rootInfo() });
  metrics.maintenance.count("disarm");
  logger.info("cleared the NOSPACE alarm of this member's previous identity", {
    reason: "the database has room again",
    "previous-member-id": idHex(id),
  });
}
