/**
 * Restricts the votes of a member whose Raft log may lack entries (ADR 0061), until there is evidence that it lacks
 * none: the member has caught up with a leader, or it is a newcomer, and its peers confirm that it has never run. Where
 * no evidence can be had, the operator vouches for it.
 */

import { ignoreFileError } from "../base/io/discard.ts";
import { remedyText, withLead } from "../base/remedy/problem.ts";
import { vouch } from "../base/remedy/procedures.ts";
import { memberPlace } from "../etcd/member/config/member-place.ts";
import type { Member } from "../etcd/member/member.ts";
import { type Job, periodicJob } from "../etcd/member/upkeep/job.ts";
import { waitLog } from "../etcd/member/wait-log.ts";
import type { Position } from "../etcd/raft/doubt.ts";
import { NONE } from "../etcd/raft/types.ts";
import { removeMarker } from "../recovery/markers/marker-file.ts";
import { isVouched, requestVouch } from "../recovery/markers/vouch.ts";
import type { Facts } from "../recovery/rules/facts.ts";
import type { Findings } from "../recovery/rules/findings.ts";
import type { JoinEnvironment } from "./join/join-environment.ts";
import { newcomerVerdict } from "./join/rules/newcomer.ts";
import { rebuildWithBackup } from "./next-step.ts";
import { probeMembers } from "./repair/peer-search.ts";
import { type LogEvidence, voteDoubt } from "./rules/start-doubt.ts";
import { OLD_ADDRESS_TIMEOUT_MS } from "./running-quorum.ts";

const CHECK_MS = 500;

export interface Doubts extends LogEvidence {
  readonly facts: Pick<Facts, "database">;
  readonly found: Pick<Findings, "log" | "origin">;
}

type DoubtingMember = Pick<Member, "clusterId" | "memberId" | "node" | "leader" | "ready" | "state" | "isStopping">;

/** Must be called before the member processes any message from its peers. Returns undefined if there is no doubt. */
export function doubtJob(environment: JoinEnvironment, member: DoubtingMember, given: Doubts): Job | undefined {
  let doubts: Doubts | undefined;
  const reported = new Map<bigint, Position>();
  const setDoubts = (next: Doubts | undefined): void => {
    const options = next && voteDoubt(next.facts, next.found, next);
    doubts = options && next;
    member.node.doubt(options && { ...options, reported });
  };
  setDoubts(given);
  if (doubts === undefined) return undefined;
  let isKnown = (given.newcomer?.formerVoters.length ?? 0) > 0;
  let isWaiting = false;
  const logWait = waitLog(environment, "this member does not vote until it has heard from every other voter");
  const failureMessage = "failed to ask the other members whether this one is new";
  const check = periodicJob(environment, { periodMs: CHECK_MS, failureMessage }, async () => {
    if (isWaiting && (doubts === undefined || member.leader !== NONE)) environment.activity?.block(undefined);
    isWaiting = false;
    if (doubts === undefined || member.leader !== NONE) return;
    if (!doubts.isConfirmed && (await isVouched(environment))) {
      environment.logger.warn("the operator has vouched for this member's data, so it votes again");
      setDoubts(doubts && { ...doubts, isConfirmed: true });
    }
    const voters = member.state.cluster.members().filter(({ id, isLearner }) => id !== member.memberId && !isLearner);
    const states = await probeMembers(environment, voters, OLD_ADDRESS_TIMEOUT_MS);
    if (doubts === undefined || member.isStopping) return;
    for (const { id, name } of voters) {
      const state = states.get(name);
      const end = state?.kind === "empty" && state.status.name === name ? state.status.logEnd : undefined;
      if (end === undefined || reported.has(id)) continue;
      reported.set(id, end);
      setDoubts(doubts);
    }
    if (doubts.newcomer !== undefined && !isKnown) {
      const verdict = newcomerVerdict(member, [...states.values()]);
      isKnown = verdict === "known";
      if (verdict === "new") {
        await removeMarker(environment, "newcomer").catch(ignoreFileError);
        setDoubts(doubts && { ...doubts, newcomer: undefined });
      }
    }
    const reason = doubts && reasonOf(doubts, isKnown);
    isWaiting = reason !== undefined;
    if (reason === undefined) return;
    const { config } = environment;
    // Vouching would give up the backup's later writes, which a recovery keeps.
    const mayVouch = given.archivedIndex === 0 && doubts?.isConfirmed === false;
    if (mayVouch) await requestVouch(environment).catch(ignoreFileError);
    const otherwise = mayVouch
      ? withLead(
          "If one cannot return, and this member's data was only moved, or the running members have the newest data that is left,",
          vouch(memberPlace(config)),
        )
      : withLead(
          "If one is lost for good, or all run and elect no leader,",
          rebuildWithBackup(config, { archivedIndex: given.archivedIndex, isAlone: false }),
        );
    logWait(reason, remedyText([{ text: "Start the other members." }, ...otherwise]));
  });
  return {
    start() {
      check.start();
      // A ready member has applied an entry that it proposed in this run, so its log has every earlier entry of the
      // leader.
      void member.ready.then(() => setDoubts(undefined));
    },
    stop: () => check.stop(),
  };
}

/** Returns undefined for an ordinary first start, at which the other members may simply not have started yet. */
function reasonOf({ found, archivedIndex, isConfirmed }: Doubts, isKnown: boolean): string | undefined {
  if (archivedIndex > 0) return "its backup has later writes than its data, and it votes for no member that lacks them";
  if (isConfirmed)
    return found.log === "doubtful" ? "it votes for no member that lacks the entries in its database" : undefined;
  if (isKnown) return "it began without its Raft log, but other members know that it has run before";
  if (found.origin === "copied") return "its data directory is a copy, and may lack writes that it has acknowledged";
  return found.log === "doubtful" ? "its WAL may have lost entries" : undefined;
}
