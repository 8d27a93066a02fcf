/**
 * Logs and exports metrics about members that are catching up with the Raft log. A leader monitors its followers, and a
 * follower monitors itself.
 */
import { idHex } from "../../../base/bytes.ts";
import { CATCH_UP_PROBLEMS, catchUpText } from "../../../base/catch-up.ts";
import { NONE } from "../../raft/types.ts";
import {
  type CatchUpEvent,
  type CatchUpSample,
  CatchUpTracker,
  SAMPLE_MS,
} from "../../state/catch-up/catch-up-tracker.ts";
import type { MemberHost } from "../member-host.ts";
import { type Job, timerJob } from "../upkeep/job.ts";

/**
 * A follower counts as down once it has been silent for this many heartbeat intervals, and at least as many samples.
 */
const SILENT_BEATS = 3;

interface Watched {
  readonly tracker: CatchUpTracker;
  heardMs: number;
}

type CatchUpHost = Pick<
  MemberHost,
  | "appliedIndex"
  | "clock"
  | "config"
  | "isLeader"
  | "leader"
  | "logger"
  | "memberId"
  | "metrics"
  | "node"
  | "peers"
  | "snapshotFiles"
>;

export function catchUpWatch(member: CatchUpHost): Job {
  const { clock, config, metrics } = member;
  const silenceMs = SILENT_BEATS * Math.max(SAMPLE_MS, config.heartbeatIntervalMs);
  const watched = new Map<bigint, Watched>();
  return timerJob(clock, { periodMs: SAMPLE_MS }, () => {
    const { members, responders } = metrics.catchUp;
    const samples = member.isLeader ? followerSamples(member) : new Map([[member.memberId, ownSample(member)]]);
    for (const id of watched.keys()) if (!samples.has(id)) watched.delete(id);
    members.clear();
    for (const [id, sample] of samples) {
      const state = watched.get(id) ?? { tracker: new CatchUpTracker(), heardMs: Number.NEGATIVE_INFINITY };
      watched.set(id, state);
      if (responders.has(id) || id === member.memberId) state.heardMs = sample.atMs;
      const isConnected = sample.isConnected && sample.atMs - state.heardMs < silenceMs;
      const event = state.tracker.step({ ...sample, isConnected });
      if (state.tracker.current !== undefined) members.set(id, state.tracker.current);
      if (event !== undefined) log(member, id, event);
    }
    responders.clear();
  });
}

function followerSamples({ clock, memberId, metrics, node, peers }: CatchUpHost): Map<bigint, CatchUpSample> {
  const [atMs, commitIndex] = [clock.now(), node.basicStatus().hardState.commit];
  const samples = new Map<bigint, CatchUpSample>();
  node.withProgress(({ id, match }) => {
    if (id === memberId) return;
    const transfer = metrics.catchUp.sending.get(id);
    const isConnected = peers.activeSinceMs(id) !== undefined;
    samples.set(id, { atMs, commitIndex, index: match === 0 ? undefined : match, isConnected, transfer });
  });
  return samples;
}

function ownSample({ appliedIndex, clock, leader, metrics, node, snapshotFiles }: CatchUpHost): CatchUpSample {
  return {
    atMs: clock.now(),
    commitIndex: Math.max(metrics.catchUp.leaderCommitIndex, node.basicStatus().hardState.commit),
    index: appliedIndex,
    isConnected: leader !== NONE,
    transfer: snapshotFiles.databases.transfer,
    isInstalling: metrics.snapshotApplyInProgress > 0 || node.pendingSnapshotIndex > appliedIndex,
  };
}

function log({ logger, memberId }: CatchUpHost, id: bigint, event: CatchUpEvent): void {
  const subject = id === memberId ? "this member" : "a follower";
  const named = { [id === memberId ? "local-member-id" : "remote-peer-id"]: idHex(id) };
  if (event.kind === "level") {
    // A follower cannot be sure that it has caught up: append messages delayed by a slow link carry an old commit
    // index.
    logger.info(`${subject} has caught up${id === memberId ? " with the entries that it knows of" : ""}`, named);
    return;
  }
  const fields = { ...named, progress: catchUpText(event.catchUp) };
  if (event.kind === "progress") logger.info(`${subject} is catching up`, fields);
  else {
    const advice = { cause: event.problem, "next-step": CATCH_UP_PROBLEMS[event.problem] };
    logger.warn(`${subject} is behind and not gaining`, { ...fields, ...advice });
  }
}
