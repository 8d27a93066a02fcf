/**
 * Decides whether a member is sick, and why. A full or damaged disk is a fact, and so is a WAL write that outlasts the
 * request timeout. Everything else is a comparison: a member is sick only if its trouble has lasted, and another voter
 * would clearly not have it in the same place. It is not enough that the other is on the good side of a threshold, or
 * has less to do. So no member is sick if all are equally slow, far apart, overloaded or on one busy disk.
 */
import type { Link, MemberFacts, Vitals } from "./health-report.ts";
import { WAKE_SHARE } from "./vitals-meter.ts";

/**
 * The causes, gravest first, and their grades. At grade 4 a member cannot write, at 3 it serves no keys, at 2 it serves
 * only what is intact, and at 1 it is slow, or useless to some member.
 */
export const GRADES = {
  "files-missing": 4,
  "disk-full": 4,
  "wal-stalled": 4,
  "database-stalled": 4,
  "data-differs": 3,
  "disk-damaged": 2,
  "cpu-starved": 1,
  "network-slow": 1,
  "disk-slow": 1,
  "link-cut": 1,
} as const;
export type Cause = keyof typeof GRADES;
const CAUSES = Object.keys(GRADES) as readonly Cause[];

export interface MemberHealth {
  readonly id: bigint;
  readonly isLearner: boolean;
  /**
   * False for etcd, which sends no reports. Of such a member, only the leader knows anything: how long it takes to
   * acknowledge entries.
   */
  readonly hasReport: boolean;
  /** How long ago the member measured all this. Absent for this member itself. */
  readonly ageMs?: number;
  readonly facts: MemberFacts;
  readonly vitals: Vitals;
  readonly links: ReadonlyMap<bigint, Link>;
  /** Known only on the leader: the member's last durable entry, and how long it has lagged (`ack-meter.ts`). */
  readonly progress?: { readonly match: number; readonly behindMs: number } | undefined;
}

