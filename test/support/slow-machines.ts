/**
 * A coarse model of members on slow machines, which drives the real meters and rules of `features/health/rules` and
 * `features/health/rules`. It has no Raft: member 1 leads throughout.
 *
 * A member's event loop is a queue of work. A sample, a report and a finished write each wait for the work before them,
 * and so for the CPU.
 */
import { type HealthReport, type Link, PLAIN_FACTS } from "../../src/features/health/rules/health-report.ts";
import { chooseSuccessor, NO_HANDOVERS } from "../../src/features/health/rules/leader-choice.ts";
import { LinkMeter } from "../../src/features/health/rules/link-meter.ts";
import { ShedRule } from "../../src/features/health/rules/shed-rule.ts";
import { type ClusterHealth, type MemberHealth, sicknessOf } from "../../src/features/health/rules/sickness.ts";
import { VitalsMeter } from "../../src/features/health/rules/vitals-meter.ts";
import type { Prng } from "./prng.ts";

export interface Machine {
  /** The share of a core that the member wants. */
  readonly demand: number;
  /** The share that its neighbours leave it, on average. */
  readonly share: number;
  /** The share to which its control group is limited, in each period of 100 ms. */
  readonly limit: number;
  /** The mean duration of a WAL write. */
  readonly writeMs: number;
  /** The mean time that a report from or to it takes. The slower end of a link counts. */
  readonly transitMs: number;
}

export const WELL: Machine = { demand: 0.1, share: 1, limit: 1, writeMs: 2, transitMs: 1 };

export interface Action {
  /** Since the machines became slow. */
  readonly atMs: number;
  readonly text: string;
}

const STEP_MS = 5;
const PERIOD_MS = 100;
const WELL_MS = 3000;
/** The CPU time that a sample or a report takes. */
const EVENT_MS = 0.1;

class Member {
  readonly id: bigint;
  readonly links: Map<bigint, LinkMeter> = new Map();
  /** By sender, in order, as over TCP. */
  readonly inbox: Map<bigint, { readonly atMs: number; readonly report: HealthReport }[]> = new Map();
  readonly shedding: ShedRule = new ShedRule();
  machine: Machine;
  onSample: (nowMs: number) => void = () => undefined;
  readonly #prng: Prng;
  readonly #vitals: VitalsMeter = new VitalsMeter(PERIOD_MS);
  readonly #events: { readonly afterMs: number; readonly run: (nowMs: number) => void }[] = [];
  readonly #phaseMs: number;
  /** The most work that one iteration of the event loop takes on. */
  readonly #iterationMs: number;
  #wantedMs = 0;
  #ranMs = 0;
  #waitMs = 0;
  #quotaMs = PERIOD_MS;
  #luck = 1;
  #load = 1;
  #timerMs: number;
  #write = { startMs: 0, endMs: 0 };
  #syncMs = 0;

  constructor(id: bigint, machine: Machine, prng: Prng) {
    this.id = id;
    this.machine = machine;
    this.#prng = prng;
    this.#phaseMs = STEP_MS * prng.integer(PERIOD_MS / STEP_MS);
    this.#timerMs = prng.integer(PERIOD_MS);
    this.#iterationMs = prng.pick([2, 5, 10]);
  }

