import assert from "node:assert/strict";
import { test } from "node:test";
import { type Link, type MemberFacts, NO_VITALS, PLAIN_FACTS, type Vitals } from "./health-report.ts";
import { ShedRule } from "./shed-rule.ts";
import type { MemberHealth } from "./sickness.ts";

const UP: Link = { silentMs: 0, upMs: 60_000, delayMs: 1, slowSamples: 0, slowSpells: 0, echoMs: 0, heldMs: 0 };
const LOSSY: Link = { ...UP, delayMs: 150, slowSamples: 0b1001_0100_1001_0001 };
const CUT: Link = { ...UP, silentMs: 2000, upMs: 0 };

interface Spec extends Partial<MemberFacts & Vitals> {
  readonly links?: Record<number, Link>;
  readonly hasReport?: boolean;
  readonly isLearner?: boolean;
}
/**
 * The members, with IDs from 1. Member 2 runs the rule, and member 1 leads. `null` is a member that member 2 does not
 * hear from.
 */
type World = readonly (Spec | null)[];

const STARVED: Spec = { starvedShare: 1, lagShare: 0.8, cpuWaitShare: 0.98, cpuUseShare: 0.02, cpuSupplyShare: 0.02 };
const STALLED: Spec = { logStallMs: 5000, logPeakMs: 5000 };
const HALTING: Spec = { links: { 1: { ...UP, upMs: 300 } } };
const LEADERLESS: Spec = { hasLeader: false };

/**
 * Runs the rule through phases, each a cluster state that lasts some seconds. Lists the rule's steps with their times.
 */
function steps(...phases: [seconds: number, world: World][]): string[] {
  return run(phases).taken;
}

/** `hurried` lists the samples at which the member hurries if it always awaits retries. */
function run(phases: [seconds: number, world: World][]): { taken: string[]; hurried: number[] } {
  const rule = new ShedRule();
  const taken: string[] = [];
  const hurried: number[] = [];
  let nowMs = 0;
  for (const [seconds, world] of phases) {
    const voterIds = world.flatMap((spec, at) => (spec?.isLearner === true ? [] : [BigInt(at + 1)]));
    const members = world.flatMap((spec, at): MemberHealth[] => {
      if (spec === null) return [];
      const { hasReport = true, isLearner = false } = spec;
      const links = new Map(world.map((to, i) => [BigInt(i + 1), spec.links?.[i + 1] ?? (to === null ? CUT : UP)]));
      links.delete(BigInt(at + 1));
      const [facts, vitals] = [
        { ...PLAIN_FACTS, ...spec },
        { ...NO_VITALS, ...spec },
      ];
      return [{ id: BigInt(at + 1), isLearner, hasReport, facts, vitals, links }];
    });
    members.sort((a, b) => Number(b.id === 2n) - Number(a.id === 2n));
    const cluster = { members, voterIds, periodMs: 100, electionTimeoutMs: 1000, requestTimeoutMs: 7000 };
    for (const endMs = nowMs + 1000 * seconds; nowMs < endMs; nowMs += 100) {
      const step = rule.next({ nowMs, cluster, leader: members[0]!.facts.hasLeader ? 1n : 0n });
      if (rule.hurries(nowMs, cluster, true)) hurried.push(nowMs);
      if (step.action !== "none") taken.push(`${nowMs} ${Object.values(step).join(" ")}`);
    }
  }
  return { taken, hurried };
}

const SHEDS: [name: string, world: World, step: string][] = [
  ["is starved", [{}, STARVED, {}], "0 start cpu-starved"],
  [
    "loses packets",
    [{ links: { 2: LOSSY } }, { links: { 1: LOSSY, 3: LOSSY } }, { links: { 2: LOSSY } }],
    "0 start network-slow",
  ],
  ["is held by a stalled disk", [{}, { ...STALLED, isBacklogFull: true }, {}], "0 start wal-stalled"],
  ["is cut off from the leader", [null, LEADERLESS, { links: { 1: UP } }], "500 start no-leader"],
  ["still believes in a leader that it does not hear", [null, {}, { links: { 1: UP } }], "500 start no-leader"],
  ["is starved, and three of five are well", [{}, STARVED, {}, {}, null], "0 start cpu-starved"],
  ["has the lower ID of two starved members", [{}, STARVED, STARVED, {}, {}], "0 start cpu-starved"],
  ["is starved, and a peer's disk is slow", [{}, STARVED, STALLED], "0 start cpu-starved"],
];
for (const [name, world, step] of SHEDS)
  test(`a member sheds its clients if it ${name}`, () => assert.deepEqual(steps([30, world]), [step]));

