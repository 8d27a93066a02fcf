/**
 * Decides when a member sends its clients to other members (ADR 0069): it cannot keep up, and it has evidence that a
 * quorum of the others can. A sickness that clients do not feel, such as a slow disk, is no reason.
 */

import { NONE } from "../../../etcd/raft/types.ts";
import type { Link } from "./health-report.ts";
import { type Cause, type ClusterHealth, isBetter, isCut, type MemberHealth, troublesOf } from "./sickness.ts";

export type ShedCause = Cause | "no-leader";

/** These slow down every request. */
const FELT: readonly Cause[] = ["cpu-starved", "network-slow"];
/** These do so only once the backlog of entries is full. */
const FELT_WITH_FULL_BACKLOG: readonly Cause[] = ["disk-full", "wal-stalled", "database-stalled", "disk-slow"];

// All times are in sample periods, which are 100 ms by default.
/** After an election, a member may hear of the leader a few heartbeats later than its peers. */
const NO_LEADER_PERIODS = 5;
/** A link that has been silent for longer is no evidence that its other end is alive. */
const FRESH_PERIODS = 3;
/** A starved leader is heard now and then, but not for this long without a gap. */
const STEADY_PERIODS = 20;
/** A member that has lost its load looks better than it is, and a lossy link has good moments. */
const RECOVERY_PERIODS = 50;
/** A peer still counts as well for this long, which outlasts a leadership transfer or a few lost reports. */
const DOUBT_PERIODS = 20;
/** The retries of refused calls have arrived by then, so that none is refused again. */
const PAUSE_PERIODS = 20;

/** The most samples for which a starved member hurries, and the time until it may again. */
const HURRIED_SAMPLES_MAX = 15;
const HURRY_PAUSE_PERIODS = 100;
/** Hurrying begins once a turn takes about four periods. With shorter ones, the tests finish without it. */
const HURRY_LAG_SHARE_MIN = 0.75;

export interface ShedInput {
  readonly nowMs: number;
  /** The first member is this one. */
  readonly cluster: ClusterHealth;
  readonly leader: bigint;
}

export type ShedStep =
  | { readonly action: "none" }
  | { readonly action: "start"; readonly cause: ShedCause }
  /** A member to which clients may have moved is no longer well, so they are let back and judged again. */
  | { readonly action: "readmit" }
  | { readonly action: "stop"; readonly reason: "recovered" | "others-unwell" };

const NO_STEP: ShedStep = { action: "none" };

export class ShedRule {
  #isShedding = false;
  #startsFromMs = 0;
  /** The samples since shedding started. */
  #samples = 0;
  /** The latest trouble, and when it was last seen. */
  #cause: ShedCause | undefined = undefined;
  #lastTroubleMs = 0;
  #hurriedSamples = 0;
  #lastHurryMs = 0;
  #lastLeader: bigint = NONE;
  #noLeaderSinceMs: number | undefined = undefined;
  /** While shedding: when each of the others was last known to be well. */
  readonly #lastWellMs: Map<bigint, number> = new Map();