  step(nowMs: number): void {
    const { demand, share, limit } = this.machine;
    if (nowMs % PERIOD_MS === this.#phaseMs) this.#quotaMs = Math.min(0, this.#quotaMs) + limit * PERIOD_MS;
    // The luck with the neighbours and the load each last about a quarter of a second.
    if (this.#prng.chance(0.02)) this.#luck = noise(this.#prng);
    if (this.#prng.chance(0.02)) this.#load = 2 * this.#prng.next();
    if (this.#wantedMs - this.#ranMs < this.#iterationMs) this.#wantedMs += demand * this.#load * STEP_MS;
    this.#queueEvents(nowMs);
    const speed = this.#quotaMs <= 0 ? 0 : share === 1 ? 1 : Math.min(1, share * this.#luck);
    const ranMs = Math.min(this.#wantedMs - this.#ranMs, speed * STEP_MS);
    this.#waitMs += (speed === 0 ? STEP_MS : ranMs / speed) - ranMs;
    this.#ranMs += ranMs;
    this.#quotaMs -= ranMs;
    while (speed > 0 && (this.#events[0]?.afterMs ?? Number.POSITIVE_INFINITY) <= this.#ranMs + 1e-6)
      this.#events.shift()!.run(nowMs);
  }

  /** Returns this member's health and its peers', as `HealthMonitor` does. */
  sample(nowMs: number): MemberHealth[] {
    const vitals = this.#vitals.sample({
      nowMs,
      cpu: { waitMs: this.#waitMs, ranMs: this.#ranMs, limit: this.machine.limit },
      logStallMs: nowMs - this.#write.startMs,
      logSyncMs: this.#syncMs,
      databaseStallMs: 0,
    });
    this.#syncMs = 0;
    const links = new Map<bigint, Link>();
    // The followers are as fit to lead as Raft can show them to be.
    const plain = { isLearner: false, hasReport: true, facts: PLAIN_FACTS, progress: { match: 2, behindMs: 0 } };
    const members: MemberHealth[] = [{ ...plain, id: this.id, vitals, links, progress: { match: 1, behindMs: 0 } }];
    for (const [id, meter] of this.links) {
      links.set(id, meter.sample({ nowMs, ownDelay: this.#vitals.ownDelay, activeSinceMs: 0 }));
      if (links.get(id)!.upMs > 0 && meter.report !== undefined)
        members.push({ ...plain, ...meter.report, id, ageMs: meter.ageMs(nowMs) });
    }
    return members;
  }

  #queueEvents(nowMs: number): void {
    if (nowMs >= this.#timerMs) {
      this.#timerMs = Number.POSITIVE_INFINITY;
      this.#queue(EVENT_MS, (atMs) => {
        this.#timerMs = atMs + PERIOD_MS;
        this.onSample(atMs);
      });
    }
    if (nowMs >= this.#write.endMs) {
      this.#write.endMs = Number.POSITIVE_INFINITY;
      this.#queue(0, (atMs) => {
        this.#syncMs = Math.max(this.#syncMs, atMs - this.#write.startMs);
        this.#write = { startMs: atMs, endMs: atMs + this.machine.writeMs * noise(this.#prng) };
      });
    }
    for (const [id, reports] of this.inbox)
      while (reports.length > 0 && reports[0]!.atMs <= nowMs) {
        const { report } = reports.shift()!;
        this.#queue(EVENT_MS, (atMs) => this.links.get(id)!.received(report, atMs));
      }
  }

  #queue(costMs: number, run: (nowMs: number) => void): void {
    this.#wantedMs += costMs;
    this.#events.push({ afterMs: this.#wantedMs, run });
  }
}

/** A factor from 0.6 to 1.6. */
function noise(prng: Prng): number {
  return 1.6 ** (2 * prng.next() - 1);
}

/**
 * Runs one member on each machine, after three seconds on machines that are well. Returns the first handover and the
 * first start of shedding of each member.
 */
export function actionsOn(machines: readonly Machine[], prng: Prng, forMs: number): Action[] {
  const members = machines.map(({ demand }, at) => new Member(BigInt(at + 1), { ...WELL, demand }, prng));
  const voterIds = members.map(({ id }) => id);
  const actions = new Map<string, Action>();
  for (const member of members) {
    const peers = members.filter((peer) => peer !== member);
    for (const { id } of peers) {
      member.links.set(id, new LinkMeter(member.id, PERIOD_MS));
      member.inbox.set(id, []);
    }
    member.onSample = (nowMs) => {
      const times = { periodMs: PERIOD_MS, electionTimeoutMs: 1000, requestTimeoutMs: 7000 };
      const cluster: ClusterHealth = { members: member.sample(nowMs), voterIds, ...times };
      const own = cluster.members[0]!;
      const act = (what: string, cause: string): unknown =>
        actions.has(what) || actions.set(what, { atMs: nowMs - WELL_MS, text: `${what}: ${cause}` });
      if (member.id === 1n && sicknessOf(own, cluster) !== undefined) {
        const handover = chooseSuccessor(own, cluster, { past: NO_HANDOVERS, nowMs });
        if (handover !== undefined) act("handover", handover.cause);
      }
      const step = member.shedding.next({ nowMs, cluster, leader: 1n });
      if (step.action === "start") act(`${member.id} sheds`, step.cause);
      const report = { sentMs: nowMs, periodMs: PERIOD_MS, facts: own.facts, vitals: own.vitals, links: own.links };
      for (const peer of peers) {
        const transitMs = Math.max(member.machine.transitMs, peer.machine.transitMs) * noise(prng);
        peer.inbox.get(member.id)!.push({ atMs: nowMs + transitMs, report });
      }
    };
  }
  for (let nowMs = 0; nowMs < WELL_MS + forMs; nowMs += STEP_MS)
    for (const [at, member] of members.entries()) {
      if (nowMs === WELL_MS) member.machine = machines[at]!;
      member.step(nowMs);
    }
  return [...actions.values()];
}