const lossy = { links: { 1: LOSSY, 2: LOSSY, 3: LOSSY } };
const SERVES: [name: string, world: World][] = [
  ["all are well", [{}, {}, {}]],
  ["it is alone", [{ isLearner: true }, STARVED]],
  ["the only other voter needs it", [{}, STARVED]],
  ["it hides its stalled disk", [{}, STALLED, {}]],
  ["only a bulk of writes has filled its backlog", [{}, { isBacklogFull: true }, {}]],
  ["all are starved", [STARVED, STARVED, STARVED]],
  ["all share an overloaded machine", [{ cpuWaitShare: 0.6, cpuUseShare: 0.2 }, STARVED, {}]],
  ["it was paused once", [{}, { starvedShare: 0.3 }, {}]],
  ["all are far apart", [lossy, lossy, lossy]],
  ["all share a stalled disk", [STALLED, { ...STALLED, isBacklogFull: true }, STALLED]],
  ["nobody has a leader", [LEADERLESS, LEADERLESS, LEADERLESS]],
  ["the leader is dead, and a peer has not noticed", [null, LEADERLESS, { links: { 1: { ...UP, silentMs: 400 } } }]],
  ["the leader is starved, and the peers hear it only now and then", [null, {}, HALTING, HALTING, HALTING]],
  ["the leader is starved, and only one peer has heard it steadily", [null, {}, { links: { 1: UP } }, {}, {}]],
  ["it hears nobody", [null, LEADERLESS, null]],
  ["a peer is down", [{}, STARVED, null]],
  ["a peer is etcd", [{}, STARVED, { hasReport: false }]],
  ["a peer is stopping", [{}, STARVED, { isServing: false }]],
  ["a peer is damaged", [{}, STARVED, { disk: "damaged" }]],
  ["a peer's disk is full", [{}, STARVED, { isOutOfSpace: true }]],
  ["the third member is a learner", [{}, STARVED, { isLearner: true }]],
  ["it is a learner", [{}, { ...STARVED, isLearner: true }, {}]],
  ["it is still starting", [{}, { ...STARVED, isServing: false }, {}]],
  ["a member with a lower ID sheds", [STARVED, STARVED, {}, {}, {}]],
];
for (const [name, world] of SERVES)
  test(`a member keeps its clients if ${name}`, () =>
    assert.deepEqual(steps([1, world.map(() => ({}))], [30, world]), []));

test("a member that is the last to hear of a new leader keeps its clients", () => {
  const election: World = [LEADERLESS, LEADERLESS, LEADERLESS];
  assert.deepEqual(steps([2, election], [0.4, [{}, LEADERLESS, {}]], [1, [{}, {}, {}]]), []);
});

test("shedding outlasts a fault that comes and goes, and ends five seconds after it", () => {
  const [sick, well]: World[] = [
    [{}, STARVED, {}],
    [{}, {}, {}],
  ];
  const taken = steps([2, sick!], [4, well!], [2, sick!], [10, well!]);
  assert.deepEqual(taken, ["0 start cpu-starved", "12900 stop recovered"]);
});

test("shedding outlasts a leadership transfer, ends when a peer fails, and does not restart at once", () => {
  const sick: World = [{}, STARVED, {}];
  const taken = steps(
    [1, sick],
    [1, [LEADERLESS, STARVED, LEADERLESS]],
    [1, sick],
    [2, [{}, STARVED, null]],
    [5, sick],
  );
  assert.deepEqual(taken, ["0 start cpu-starved", "4900 stop others-unwell", "6900 start cpu-starved"]);
});

test("clients are let back when one of four peers fails, since it may be their only other endpoint", () => {
  const taken = steps([1, [{}, STARVED, {}, {}, {}]], [5, [{}, STARVED, {}, {}, null]]);
  assert.deepEqual(taken, ["0 start cpu-starved", "2900 readmit"]);
});

test("only a starved member that sheds sets replication aside, for fifteen samples in ten seconds", () => {
  const { hurried } = run([[15, [{}, STARVED, {}]]]);
  assert.deepEqual([hurried.length, hurried[14], hurried[15]], [30, 1400, 11_400]);
  assert.deepEqual(run([[12, [{}, { ...STARVED, lagShare: 0.5 }, {}]]]).hurried, []);
  assert.deepEqual(run([[12, [{}, STARVED, null]]]).hurried, []);
  assert.deepEqual(run([[12, [{}, { ...STALLED, isBacklogFull: true }, {}]]]).hurried, []);
});
