/**
 * Saves a leadership transfer one round trip. Raft sends MsgTimeoutNow once it has read the successor's acknowledgement
 * of its last entry, which takes a starved leader a second or more. So such a leader sends the message at once, with
 * the index of that entry, and the successor holds it until it has the entry. A leader appends nothing in a transfer,
 * so no voter then has a longer log. Only etcd-ts members may be sent this, since etcd would not wait.
 */

import type { Clock } from "../../../base/io/clock.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { ProgressState } from "../../raft/tracker/progress.ts";
import { type Message, MessageType, newMessage } from "../../raft/types.ts";

/** Returns the message for the successor of a transfer that has begun, or none if its log may differ from this one. */
export function earlyTimeoutNow(node: RawNode, to: bigint): Message[] {
  let isReplicating = false;
  node.withProgress(({ id, state }) => {
    isReplicating ||= id === to && state === ProgressState.StateReplicate;
  });
  if (!isReplicating || !node.isTransferring) return [];
  const { term } = node.basicStatus().hardState;
  return [{ ...newMessage(MessageType.MsgTimeoutNow, to), from: node.id, term, index: node.lastIndex }];
}

interface Driver {
  readonly node: RawNode;
  step(message: Message): void;
}

/** Passes messages to Raft, and holds an early MsgTimeoutNow for at most `holdMs`, after which the transfer is over. */
export function holdingTimeoutNow(driver: Driver, clock: Clock, holdMs: number): (message: Message) => void {
  let held: { readonly message: Message; readonly untilMs: number } | undefined;
  return (message) => {
    if (message.type === MessageType.MsgTimeoutNow && message.index > driver.node.lastIndex)
      held = { message, untilMs: clock.now() + holdMs };
    else driver.step(message);
    if (held === undefined || held.message.index > driver.node.lastIndex) return;
    const due = held;
    held = undefined;
    if (clock.now() <= due.untilMs) driver.step(due.message);
  };
}