  /**
   * Call after {@link next}. Returns true if a starved member should set replication aside until the next sample, to
   * test its clients: for the first two samples, and then while retries are awaited. That delays pinned clients, so it
   * is rationed.
   */
  hurries(nowMs: number, { members, periodMs }: ClusterHealth, awaitsRetries: boolean): boolean {
    if (!this.#isShedding || this.#cause !== "cpu-starved") return false;
    if (nowMs - this.#lastHurryMs >= HURRY_PAUSE_PERIODS * periodMs) this.#hurriedSamples = 0;
    const isEarly = this.#samples++ < 2;
    if (this.#hurriedSamples === 0 && members[0]!.vitals.lagShare < HURRY_LAG_SHARE_MIN) return false;
    if (!(isEarly || awaitsRetries) || this.#hurriedSamples >= HURRIED_SAMPLES_MAX) return false;
    this.#hurriedSamples++;
    this.#lastHurryMs = nowMs;
    return true;
  }

  /** Call once per sample period. */
  next({ nowMs, cluster, leader }: ShedInput): ShedStep {
    const { periodMs } = cluster;
    const own = cluster.members[0]!;
    const hasLeader = leader !== NONE && !isCut(own.links.get(leader), cluster);
    if (leader !== NONE) this.#lastLeader = leader;
    const felt = feltTroubleOf(own, cluster);
    if (hasLeader) this.#noLeaderSinceMs = undefined;
    if (hasLeader && felt === undefined && !this.#isShedding) return NO_STEP;
    const well = wellVoters(own, cluster, hasLeader || this.#lastLeader === own.id ? NONE : this.#lastLeader);
    const hasQuorum = (count: number): boolean => 2 * count > cluster.voterIds.length;
    // A former leader that hears every voter would hear a successor, so the others just still believe in this member.
    const isStillBelieved =
      this.#lastLeader === own.id && !cluster.voterIds.some((id) => own.links.get(id)?.upMs === 0);
    // An ordinary election does not count: only the time in which the others have a leader.
    this.#noLeaderSinceMs =
      !hasLeader && !isStillBelieved && hasQuorum(well.size) ? (this.#noLeaderSinceMs ?? nowMs) : undefined;
    const isLeaderless = nowMs - (this.#noLeaderSinceMs ?? nowMs) >= NO_LEADER_PERIODS * periodMs;
    const cause = felt ?? (isLeaderless ? "no-leader" : undefined);
    if (cause !== undefined) [this.#cause, this.#lastTroubleMs] = [cause, nowMs];

    if (!this.#isShedding) {
      if (cause === undefined || !hasQuorum(well.size) || nowMs < this.#startsFromMs) return NO_STEP;
      if (own.isLearner || !own.facts.isServing || !isClearlyWorse(own, cause, { cluster, well })) return NO_STEP;
      this.#isShedding = true;
      this.#samples = 0;
      for (const id of well) this.#lastWellMs.set(id, nowMs);
      return { action: "start", cause };
    }
    for (const id of well) this.#lastWellMs.set(id, nowMs);
    const before = this.#lastWellMs.size;
    for (const [id, wellMs] of this.#lastWellMs)
      if (nowMs - wellMs >= DOUBT_PERIODS * periodMs) this.#lastWellMs.delete(id);
    const hasRecovered = nowMs - this.#lastTroubleMs >= RECOVERY_PERIODS * periodMs;
    if (!hasRecovered && hasQuorum(this.#lastWellMs.size))
      return this.#lastWellMs.size < before ? { action: "readmit" } : NO_STEP;
    this.#isShedding = false;
    this.#lastWellMs.clear();
    this.#startsFromMs = nowMs + PAUSE_PERIODS * periodMs;
    return { action: "stop", reason: hasRecovered ? "recovered" : "others-unwell" };
  }
}

function feltTroubleOf(member: MemberHealth, cluster: ClusterHealth): Cause | undefined {
  return troublesOf(member, cluster).find(
    (cause) => FELT.includes(cause) || (member.facts.isBacklogFull && FELT_WITH_FULL_BACKLOG.includes(cause)),
  );
}

/**
 * The other voters that serve clients well. One that this member does not hear counts if a well voter hears it, since
 * the fault may be this member's own. `lostLeader` is the leader that this member has lost, if any. A peer keeps its
 * belief in a silent leader until the election timeout, so it must also have heard that leader steadily.
 */
function wellVoters(own: MemberHealth, cluster: ClusterHealth, lostLeader: bigint): Set<bigint> {
  const isFresh = (link: Link | undefined): boolean =>
    link !== undefined && link.upMs > 0 && link.silentMs <= FRESH_PERIODS * cluster.periodMs;
  const well = new Set<bigint>();
  for (const peer of cluster.members) {
    if (peer === own || peer.isLearner || !peer.hasReport) continue;
    const { facts } = peer;
    if (!facts.isServing) continue;
    const link = peer.links.get(lostLeader);
    const hearsLeader = link === undefined || (isFresh(link) && link.upMs >= STEADY_PERIODS * cluster.periodMs);
    if (!facts.hasLeader || !hearsLeader || feltTroubleOf(peer, cluster) !== undefined) {
      // grpc-go repeats a call only once, so two members must not both refuse it. The one with the lower ID may.
      if (peer.id < own.id) return new Set();
      continue;
    }
    if (facts.disk !== "intact" || facts.isOutOfSpace || facts.isBacklogFull) continue;
    if (!isFresh(own.links.get(peer.id))) continue;
    well.add(peer.id);
    for (const id of cluster.voterIds)
      if (!cluster.members.some((heard) => heard.id === id) && isFresh(peer.links.get(id))) well.add(id);
  }
  return well;
}

/** True if every well voter that reports is clearly free of this trouble, and has not merely missed its threshold. */
function isClearlyWorse(
  member: MemberHealth,
  cause: ShedCause,
  { cluster, well }: { readonly cluster: ClusterHealth; readonly well: ReadonlySet<bigint> },
): boolean {
  if (cause === "no-leader") return true;
  return cluster.members.every((peer) => !well.has(peer.id) || isBetter(peer, { member, cause }, cluster));
}
