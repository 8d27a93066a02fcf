/**
 * The NOSPACE alarm. A member raises it when its database exceeds the quota, and the whole cluster then rejects writes
 * that need more space.
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { AlarmAction, type AlarmMember, AlarmRequest, AlarmType } from "../../../base/proto/generated/rpc.ts";
import { countedBytes } from "../../state/apply/quota-cost.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import type { MemberHost } from "../member-host.ts";

type SpaceHost = Pick<MemberHost, "memberId" | "outOfSpace" | "state">;
export type AlarmHost = Pick<MemberHost, "config" | "features" | "logger" | "memberId" | "proposer" | "state">;

/**
 * Returns true if a write that adds up to `costBytes` fits the quota. Checked before proposing. On a full disk, only
 * writes that add nothing fit.
 */
export function fits({ outOfSpace, state }: SpaceHost, costBytes: number): boolean {
  return costBytes === 0 || (!outOfSpace && state.quota.hasSpace(countedBytes(state.backend), costBytes));
}

/**
 * Returns the error for a write that does not fit. As in etcd, this first waits until raising the alarm has succeeded
 * or failed, so that a later health check sees the alarm. A full disk raises no alarm, because the alarm would remain
 * after space is freed.
 *
 * DIVERGES: etcd proposes the alarm again for each write that it rejects.
 */
export async function noSpaceRefusal(member: SpaceHost & AlarmHost): Promise<EtcdError> {
  if (!member.outOfSpace && !hasRaised(member)) await new Promise<void>((resolve) => raiseNoSpace(member, resolve));
  return etcdError("NoSpace");
}

function hasRaised({ memberId, state }: SpaceHost): boolean {
  return state.alarms.get(AlarmType.NOSPACE).some(({ memberID }) => memberID === memberId);
}

/**
 * Returns the alarms of one type, or of all types, as this member reports them. While the disk is full, the list
 * includes a NOSPACE alarm for this member that is not replicated, and that disappears when space is freed.
 */
export function reportedAlarms(member: SpaceHost, type: AlarmType): readonly AlarmMember[] {
  const raised = member.state.alarms.get(type);
  if (!member.outOfSpace || type === AlarmType.CORRUPT || hasRaised(member)) return raised;
  return [...raised, { memberID: member.memberId, alarm: AlarmType.NOSPACE }];
}

/** Proposes the NOSPACE alarm for this member. Calls `then` when the proposal has succeeded or failed. */
export function raiseNoSpace(member: AlarmHost, then: () => void): void {
  const { alarms, quota, backend } = member.state;
  if (!alarms.isRaised(AlarmType.NOSPACE)) {
    member.logger.warn("message exceeded backend quota; raising alarm", {
      "quota-size-bytes": quota.bytesMax,
      error: "etcdserver: no space",
    });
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
  const before = member.features.space.beforeAlarm();
  if (before === undefined) propose();
  else void before.then(propose);
}