export interface ClusterHealth {
  /** This member, and the peers that it currently hears. */
  readonly members: readonly MemberHealth[];
  /** All voters, heard or not. */
  readonly voterIds: readonly bigint[];
  readonly periodMs: number;
  readonly electionTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

export interface Trouble {
  readonly member: MemberHealth;
  readonly cause: Cause;
}

/** A difference is clear if one time is this many times the other. */
const CLEAR = 4;
const STARVED_SHARE_MIN = 0.75;
/** A member that is late or waits for a CPU for more than this share of its time is no better than a starved one. */
const WAIT_SHARE_MAX = 0.25;
/** A member that can get no more of a core than this is too close to being starved itself. */
const SUPPLY_SHARE_MIN = 1 / (1 + CLEAR);
/** A link is slow if this many of its recent samples are. */
const SLOW_SAMPLES_MIN = 2;
/** The slow samples of a member's links must span this many periods, which one short outage does not. */
const SLOW_SPAN_PERIODS = 8;
/** So many samples must be slow on some link. */
const SLOW_SAMPLES_TOTAL_MIN = 5;
/** A link that has become slow more often than this in the last minute is lossy too, and only lucky at the moment. */
const SLOW_SPELLS_MAX = 3;
/** A link is cut after this many periods of silence. */
export const CUT_PERIODS = 10;
/** Members reconnect to a restarted peer at different times, but within this many periods of each other. */
const RECONNECT_PERIODS = 100;

/** Returns the gravest cause for which `member` is sick, or undefined if it is not. */
export function sicknessOf(member: MemberHealth, cluster: ClusterHealth): Cause | undefined {
  return troublesOf(member, cluster).find(
    (cause) =>
      isFact({ member, cause }, cluster) ||
      cluster.members.some(
        (other) => other !== member && !other.isLearner && isBetter(other, { member, cause }, cluster),
      ),
  );
}

/** Returns the member's troubles, gravest first, whether or not the other members have them too. */
export function troublesOf(member: MemberHealth, cluster: ClusterHealth): Cause[] {
  return CAUSES.filter((cause) => hasTrouble(member, cause, cluster));
}

function isFact({ member, cause }: Trouble, cluster: ClusterHealth): boolean {
  if (cause === "wal-stalled") return member.vitals.logStallMs >= cluster.requestTimeoutMs;
  return cause === "files-missing" || cause === "disk-full" || cause === "data-differs" || cause === "disk-damaged";
}

export function hasTrouble(member: MemberHealth, cause: Cause, cluster: ClusterHealth): boolean {
  const { facts, vitals } = member;
  switch (cause) {
    case "files-missing":
      return facts.disk === "misplaced";
    case "disk-full":
      return facts.isOutOfSpace;
    case "wal-stalled":
      return vitals.logStallMs >= cluster.electionTimeoutMs;
    case "database-stalled":
      // Commits of the database are large, and no request waits for them until the backlog is full.
      return vitals.databaseStallMs >= (facts.isBacklogFull ? cluster.electionTimeoutMs : cluster.requestTimeoutMs);
    case "data-differs":
      return facts.disk === "outvoted";
    case "disk-damaged":
      return facts.disk === "damaged";
    case "cpu-starved":
      return vitals.starvedShare >= STARVED_SHARE_MIN;
    case "network-slow":
      return !facts.isWorkingHard && slowLinksMs(member, cluster) !== undefined;
    case "disk-slow":
      // A write also waits for the CPU, in the thread pool.
      return !facts.isWorkingHard && vitals.cpuWaitShare <= WAIT_SHARE_MAX && vitals.logUsualMs >= cluster.periodMs / 2;
    case "link-cut":
      return cluster.voterIds.some((id) => isCut(member.links.get(id), cluster));
  }
}

/** True if `other` is clearly free of the trouble that `member` has. */
export function isBetter(other: MemberHealth, { member, cause }: Trouble, cluster: ClusterHealth): boolean {
  const { vitals } = other;
  switch (cause) {
    case "wal-stalled":
      // Compare with the peak: if all disks are slow, some member has always just finished a write.
      return CLEAR * vitals.logPeakMs <= member.vitals.logStallMs;
    case "database-stalled":
      return CLEAR * vitals.databasePeakMs <= member.vitals.databaseStallMs;
    case "disk-slow":
      return CLEAR * Math.max(vitals.logMeanMs, vitals.logStallMs) <= member.vitals.logUsualMs;
    case "cpu-starved":
      return (
        other.hasReport &&
        // A starved member reads reports late. One from before its trouble does not show that the other has none.
        (other.ageMs ?? 0) <= Math.max(2 * cluster.periodMs, member.vitals.queuedMs - 2 * cluster.periodMs) &&
        vitals.starvedShare === 0 &&
        hasCpuToSpare(other) &&
        // On an overloaded machine an idle follower waits little, but still much longer than it runs.
        vitals.cpuWaitShare <= WAKE_SHARE + CLEAR * vitals.cpuUseShare &&
        // Under the same CPU limit it does not wait at all, as long as it has less to do.
        vitals.cpuSupplyShare >= Math.max(SUPPLY_SHARE_MIN, CLEAR * member.vitals.cpuSupplyShare)
      );
    case "network-slow":
      return hasCpuToSpare(other) && hasPromptQuorum(other, member, cluster);
    case "link-cut":
      // A member that is short of CPU reads its links late, so it cannot tell which of them are silent.
      return hasCpuToSpare(member) && hasCpuToSpare(other) && reachesMore(other, member, cluster);
    default:
      return !hasTrouble(other, cause, cluster);
  }
}

function hasCpuToSpare({ vitals }: MemberHealth): boolean {
  return Math.max(vitals.lagShare, vitals.cpuWaitShare) <= WAIT_SHARE_MAX;
}

export function isCut(link: Link | undefined, { periodMs }: Pick<ClusterHealth, "periodMs">): boolean {
  return link !== undefined && link.silentMs >= CUT_PERIODS * periodMs;
}

/** The number of other voters that a voter needs for a quorum. */
export function peersNeeded({ voterIds }: ClusterHealth): number {
  return voterIds.length >> 1;
}

/**
 * If the member has lastingly needed slow links to reach a quorum, returns the mean delay of the best of them. One slow
 * link is not enough, since its other end may be at fault.
 *
 * A round trip crosses a link in both directions, so both ends find a slow link slow. If the peer does not, the delay
 * was its own: it was stopped, starting, paused or busy.
 */
function slowLinksMs(member: MemberHealth, cluster: ClusterHealth): number | undefined {
  let prompt = 0;
  let slowSamples = 0;
  let delayMs = Number.POSITIVE_INFINITY;
  for (const id of cluster.voterIds) {
    const link = member.links.get(id);
    if (link === undefined || isCut(link, cluster)) continue;
    const peerLink = cluster.members.find((peer) => peer.id === id)?.links.get(member.id);
    if (!isSlow(link) || !isSlow(peerLink ?? link)) prompt++;
    else {
      slowSamples |= link.slowSamples;
      delayMs = Math.min(delayMs, link.delayMs);
    }
  }
  const spanPeriods = Math.clz32(slowSamples & -slowSamples) - Math.clz32(slowSamples);
  const isLasting = spanPeriods >= SLOW_SPAN_PERIODS && bitCount(slowSamples) >= SLOW_SAMPLES_TOTAL_MIN;
  return prompt < peersNeeded(cluster) && isLasting ? delayMs : undefined;
}

function isSlow(link: Link): boolean {
  return bitCount(link.slowSamples) >= SLOW_SAMPLES_MIN;
}

/** True if `other` reaches a quorum without `member`, over links that both of their ends find clearly faster. */
function hasPromptQuorum(other: MemberHealth, member: MemberHealth, cluster: ClusterHealth): boolean {
  const slowMs = slowLinksMs(member, cluster) ?? 0;
  const isPrompt = (link: Link | undefined): boolean =>
    link !== undefined &&
    link.upMs > 0 &&
    link.slowSamples === 0 &&
    link.slowSpells <= SLOW_SPELLS_MAX &&
    CLEAR * link.delayMs <= slowMs;
  const reached = cluster.members.filter(
    (third) =>
      third !== member &&
      !third.isLearner &&
      isPrompt(other.links.get(third.id)) &&
      isPrompt(third.links.get(other.id)),
  );
  return reached.length >= peersNeeded(cluster);
}

/** True if `other` reaches every voter that `member` does, and one that `member` is cut off from. */
function reachesMore(other: MemberHealth, member: MemberHealth, cluster: ClusterHealth): boolean {
  let gains = false;
  for (const id of cluster.voterIds) {
    const own = member.links.get(id);
    const theirs = other.links.get(id);
    if (id === other.id) {
      if (isCut(own, cluster)) return false;
    } else if (own === undefined || !isCut(own, cluster)) {
      if (!(theirs !== undefined && theirs.upMs > 0)) return false;
    } else if (theirs !== undefined) {
      // The other's link must have outlived this one. If it came up later, the peer has restarted or the network has
      // healed, and this member may be about to reconnect too.
      gains ||= theirs.upMs >= Math.min(own.silentMs, RECONNECT_PERIODS * cluster.periodMs);
    }
  }
  return gains;
}

function bitCount(bits: number): number {
  let count = 0;
  for (let rest = bits; rest !== 0; rest &= rest - 1) count++;
  return count;
}
