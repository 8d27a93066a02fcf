/**
 * The ConfState in JSON, as etcd keeps it under `confState` in bucket `meta` (server/storage/schema/confstate.go):
 *
 *   {"voters":[...],"learners":[...],"voters_outgoing":[...],"learners_next":[...],"auto_leave":false}
 *
 * Empty lists are left out.
 */

import { utf8 } from "../../../base/bytes.ts";
import { ConfState } from "../../../base/proto/generated/raft.ts";
import { stringifyBigJson } from "../../../base/text/big-json.ts";
import { type Member, sortedIds } from "./member.ts";

/** Returns the raft ConfState that consists of these members. */
export function confStateOf(members: readonly Member[]): ConfState {
  return ConfState.create({
    voters: sortedIds(members.filter((m) => !m.isLearner).map((m) => m.id)),
    learners: sortedIds(members.filter((m) => m.isLearner).map((m) => m.id)),
  });
}

export function encodeConfStateJson(state: ConfState): Uint8Array {
  const list = (ids: readonly bigint[]) => (ids.length === 0 ? undefined : ids);
  return utf8(
    stringifyBigJson({
      voters: list(state.voters),
      learners: list(state.learners),
      voters_outgoing: list(state.votersOutgoing),
      learners_next: list(state.learnersNext),
      auto_leave: state.autoLeave,
    }),
  );
}
