/**
 * Samples this member's health once per period, exchanges reports with its peers, and keeps the resulting view of the
 * cluster (ADR 0032). The meters and the rules are in `features/health/rules`. Nothing here is on the path of a
 * request.
 */

import type { Timer } from "../../base/io/clock.ts";
import { requestTimeoutMs } from "../../etcd/member/config/member-config.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { PeerHealth } from "../../etcd/member/roles.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import { NONE } from "../../etcd/raft/types.ts";
import type { DiskState } from "../../etcd/state/corruption/disk-state.ts";
import { AckMeter } from "./rules/ack-meter.ts";
import {
  decodeReport,
  encodeReport,
  type HealthReport,
  type Link,
  type MemberFacts,
  NO_VITALS,
  PLAIN_FACTS,
  type Vitals,
} from "./rules/health-report.ts";
import { LINK_SAMPLES, LinkMeter } from "./rules/link-meter.ts";
import { mayWaitForQuorum } from "./rules/quorum-wait.ts";
import { Samples } from "./rules/samples.ts";
import { type Cause, type ClusterHealth, type MemberHealth, sicknessOf } from "./rules/sickness.ts";
import { VitalsMeter } from "./rules/vitals-meter.ts";

/** A short heartbeat interval does not make the rules more sensitive. */
const PERIOD_MS_MIN = 100;
/** From this rate of writes (1 MB/s), a leader's links and disk may be slow only because they are full. */
const BULK_BYTES_PER_MS = 1000;
/** A peer that has been connected for this many sample periods without a report will send none. */
const REPORT_PERIODS = 5;

export type HealthHost = Pick<
  MemberHost,
  | "clock"
  | "config"
  | "damage"
  | "isLeader"
  | "isStopping"
  | "leader"
  | "memberId"
  | "metrics"
  | "misplacement"
  | "node"
  | "outOfSpace"
  | "peers"
  | "slowness"
  | "state"
> & {
  readonly isPublished: boolean;
  readonly defragmentation: { readonly isRunning: boolean };
  readonly raft: {
    readonly log: { readonly bytesWritten: number };
    readonly driver: { readonly isHeldByDisk: boolean; writeStallMs(): number };
  };
};

export class HealthMonitor implements Job, PeerHealth {
  /** The time between two samples, and between two reports. */
  readonly periodMs: number;
  /** Called after each sample, when {@link cluster} is new. */
  readonly onSample: Set<() => void> = new Set();
  /** Set while this member should not be chosen as leader, because it has recently handed over. */
  isResting = false;
  readonly #member: HealthHost;
  readonly #vitals: VitalsMeter;
  readonly #links: Map<bigint, LinkMeter> = new Map();
  readonly #acks: Map<bigint, AckMeter> = new Map();
  readonly #writtenBytes: Samples = new Samples(LINK_SAMPLES);
  #writtenBytesTotal = 0;
  #sampledMs = Number.NEGATIVE_INFINITY;
  #cluster: ClusterHealth;
  #sickness: Cause | undefined = undefined;
  #timer: Timer | undefined = undefined;

  constructor(member: HealthHost) {
    this.#member = member;
    this.periodMs = Math.max(PERIOD_MS_MIN, member.config.heartbeatIntervalMs);
    this.#vitals = new VitalsMeter(this.periodMs);
    const own = {
      ...silentMember(member.memberId, false),
      facts: { ...PLAIN_FACTS, hasLeader: false, isServing: false },
    };
    this.#cluster = this.#clusterOf([own], []);
  }

