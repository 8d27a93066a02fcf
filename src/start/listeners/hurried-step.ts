/**
 * Keeps Raft's traffic from a starved member while it tests its clients (ADR 0069). With 2% of a core, replication
 * alone stretches a turn to seconds, and the test takes four turns. Raft tolerates lost messages: the leader sends the
 * entries again, in batches that cost less than single ones.
 */

import type { Clock } from "../../base/io/clock.ts";
import { type Message, MessageType } from "../../etcd/raft/types.ts";

/** Returns `step`, which while `isHurried()` gets no appends and one heartbeat per turn. */
export function hurriedStep(
  clock: Pick<Clock, "nextTurn">,
  { step, isHurried }: { readonly step: (message: Message) => void; readonly isHurried: () => boolean },
): (message: Message) => void {
  let hasHeartbeat = false;
  return (message) => {
    if (isHurried()) {
      if (message.type === MessageType.MsgApp) return;
      if (message.type === MessageType.MsgHeartbeat) {
        if (hasHeartbeat) return;
        hasHeartbeat = true;
        clock.nextTurn(() => {
          hasHeartbeat = false;
        });
      }
    }
    step(message);
  };
}
