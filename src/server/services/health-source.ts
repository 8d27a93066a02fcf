/** What the health pages ask of a member. */
import { rangeAttributes } from "../../api/grpc/call-spans.ts";
import type { HealthSource } from "../../api/http/health.ts";
import { executeRange } from "../../core/kv/range.ts";
import { NONE } from "../../core/raft/types.ts";
import { AlarmType, RangeRequest } from "../../proto/generated/rpc.ts";
import { requestTimeoutMs } from "../config/member-config.ts";
import { toldAlarms } from "../member/apply/no-space-alarm.ts";
import type { Member } from "../member/member.ts";
import { standbyProblem } from "./standby-calls.ts";

export function healthSource(member: Member): HealthSource {
  return {
    hasLeader: () => member.leader !== NONE,
    isLearner: () => member.state.cluster.isLocalMemberLearner,
    alarms: () => toldAlarms(member, AlarmType.NONE),
    damage: () => member.damage.current?.message,
    probeRead: (serializable) => probeRead(member, serializable),
  };
}

const PROBE = RangeRequest.create({ key: new Uint8Array(1), keysOnly: true, limit: 1 });
/** etcd asks for an empty key, which its store takes for the smallest one. */
const PROBE_ATTRIBUTES = rangeAttributes({ ...PROBE, key: new Uint8Array(0) });

/**
 * Resolves to the error's text. Ends after a while even when the disk stands still: health checks must get an answer.
 */
export function probeRead(member: Member, serializable: boolean): Promise<string | undefined> {
  return new Promise((resolve) => {
    const { clock, metrics } = member;
    const startMs = clock.now();
    const span = member.tracer?.root("range", PROBE_ATTRIBUTES);
    let isServed = false;
    const serve = (error: { message: string } | undefined): void => {
      if (isServed) return;
      isServed = true;
      const executedMs = clock.now();
      if (error === undefined) {
        executeRange(member.state.store, PROBE);
        metrics.rangeSeconds.observe((clock.now() - executedMs) / 1000);
      }
      span?.end();
      metrics.requestSeconds.observe("Range", error === undefined, (clock.now() - startMs) / 1000);
      resolve(error?.message);
    };
    // A member without its files is not ready. But it is alive: a restart would end the last chance of a backup.
    if (serializable || member.misplacement !== undefined) {
      serve(serializable ? undefined : member.misplacement);
      return;
    }
    // The same holds for a standby: a restart would begin its first copy again, and cannot decide for one that has
    // stopped.
    const problem = standbyProblem(member);
    if (problem !== undefined) {
      serve({ message: problem });
      return;
    }
    const timer = clock.setTimer(requestTimeoutMs(member.config), () =>
      serve({ message: "context deadline exceeded" }),
    );
    member.reads.add((error) => {
      timer.cancel();
      serve(error);
    });
  });
}
