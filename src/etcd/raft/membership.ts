/** Applying configuration changes and snapshots' configurations (Raft thesis, chapter 4). */
import { AssertionError, assert } from "../../base/assert.ts";
import { entersJoint, leavesJoint } from "./conf-change.ts";
import { type ChangerBase, enterJoint, leaveJoint, simple } from "./confchange/changer.ts";
import { equivalentConfStates, restore } from "./confchange/restore.ts";
import { describeConfState } from "./describe.ts";
import type { RaftState } from "./raft-state.ts";
import { broadcastAppend, maybeSendAppend } from "./replication.ts";
import { StateType } from "./state-type.ts";
import { ProgressMap } from "./tracker/progress.ts";
import { TrackerConfig } from "./tracker/tracker-config.ts";
import { becomeFollower } from "./transition.ts";
import { type ConfChangeV2, type ConfState, NONE } from "./types.ts";

/** Returns the node's current configuration and progress, to which a change is applied. */
function changerBase(raft: RaftState): ChangerBase {
  return {
    config: raft.tracker.config,
    progress: raft.tracker.progress,
    lastIndex: raft.log.lastIndex(),
    maxInflightCount: raft.tracker.maxInflightCount,
    maxInflightBytes: raft.tracker.maxInflightBytes,
  };
}

/**
 * Applies a committed configuration change. Throws AssertionError if it is invalid, because the log is then
 * inconsistent.
 */
export function applyConfChange(raft: RaftState, change: ConfChangeV2): ConfState {
  const base = changerBase(raft);
  const joint = entersJoint(change);
  const result = leavesJoint(change)
    ? leaveJoint(base)
    : joint !== "no"
      ? enterJoint(base, joint === "auto", change.changes)
      : simple(base, change.changes);
  if (!result.ok) throw new AssertionError(result.error);
  return switchToConfig(raft, result.config, result.progress);
}

/** Activates the configuration that was read from storage or from a snapshot. */
export function restoreConfig(raft: RaftState, state: ConfState): void {
  raft.tracker.use(new TrackerConfig(), new ProgressMap());
  const result = restore(changerBase(raft), state);
  if (!result.ok) throw new AssertionError(`unable to restore config ${describeConfState(state)}: ${result.error}`);
  const active = switchToConfig(raft, result.config, result.progress);
  assert(equivalentConfStates(state, active), "the restored configuration differs from the stored one");
}

/**
 * Activates a configuration. A leader also handles the consequences: its own removal, new members, or a smaller quorum.
 */
function switchToConfig(raft: RaftState, config: TrackerConfig, progress: ProgressMap): ConfState {
  raft.tracker.use(config, progress);
  raft.logger.info(`${raft.hexId} switched to configuration ${config.toString()}`);
  const state = config.confState();
  const own = raft.tracker.get(raft.id);
  raft.isLearner = own?.isLearner ?? false;

  if (raft.state !== StateType.StateLeader) return state;
  if (own === undefined || raft.isLearner) {
    // The leader was removed or demoted. Without stepDownOnRemoval it remains leader until another node is elected.
    if (raft.config.stepDownOnRemoval) becomeFollower(raft, raft.term, NONE);
    return state;
  }
  if (state.voters.length === 0) return state;

  if (raft.maybeCommit()) {
    // The commit index advanced under the new quorum. Notify the followers.
    broadcastAppend(raft);
  } else {
    // Probe new members now instead of at the next heartbeat.
    for (const member of raft.tracker.members) if (member.id !== raft.id) maybeSendAppend(raft, member, false);
  }
  if (raft.leadTransferee !== NONE && !config.voters.has(raft.leadTransferee)) raft.leadTransferee = NONE;
  return state;
}
