/** Role transitions. All of them except becomePreCandidate() first reset the timers, votes and progress. */
import { assert } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { RaftState } from "./raft-state.ts";
import { ReadOnly } from "./read-only.ts";
import { StateType } from "./state-type.ts";
import { NONE, newEntry } from "./types.ts";

export function becomeFollower(raft: RaftState, term: number, lead: bigint): void {
  reset(raft, term);
  raft.lead = lead;
  raft.state = StateType.StateFollower;
  raft.logger.info(`${raft.hexId} became follower at term ${raft.term}`);
}

export function becomeCandidate(raft: RaftState): void {
  assert(raft.state !== StateType.StateLeader, "invalid transition [leader -> candidate]");
  reset(raft, raft.term + 1);
  raft.vote = raft.id;
  raft.state = StateType.StateCandidate;
  raft.logger.info(`${raft.hexId} became candidate at term ${raft.term}`);
}

/** Becomes a pre-candidate. The term and the vote do not change. */
export function becomePreCandidate(raft: RaftState): void {
  assert(raft.state !== StateType.StateLeader, "invalid transition [leader -> pre-candidate]");
  raft.tracker.resetVotes();
  raft.lead = NONE;
  raft.state = StateType.StatePreCandidate;
  raft.logger.info(`${raft.hexId} became pre-candidate at term ${raft.term}`);
}

export function becomeLeader(raft: RaftState): void {
  assert(raft.state !== StateType.StateFollower, "invalid transition [follower -> leader]");
  reset(raft, raft.term);
  raft.lead = raft.id;
  raft.state = StateType.StateLeader;
  const progress = raft.tracker.get(raft.id);
  assert(progress !== undefined, "a leader is not in its own configuration");
  progress.becomeReplicate();
  progress.recentActive = true;
  // The unapplied entries may contain a configuration change. Instead of searching them, block new changes until all
  // are applied.
  raft.pendingConfIndex = raft.log.lastIndex();
  const dropped = raft.appendEntries([newEntry(EMPTY_BYTES)]);
  assert(dropped === undefined, "empty entry was dropped");
  raft.logger.info(`${raft.hexId} became leader at term ${raft.term}`);
}

function reset(raft: RaftState, term: number): void {
  if (raft.term !== term) {
    raft.term = term;
    raft.vote = NONE;
  }
  raft.lead = NONE;
  raft.electionElapsed = 0;
  raft.heartbeatElapsed = 0;
  const { electionTick } = raft.config;
  raft.randomizedElectionTimeout = electionTick + raft.config.randomInt(electionTick);
  raft.leadTransferee = NONE;
  raft.tracker.resetVotes();
  const lastIndex = raft.log.lastIndex();
  for (const progress of raft.tracker.members)
    progress.reset(progress.id === raft.id ? lastIndex : 0, lastIndex + 1, raft.tracker.newInflights());
  raft.pendingConfIndex = 0;
  raft.uncommittedSize = 0;
  raft.readOnly = new ReadOnly(raft.readOnly.option);
}
