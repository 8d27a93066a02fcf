/** Parameters of a raft node and their validation. */
import { AssertionError } from "../../base/assert.ts";
import type { OlderEntries } from "./older-entries.ts";
import type { RaftLogger } from "./raft-logger.ts";
import type { Storage } from "./storage.ts";
import { isLocalMessageTarget, NO_LIMIT, NONE } from "./types.ts";

/** How the leader confirms its leadership before it serves a linearizable read. */
export const ReadOnlyOption = {
  /** Confirms leadership with a quorum. This is the default. */
  ReadOnlySafe: 0,
  /** Relies on the leader lease. Unbounded clock drift can cause stale reads. Requires checkQuorum. */
  ReadOnlyLeaseBased: 1,
} as const;
export type ReadOnlyOption = (typeof ReadOnlyOption)[keyof typeof ReadOnlyOption];

export interface Config {
  /** The ID of this node. It must not be 0 or the ID of a local storage thread. */
  readonly id: bigint;
  /**
   * Ticks without a leader before a follower campaigns. The actual timeout is random in [electionTick, 2 *
   * electionTick). Ten times heartbeatTick is a good value.
   */
  readonly electionTick: number;
  /** Ticks between heartbeats of a leader. */
  readonly heartbeatTick: number;
  /** The stable storage: the persisted log, hard state and snapshot. Raft only reads from it. */
  readonly storage: Storage;
  /**
   * Supplies entries that were compacted from `storage`, for a lagging follower. If unset, the leader sends a snapshot
   * instead.
   */
  readonly olderEntries?: OlderEntries | undefined;
  /** Returns a uniformly random integer in [0, bound). Used to randomize election timeouts. */
  readonly randomInt: (bound: number) => number;
  readonly logger: RaftLogger;
  /**
   * For a restart: the last index that the state machine has applied. Entries up to this index are not returned for
   * applying again.
   */
  readonly applied?: number;
  /**
   * If true, storage work is requested with MsgStorageAppend and MsgStorageApply messages, instead of through the
   * fields of Ready and advance().
   */
  readonly asyncStorageWrites?: boolean;
  /**
   * With asyncStorageWrites: committed entries are returned for applying before this node's own storage has them, up to
   * the next configuration change. The application must not persist their effects before the entries. As a leader, the
   * node keeps sending to a follower whose heartbeat responses report in `index` what it has received.
   */
  readonly applyUnstableEntries?: boolean;
  /** Maximum bytes of entries per append message. 0 means one entry per message. */
  readonly maxSizePerMsg: number;
  /**
   * Maximum bytes of committed entries that were returned in a Ready and are not applied yet. Unset or 0:
   * maxSizePerMsg.
   */
  readonly maxCommittedSizePerReady?: number;
  /** Payload bytes of uncommitted entries beyond which a leader drops proposals. Unset or 0: no limit. */
  readonly maxUncommittedEntriesSize?: number;
  /** Maximum number of unacknowledged append messages per follower. */
  readonly maxInflightMsgs: number;
  /** Maximum unacknowledged payload bytes per follower. Unset or 0: no limit. */
  readonly maxInflightBytes?: number;
  /**
   * Overhead in bytes that each entry counts against maxInflightBytes, in addition to its payload. Unset: 0, as in
   * etcd-io/raft.
   */
  readonly inflightEntryBytes?: number;
  /**
   * If true, the leader steps down when it has not heard from a quorum for an election timeout, and voters ignore
   * candidates while they have an active leader.
   */
  readonly checkQuorum?: boolean;
  /** If true, a node runs a pre-vote before it starts an election (Raft thesis, 9.6). */
  readonly preVote?: boolean;
  readonly readOnlyOption?: ReadOnlyOption;
  /** If true, followers drop proposals instead of forwarding them to the leader. */
  readonly disableProposalForwarding?: boolean;
  /**
   * If true, proposed configuration changes are not checked against the active configuration. For applications that
   * serialize these changes themselves.
   */
  readonly disableConfChangeValidation?: boolean;
  /** If true, a leader that is removed or demoted steps down immediately. */
  readonly stepDownOnRemoval?: boolean;
  /**
   * With asyncStorageWrites: sends vote requests before the candidate's own term and vote are durable, as etcd-io/raft
   * does. This is unsafe (see RaftState.send), and only for comparing output with etcd-io/raft.
   */
  readonly earlyVoteRequests?: boolean;
}

/** A Config with all defaults filled in. */
export type ResolvedConfig = Required<Config>;

/**
 * Fills in the defaults. Throws AssertionError for an invalid configuration, which is a programming error and not a
 * user error.
 */
export function resolveConfig(config: Config): ResolvedConfig {
  const maxInflightBytes = config.maxInflightBytes ?? 0;
  const isLeaseBased = config.readOnlyOption === ReadOnlyOption.ReadOnlyLeaseBased;
  const problems: readonly (readonly [boolean, string])[] = [
    [config.id === NONE, "cannot use none as id"],
    [isLocalMessageTarget(config.id), "cannot use local target as id"],
    [!(config.heartbeatTick > 0), "heartbeat tick must be greater than 0"],
    [!(config.electionTick > config.heartbeatTick), "election tick must be greater than heartbeat tick"],
    [config.maxInflightMsgs <= 0, "max inflight messages must be greater than 0"],
    [
      maxInflightBytes !== 0 && maxInflightBytes < config.maxSizePerMsg,
      "max inflight bytes must be >= max message size",
    ],
    [
      isLeaseBased && config.checkQuorum !== true,
      "CheckQuorum must be enabled when ReadOnlyOption is ReadOnlyLeaseBased",
    ],
  ];
  const problem = problems.find(([isWrong]) => isWrong)?.[1];
  if (problem !== undefined) throw new AssertionError(problem);
  return {
    id: config.id,
    electionTick: config.electionTick,
    heartbeatTick: config.heartbeatTick,
    storage: config.storage,
    olderEntries: config.olderEntries,
    randomInt: config.randomInt,
    logger: config.logger,
    applied: config.applied ?? 0,
    asyncStorageWrites: config.asyncStorageWrites ?? false,
    applyUnstableEntries: config.applyUnstableEntries ?? false,
    maxSizePerMsg: config.maxSizePerMsg,
    // The default is maxSizePerMsg, as in etcd-io/raft, where the two were once one parameter. A limit of 0 would block
    // all entries, while 1 allows one entry at a time.
    maxCommittedSizePerReady: config.maxCommittedSizePerReady || config.maxSizePerMsg || 1,
    maxUncommittedEntriesSize: config.maxUncommittedEntriesSize || NO_LIMIT,
    maxInflightMsgs: config.maxInflightMsgs,
    maxInflightBytes: maxInflightBytes || NO_LIMIT,
    inflightEntryBytes: config.inflightEntryBytes ?? 0,
    checkQuorum: config.checkQuorum ?? false,
    preVote: config.preVote ?? false,
    readOnlyOption: config.readOnlyOption ?? ReadOnlyOption.ReadOnlySafe,
    disableProposalForwarding: config.disableProposalForwarding ?? false,
    disableConfChangeValidation: config.disableConfChangeValidation ?? false,
    stepDownOnRemoval: config.stepDownOnRemoval ?? false,
    earlyVoteRequests: config.earlyVoteRequests ?? false,
  };
}
