/** Adapts a member to the `HealthSource` interface of the HTTP health endpoints. */

import { AlarmType, RangeRequest } from "../../../base/proto/generated/rpc.ts";
import { reportedAlarms } from "../../member/apply/no-space-alarm.ts";
import { requestTimeoutMs } from "../../member/config/member-config.ts";
import type { Member } from "../../member/member.ts";
import { NONE } from "../../raft/types.ts";
import { executeRange } from "../../state/kv/range.ts";
import { rangeAttributes } from "../grpc/call-spans.ts";
import type { HealthSource } from "../http/health.ts";
import { loggedRead } from "./logged-read.ts";

type ProbeHost = Pick<
  Member,
  "clock" | "config" | "features" | "state" | "metrics" | "misplacement" | "reads" | "tracer"
>;
type HealthHost = ProbeHost & Pick<Member, "damage" | "leader" | "memberId" | "outOfSpace">;

export function healthSource(member: HealthHost): HealthSource {
  return {
    hasLeader: () => member.leader !== NONE,
    isLearner: () => member.state.cluster.isLocalMemberLearner,
    alarms: () => reportedAlarms(member, AlarmType.NONE),
    damage: () => member.damage.current,
    probeRead: (serializable) => probeRead(member, serializable),
  };
}

const PROBE = RangeRequest.create({ key: new Uint8Array(1), keysOnly: true, limit: 1 });
/** The tracing span shows the empty key, as for etcd's probe. etcd's store treats the empty key as the smallest key. */
const PROBE_ATTRIBUTES = rangeAttributes({ ...PROBE, key: new Uint8Array(0) });

/**
 * Reads one key. Resolves with the error message, or undefined on success. It times out even if the disk hangs, because
 * a health check must get a response.
 */
export function probeRead(member: ProbeHost, serializable: boolean): Promise<string | undefined> {
  return new Promise((resolve) => {
    const { clock, metrics } = member;
    const startMs = clock.now();
    const span = member.tracer?.root("range", PROBE_ATTRIBUTES);
    const serve = (error: { message: string } | undefined): void => {
      const executedMs = clock.now();
      if (error === undefined) {
        executeRange(member.state.store, PROBE);
        metrics.rangeSeconds.observe((clock.now() - executedMs) / 1000);
      }
      span?.end();
      metrics.requestSeconds.observe("Range", error === undefined, (clock.now() - startMs) / 1000);
      resolve(error?.message);
    };
    // A member whose files were moved or deleted is not ready. It still reports itself as live, because a restart would
    // destroy the last chance to take a backup.
    if (serializable || member.misplacement !== undefined) {
      serve(serializable ? undefined : member.misplacement);
      return;
    }
    // A member that a feature finds unhealthy is likewise live but not ready: a restart would not help.
    const problem = member.features.unhealthyReason();
    if (problem !== undefined) {
      serve({ message: problem });
      return;
    }
    // Rolling updates wait for this check, so it also waits for the member's own WAL, as every read does in etcd.
    loggedRead(member, requestTimeoutMs(member.config), serve);
  });
}
