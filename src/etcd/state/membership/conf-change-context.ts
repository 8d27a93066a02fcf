/**
 * The context of a raft ConfChange: a member in JSON, with `"isPromote":true` when a learner becomes a voter (which
 * uses the same change type as adding a voter). A removal has no context.
 *
 *   add, update, bootstrap   {"id":N,"peerURLs":[...],"isLearner":true?,"name":"..."?,"clientURLs":[...]?}
 *   promote                  {"id":N,"peerURLs":null,"isPromote":true}
 *
 * Source of behaviour: etcd server/etcdserver/server.go (AddMember, PromoteMember, UpdateMember), bootstrap.go
 * (newRaftNode peers).
 */

import { EMPTY_BYTES, utf8, utf8Text } from "../../../base/bytes.ts";
import { type ConfChange, ConfChangeType } from "../../../base/proto/generated/raft.ts";
import { isJsonObject, parseBigJson, stringifyBigJson } from "../../../base/text/big-json.ts";
import { createMember, type Member, memberFromJson, memberToJson } from "./member.ts";

/** The fields of a raft ConfChange that membership uses. The proposer adds the request ID. */
export type MemberChange = Pick<ConfChange, "type" | "nodeId" | "context">;

export interface ConfChangeContext {
  readonly member: Member;
  readonly isPromote: boolean;
}

/** Builds the change that adds a member, as a learner if `member.isLearner` is set and otherwise as a voter. */
export function addChange(member: Member): MemberChange {
  return {
    type: member.isLearner ? ConfChangeType.ConfChangeAddLearnerNode : ConfChangeType.ConfChangeAddNode,
    nodeId: member.id,
    context: utf8(stringifyBigJson(memberToJson(member))),
  };
}

/** Builds the change that promotes a learner to a voter. */
export function promoteChange(id: bigint): MemberChange {
  const json = { ...memberToJson(createMember({ id })), isPromote: true };
  return { type: ConfChangeType.ConfChangeAddNode, nodeId: id, context: utf8(stringifyBigJson(json)) };
}

/** Builds the change that removes a member. */
export function removeChange(id: bigint): MemberChange {
  return { type: ConfChangeType.ConfChangeRemoveNode, nodeId: id, context: EMPTY_BYTES };
}

/** Builds the change that updates a member's peer URLs. */
export function updateChange(id: bigint, peerURLs: readonly string[]): MemberChange {
  const json = memberToJson(createMember({ id, peerURLs }));
  return { type: ConfChangeType.ConfChangeUpdateNode, nodeId: id, context: utf8(stringifyBigJson(json)) };
}

/** Parses the context of a ConfChange. Returns undefined if it is malformed. */
export function parseConfChangeContext(context: Uint8Array): ConfChangeContext | undefined {
  const parsed = parseBigJson(utf8Text(context));
  if (!parsed.ok || !isJsonObject(parsed.value)) return undefined;
  const member = memberFromJson(parsed.value);
  const isPromote = parsed.value.isPromote ?? false;
  return member === undefined || typeof isPromote !== "boolean" ? undefined : { member, isPromote };
}
