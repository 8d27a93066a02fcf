/**
 * The alarm NOSPACE: raised by the member whose database is beyond its quota, after which the whole cluster refuses
 * writes that need room.
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { GUARD_OFF } from "../../../base/text/quota-guard-off.ts";
import { countedBytes } from "../../../core/apply/quota-cost.ts";
import { RequestField } from "../../../core/apply/raft-request.ts";
import { AlarmAction, type AlarmMember, AlarmRequest, AlarmType } from "../../../proto/generated/rpc.ts";
import type { MemberHost } from "../member-host.ts";
import { guardOffReason } from "../upkeep/guard-status.ts";

type SpaceHost = Pick<MemberHost, "memberId" | "outOfSpace" | "state">;
export type AlarmHost = Pick<MemberHost, "config" | "logger" | "memberId" | "proposer" | "quotaAlarm" | "state">;

/** Whether a write that may add so much would fit, asked before it is proposed. On a full disk nothing fits. */
export function fits({ outOfSpace, state }: SpaceHost, costBytes: number): boolean {
  return costBytes === 0 || (!outOfSpace && state.quota.hasRoom(countedBytes(state.backend), costBytes));
}

/**
 * The answer to a write that does not fit. As in etcd it comes when the alarm is raised, or could not be: who asks for
 * the member's health next must find it. A full disk raises none, since it would outlive the shortage.
 *
 * DIVERGES: etcd proposes the alarm again for each write that it refuses.
 */
export async function noSpaceRefusal(member: SpaceHost & AlarmHost): Promise<EtcdError> {
  if (!member.outOfSpace && !hasRaised(member)) await new Promise<void>((resolve) => raiseNoSpace(member, resolve));
  return etcdError("NoSpace");
}

function hasRaised({ memberId, state }: SpaceHost): boolean {
  return state.alarms.get(AlarmType.NOSPACE).some(({ memberID }) => memberID === memberId);
}

/**
 * The alarms of a type, or all, as this member shows them. While its disk is full that includes a NOSPACE of its own,
 * which is in no log and ends with the shortage.
 */
export function toldAlarms(member: SpaceHost, type: AlarmType): readonly AlarmMember[] {
  const raised = member.state.alarms.get(type);
  if (!member.outOfSpace || type === AlarmType.CORRUPT || hasRaised(member)) return raised;
  return [...raised, { memberID: member.memberId, alarm: AlarmType.NOSPACE }];
}

/** Proposes the alarm for this member. Calls back when that has ended, well or not. */
export function raiseNoSpace(member: AlarmHost, then: () => void): void {
  const { alarms, quota, backend } = member.state;
  if (!alarms.isRaised(AlarmType.NOSPACE)) {
    member.logger.warn("message exceeded backend quota; raising alarm", { "quota-size-bytes": quota.bytesMax });
    const reason = guardOffReason(member);
    if (reason !== undefined)
      member.logger.warn("the quota guard is off, so all writes are refused", { reason: GUARD_OFF[reason] });
    const { sizeBytes, sizeInUseBytes: inUseBytes } = backend;
    if (countedBytes(backend) > backend.dataBytes)
      member.logger.warn(
        "free pages have made the file three times as large as the quota; a defragmentation is needed to release them",
        {
          "free-bytes": sizeBytes - inUseBytes,
          "auto-maintenance": member.config.autoMaintenance,
        },
      );
  }
  const request = AlarmRequest.encode({
    action: AlarmAction.ACTIVATE,
    memberID: member.memberId,
    alarm: AlarmType.NOSPACE,
  });
  const propose = (): void =>
    member.proposer.propose(RequestField.Alarm, request, member.state.auth.rootInfo(), { settle: then });
  if (member.quotaAlarm === undefined) propose();
  else void member.quotaAlarm.claim().then(propose);
}
