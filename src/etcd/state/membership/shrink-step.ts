/**
 * Decides the next step of `etcdctl member shrink`. The step is derived from the cluster's current state, so an
 * interrupted run can resume at any point.
 *
 * Invariant: while a voter remains to be removed, nothing changes unless every member that stays is a healthy voter.
 * Unhealthy members are removed first, so no removal lowers the share of healthy voters below a majority.
 */
import { idHex } from "../../../base/bytes.ts";
import type { Member } from "./member.ts";

/**
 * The members to keep and to remove. They are identified by peer URL, because a member that is still joining has no
 * name.
 */
export interface ShrinkGoal {
  readonly keep: readonly string[];
  /** The peer URLs to remove. A URL that belongs to no member is ignored. */
  readonly remove: readonly string[];
}

export interface SurveyedMember extends Member {
  /** Why the member is unhealthy. Undefined if it has served a linearizable read and reports no error. */
  readonly problem: string | undefined;
  readonly isLeader: boolean;
}

export type ShrinkStep =
  | { readonly kind: "done" }
  | { readonly kind: "wait" | "refuse"; readonly reason: string }
  | { readonly kind: "move-leader"; readonly from: Member; readonly to: Member }
  | { readonly kind: "remove"; readonly member: Member; readonly through: Member };

export function memberText({ name, id, peerURLs }: Member): string {
  return `${name || peerURLs.join()} (${idHex(id)})`;
}

export function isListed({ peerURLs }: Member, urls: readonly string[]): boolean {
  return peerURLs.some((url) => urls.includes(url));
}

/** Decides the next step towards `goal`. `members` must come from a linearizable read. */
export function shrinkStep(goal: ShrinkGoal, members: readonly SurveyedMember[]): ShrinkStep {
  const leaving = members.filter((member) => isListed(member, goal.remove));
  if (leaving.length === 0) return { kind: "done" };
  const unclear = members.find((member) => isListed(member, goal.keep) === leaving.includes(member));
  if (unclear !== undefined)
    return { kind: "refuse", reason: `${memberText(unclear)} must be in exactly one of --keep and --remove` };
  const obstacles = goal.keep.flatMap((url) => obstacleAt(url, members) ?? []);
  const healthy = members.filter((each) => !leaving.includes(each) && !each.isLearner && each.problem === undefined);
  const through = healthy.find(({ isLeader }) => isLeader) ?? healthy[0];
  const changesQuorum = leaving.some(({ isLearner }) => !isLearner);
  if (through === undefined || (changesQuorum && obstacles.length > 0))
    return { kind: "wait", reason: `the members that stay must be healthy voters: ${obstacles.join("; ")}` };
  const leader = leaving.find(({ isLeader }) => isLeader);
  if (leader !== undefined) return { kind: "move-leader", from: leader, to: through };
  const member = leaving.find(({ isLearner, problem }) => isLearner || problem !== undefined) ?? leaving[0]!;
  return { kind: "remove", member, through };
}

function obstacleAt(url: string, members: readonly SurveyedMember[]): string | undefined {
  const member = members.find(({ peerURLs }) => peerURLs.includes(url));
  if (member === undefined) return `no member has the peer URL ${url}`;
  if (member.isLearner) return `${memberText(member)} is a learner`;
  return member.problem === undefined ? undefined : `${memberText(member)}: ${member.problem}`;
}
