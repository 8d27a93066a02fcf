/**
 * The rule by which a sick leader hands the leadership to the healthiest voter.
 * DIVERGES: etcd's leader stays for as long as a majority responds to its heartbeats (ADR 0032).
 *
 * A successor must be clearly free of the leader's trouble, and must have no trouble of its own that is as grave. Every
 * new leader extends all leases, so transfers are rare even if the trouble follows the leadership or comes and goes: a
 * member that has handed over rests, and both its rest and the pause between its attempts double each time.
 */
import {
  type Cause,
  type ClusterHealth,
  GRADES,
  isBetter,
  isCut,
  type MemberHealth,
  peersNeeded,
  type Trouble,
  troublesOf,
} from "./sickness.ts";

/** The attempts of one member to hand over. */
export interface Handovers {
  /** The IDs of the successors, in the order in which they were last asked. */
  readonly asked: readonly bigint[];
  readonly count: number;
  readonly lastMs: number;
}

export interface Handover {
  readonly to: bigint;
  readonly cause: Cause;
}

export const NO_HANDOVERS: Handovers = { asked: [], count: 0, lastMs: Number.NEGATIVE_INFINITY };

const REST_MS_MIN = 60_000;
const REST_MS_MAX = 3_600_000;
const PAUSE_MS_MAX = 60_000;
/** A successor must have been heard within this many periods, or its report may be older than a common fault. */
const SILENT_PERIODS_MAX = 2;
/** No write is accepted while the successor catches up, so it may be at most this many periods behind. */
const BEHIND_PERIODS_MAX = 4;

/** Returns the transfer that `leader` should start now, if any. */
export function chooseSuccessor(
  leader: MemberHealth,
  cluster: ClusterHealth,
  { past, nowMs }: { readonly past: Handovers; readonly nowMs: number },
): Handover | undefined {
  if (nowMs - past.lastMs < Math.min(PAUSE_MS_MAX, cluster.electionTimeoutMs * 2 ** (past.count - 1))) return undefined;
  for (const cause of troublesOf(leader, cluster)) {
    const [best] = cluster.members
      .filter((other) => other !== leader && isFit(other, { member: leader, cause }, cluster))
      .map((other) => ({ to: other.id, rank: rankOf(other, cluster, past) }))
      .sort((a, b) => a.rank.reduce((order, value, i) => order || value - b.rank[i]!, 0));
    if (best !== undefined) return { to: best.to, cause };
  }
  return undefined;
}

export function afterHandover(past: Handovers, { to }: Handover, nowMs: number): Handovers {
  const { asked, count } = nowMs - past.lastMs > 2 * restMs(past) ? NO_HANDOVERS : past;
  return { asked: [...asked.filter((id) => id !== to), to], count: count + 1, lastMs: nowMs };
}

export function isResting(past: Handovers, nowMs: number): boolean {
  return nowMs - past.lastMs < restMs(past);
}

function restMs({ count }: Handovers): number {
  return Math.min(REST_MS_MAX, REST_MS_MIN * 2 ** (count - 1));
}

function isFit(other: MemberHealth, trouble: Trouble, cluster: ClusterHealth): boolean {
  const { member: leader, cause } = trouble;
  const { periodMs } = cluster;
  const { facts, progress } = other;
  if (other.isLearner || progress === undefined) return false;
  // A starved leader completes few round trips, so `isBetter()` goes by the age of the report instead.
  const silentMs = cause === "cpu-starved" ? 0 : (leader.links.get(other.id)?.silentMs ?? 0);
  if (silentMs > SILENT_PERIODS_MAX * periodMs) return false;
  if (gradeOf(other, cluster) >= GRADES[cause] || !isBetter(other, trouble, cluster)) return false;
  const isReady = facts.isServing && !facts.isBacklogFull && progress.behindMs <= BEHIND_PERIODS_MAX * periodMs;
  // A stall is worth a voter's rest only once requests would have timed out.
  const isWorthIt = (stallMs: number): boolean => !facts.isResting || stallMs >= cluster.requestTimeoutMs;
  switch (cause) {
    case "files-missing":
    case "disk-full":
      return true;
    case "data-differs":
    case "disk-damaged":
      return progress.behindMs <= BEHIND_PERIODS_MAX * periodMs;
    case "database-stalled":
      return isWorthIt(leader.vitals.databaseStallMs);
    case "wal-stalled":
      // A voter that has written no more than the leader may be on the same disk, with nothing to write.
      return (
        progress.match > (leader.progress?.match ?? 0) &&
        isWorthIt(leader.vitals.logStallMs) &&
        hasQuorumWithout(trouble, other, cluster)
      );
    case "link-cut":
      return isReady && !facts.isResting;
    case "cpu-starved":
    case "network-slow":
    case "disk-slow":
      return isReady && !facts.isResting && hasQuorumWithout(trouble, other, cluster);
  }
}

/** The grade of the member's gravest trouble, or 0. A cut link does not count, since its other end may just be down. */
function gradeOf(member: MemberHealth, cluster: ClusterHealth): number {
  const cause = troublesOf(member, cluster).find((each) => each !== "link-cut");
  return cause === undefined ? 0 : GRADES[cause];
}

/**
 * True if `other` has a quorum of voters that are free of the leader's trouble. Otherwise every write would still wait
 * for a member that has it, and so would the election.
 */
function hasQuorumWithout(trouble: Trouble, other: MemberHealth, cluster: ClusterHealth): boolean {
  const helpers = cluster.members.filter(
    (third) =>
      third !== trouble.member &&
      third !== other &&
      !third.isLearner &&
      !isCut(other.links.get(third.id), cluster) &&
      gradeOf(third, cluster) < GRADES["wal-stalled"] &&
      // The successor's own report is recent, and a starved leader may take long to read another one.
      isBetter({ ...third, ageMs: 0 }, trouble, cluster),
  );
  return helpers.length >= peersNeeded(cluster);
}

/** The sort keys of a successor, most important first. Lower is better. */
function rankOf(member: MemberHealth, cluster: ClusterHealth, past: Handovers): number[] {
  const { id, facts, progress, links } = member;
  return [
    gradeOf(member, cluster),
    past.asked.indexOf(id),
    facts.isServing ? 0 : 1,
    cluster.voterIds.filter((voter) => isCut(links.get(voter), cluster)).length,
    facts.isResting ? 1 : 0,
    progress?.behindMs ?? 0,
    // A member with reports can hand over in its turn.
    member.hasReport ? 0 : 1,
    -(progress?.match ?? 0),
  ];
}