  start(): void {
    const { clock, peers } = this.#member;
    peers.onReports?.((from, bytes) => {
      const report = decodeReport(bytes);
      const meter = this.#links.get(from);
      if (report === undefined || meter === undefined) return;
      const nowMs = clock.now();
      meter.received(report, nowMs);
      // A starved process takes long to reach its timers, and by then this report would be old.
      const isOverdue = nowMs - this.#sampledMs >= 2 * this.periodMs;
      if (isOverdue && !this.#member.isStopping && meter.ageMs(nowMs) <= 1.5 * this.periodMs) this.#sample();
    });
    this.#timer = clock.setRepeating(this.periodMs, () => this.#sample());
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** This member first, and then the peers whose links are up, as of the last sample. */
  get cluster(): ClusterHealth {
    return this.#cluster;
  }

  /** This member's health at the last sample. */
  get own(): MemberHealth {
    return this.#cluster.members[0]!;
  }

  /** Why this member was sick at the last sample, or undefined if it was not. */
  get sickness(): Cause | undefined {
    return this.#sickness;
  }

  diskOf(id: bigint): DiskState | undefined {
    const { clock, peers } = this.#member;
    const connectedMs = clock.now() - (peers.activeSinceMs(id) ?? Number.POSITIVE_INFINITY);
    const isSilent = connectedMs >= REPORT_PERIODS * this.periodMs;
    return this.#reportOf(id)?.report.facts.disk ?? (isSilent ? "intact" : undefined);
  }

  isServing(id: bigint): boolean {
    return this.#reportOf(id)?.report.facts.isServing ?? true;
  }

  /** True if the member reports that its WAL has stalled: for the request timeout, or while another voter's has not. */
  isStalled(id: bigint): boolean {
    const member = this.#cluster.members.find((each) => each.id === id);
    return member?.hasReport === true && sicknessOf(member, this.#cluster) === "wal-stalled";
  }

  mayWaitForQuorum(ticksSincePostponed: number): boolean {
    const { config, state } = this.#member;
    const peers = state.cluster
      .votingMembers()
      .flatMap(({ id }) => this.#reportOf(id) ?? [])
      .map(({ report, ageMs }) => ({ vitals: report.vitals, ageMs }));
    return mayWaitForQuorum({
      reports: [{ vitals: this.own.vitals, ageMs: 0 }, ...peers],
      ticksSincePostponed,
      electionTicks: config.electionTicks,
      tickMs: config.heartbeatIntervalMs,
    });
  }

  /** A peer's latest report, however old. Undefined for etcd. */
  #reportOf(id: bigint): { readonly report: HealthReport; readonly ageMs: number } | undefined {
    const meter = this.#links.get(id);
    return meter?.report && { report: meter.report, ageMs: this.#member.clock.now() - meter.heardMs };
  }

  #sample(): void {
    const { clock, memberId, metrics, peers, raft, slowness, state } = this.#member;
    const nowMs = clock.now();
    if (nowMs - this.#sampledMs < this.periodMs / 2) return;
    this.#sampledMs = nowMs;
    const all = state.cluster.members();
    const vitals = this.#vitals.sample({
      nowMs,
      cpu: all.length > 1 ? slowness.readCpu() : undefined,
      logStallMs: raft.driver.writeStallMs(),
      logSyncMs: metrics.waits.takeLongestSyncMs(),
      databaseStallMs: state.backend.stallMs(),
    });
    const facts = this.#facts();
    const links = new Map<bigint, Link>();
    const isLearner = state.cluster.isLocalMemberLearner;
    const members: MemberHealth[] = [{ id: memberId, isLearner, hasReport: true, facts, vitals, links }];
    const { ownDelay } = this.#vitals;
    const voterIds: bigint[] = [];
    for (const { id, isLearner } of all) {
      if (!isLearner) voterIds.push(id);
      if (id === memberId) continue;
      const meter = this.#links.get(id) ?? new LinkMeter(memberId, this.periodMs);
      this.#links.set(id, meter);
      const link = meter.sample({ nowMs, ownDelay, activeSinceMs: peers.activeSinceMs(id) });
      links.set(id, link);
      if (link.upMs === 0) continue;
      const { report } = meter;
      members.push(
        report === undefined
          ? silentMember(id, isLearner)
          : {
              id,
              isLearner,
              hasReport: true,
              ageMs: meter.ageMs(nowMs),
              facts: report.facts,
              vitals: report.vitals,
              links: report.links,
            },
      );
    }
    if (this.#links.size > links.size) for (const id of this.#links.keys()) if (!links.has(id)) this.#links.delete(id);
    this.#cluster = this.#clusterOf(this.#withProgress(members), voterIds);
    this.#sickness = sicknessOf(this.own, this.#cluster);
    for (const listener of this.onSample) listener();
    if (links.size === 0) return;
    peers.sendReport?.(encodeReport({ sentMs: nowMs, periodMs: this.periodMs, facts, vitals, links }));
  }

  /** Adds what Raft knows of the members, if this one leads. */
  #withProgress(members: MemberHealth[]): MemberHealth[] {
    const { isLeader, node } = this.#member;
    if (!isLeader) this.#acks.clear();
    else
      node.withProgress(({ id, match }) => {
        const meter = this.#acks.get(id) ?? new AckMeter(this.periodMs);
        this.#acks.set(id, meter);
        meter.sample({ match, lastIndex: node.lastIndex });
        const at = members.findIndex((member) => member.id === id);
        const member = members[at];
        if (member === undefined) return;
        const vitals = member.hasReport ? member.vitals : meter.vitals;
        members[at] = { ...member, vitals, progress: { match, behindMs: meter.behindMs } };
      });
    return members;
  }

  #facts(): MemberFacts {
    const member = this.#member;
    const { log, driver } = member.raft;
    this.#writtenBytes.add(log.bytesWritten - this.#writtenBytesTotal);
    this.#writtenBytesTotal = log.bytesWritten;
    return {
      disk: diskStateOf(member),
      isOutOfSpace: member.outOfSpace,
      hasLeader: member.leader !== NONE,
      isServing: member.isPublished && !member.isStopping,
      isBacklogFull: driver.isHeldByDisk || member.state.backend.isBehind,
      isWorkingHard: member.defragmentation.isRunning || this.#writtenBytes.mean >= BULK_BYTES_PER_MS * this.periodMs,
      isResting: this.isResting,
    };
  }

  #clusterOf(members: readonly MemberHealth[], voterIds: readonly bigint[]): ClusterHealth {
    const { config } = this.#member;
    return {
      members,
      voterIds,
      periodMs: this.periodMs,
      electionTimeoutMs: config.electionTicks * config.heartbeatIntervalMs,
      requestTimeoutMs: requestTimeoutMs(config),
    };
  }
}

function diskStateOf({ damage, misplacement }: HealthHost): DiskState {
  if (misplacement !== undefined) return "misplaced";
  return damage.isOutvoted ? "outvoted" : damage.current === undefined ? "intact" : "damaged";
}

/** Nothing is known of the disk of a member without reports, so no other disk is clearly slower. */
const UNKNOWN_VITALS: Vitals = {
  ...NO_VITALS,
  logMeanMs: Number.POSITIVE_INFINITY,
  logPeakMs: Number.POSITIVE_INFINITY,
  databasePeakMs: Number.POSITIVE_INFINITY,
};

/** A member that sends no reports. */
function silentMember(id: bigint, isLearner: boolean): MemberHealth {
  return { id, isLearner, hasReport: false, facts: PLAIN_FACTS, vitals: UNKNOWN_VITALS, links: new Map() };
}
