import assert from "node:assert/strict";
import { test } from "node:test";
import { type Link, type MemberFacts, NO_VITALS, PLAIN_FACTS, type Vitals } from "./health-report.ts";
import { afterHandover, chooseSuccessor, type Handovers, isResting, NO_HANDOVERS } from "./leader-choice.ts";
import type { MemberHealth } from "./sickness.ts";

const UP: Link = { silentMs: 0, upMs: 60_000, delayMs: 1, slowSamples: 0, slowSpells: 0, echoMs: 0, heldMs: 0 };
const LOSSY: Link = { ...UP, delayMs: 60, slowSamples: 0b11_0001_1001 | (1 << 12), slowSpells: 4 };
const CUT: Link = { ...UP, silentMs: 1000, upMs: 0 };

type Spec = Partial<MemberFacts & Vitals & Pick<MemberHealth, "isLearner" | "hasReport" | "ageMs">> & {
  readonly links?: Readonly<Record<number, Link>>;
  readonly behindMs?: number;
  readonly match?: number;
};

const STARVED: Spec = {
  starvedShare: 1,
  queuedMs: 800,
  lagShare: 0.8,
  cpuWaitShare: 0.98,
  cpuUseShare: 0.02,
  cpuSupplyShare: 0.02,
};
const LIMITED: Spec = { cpuSupplyShare: 0.25 };
const STALLED: Spec = { logStallMs: 1000, logPeakMs: 1000, match: 5 };
const SLOW: Spec = { logUsualMs: 100, logMeanMs: 120 };
const LOSSY_TO_LEADER: Spec = { links: { 1: LOSSY } };
const RESTING: Spec = { isResting: true };

/** Returns the successor's ID and the cause. The members have the IDs 1, 2, ..., and the first one leads. */
function choice(specs: readonly Spec[], past: Handovers = NO_HANDOVERS, nowMs = 0): string {
  const members = specs.map((spec, at): MemberHealth => {
    const { isLearner = false, hasReport = true, ageMs = 0, behindMs = 0, match = 6 } = spec;
    const peers = specs.map((_, i) => i + 1).filter((id) => hasReport && id !== at + 1);
    return {
      id: BigInt(at + 1),
      isLearner,
      hasReport,
      ageMs,
      facts: { ...PLAIN_FACTS, ...spec },
      vitals: { ...NO_VITALS, ...spec },
      links: new Map(peers.map((id) => [BigInt(id), spec.links?.[id] ?? UP])),
      progress: { match, behindMs },
    };
  });
  const leader = members[0]!;
  const cluster = {
    members: members.filter(({ id }) => leader.links.get(id)?.upMs !== 0),
    voterIds: members.filter(({ isLearner }) => !isLearner).map(({ id }) => id),
    periodMs: 100,
    electionTimeoutMs: 1000,
    requestTimeoutMs: 7000,
  };
  const handover = chooseSuccessor(leader, cluster, { past, nowMs });
  return handover === undefined ? "stays" : `${handover.to} ${handover.cause}`;
}

const TABLE: readonly [string, readonly Spec[], string][] = [
  ["all are well", [{}, {}, {}], "stays"],
  ["its disk is full", [{ isOutOfSpace: true }, { isOutOfSpace: true }, {}], "3 disk-full"],
  ["all disks are full", [{ isOutOfSpace: true }, { isOutOfSpace: true }], "stays"],
  ["its files are gone, and the other voter rests", [{ disk: "misplaced" }, RESTING], "2 files-missing"],
  ["it is damaged, like one follower", [{ disk: "damaged" }, { disk: "damaged" }, SLOW], "3 disk-damaged"],
  ["it is outvoted", [{ disk: "outvoted" }, { disk: "misplaced" }, { disk: "damaged" }], "3 data-differs"],
  ["its WAL stalls", [STALLED, { behindMs: 100 }, {}], "3 wal-stalled"],
  ["its WAL stalls, and nobody has written more", [STALLED, { match: 5 }, { match: 5 }], "stays"],
  ["its WAL stalls, and the others were slow", [STALLED, { logPeakMs: 600 }, { logPeakMs: 600 }], "stays"],
  ["its WAL stalls like one follower's", [STALLED, { logPeakMs: 900 }, {}], "stays"],
  ["its WAL stalls, and the others rest", [STALLED, RESTING, RESTING], "stays"],
  ["that stall lasts for 7 s", [{ ...STALLED, logStallMs: 7000 }, RESTING, RESTING], "2 wal-stalled"],
  ["its WAL stalls, and there are two voters", [STALLED, {}, { isLearner: true }], "stays"],
  ["its WAL stalls beside etcd", [STALLED, { hasReport: false }, { hasReport: false }], "2 wal-stalled"],
  ["its database stalls, but nothing waits", [{ databaseStallMs: 5000 }, {}, {}], "stays"],
  ["its database holds up writes", [{ databaseStallMs: 1000, isBacklogFull: true }, {}], "2 database-stalled"],
  ["its disk is slow", [SLOW, {}, {}], "2 disk-slow"],
  ["its disk is slower, but not clearly", [SLOW, { logMeanMs: 30 }, { logMeanMs: 30 }], "stays"],
  ["its disk is slow while it works hard", [{ ...SLOW, isWorkingHard: true }, {}, {}], "stays"],
  ["its disk seems slow while it waits for the CPU", [{ ...SLOW, cpuWaitShare: 0.8 }, {}, {}], "stays"],
  ["it is starved, and one follower is starting", [STARVED, { isServing: false }, {}], "3 cpu-starved"],
  ["it is starved, and one follower is catching up", [STARVED, { behindMs: 500 }, {}], "3 cpu-starved"],
  ["it is starved, and the reports are older than that", [STARVED, { ageMs: 700 }, { ageMs: 700 }], "stays"],
  ["it is starved, and the machine is overloaded", [STARVED, { cpuWaitShare: 0.1, cpuUseShare: 0.01 }, {}], "stays"],
  ["it is starved, and the others have a quarter of a core", [STARVED, LIMITED, LIMITED], "2 cpu-starved"],
  [
    "it is starved, and the others could not have much more",
    [{ ...STARVED, cpuSupplyShare: 0.09 }, LIMITED, LIMITED],
    "stays",
  ],
  ["it is starved beside etcd", [STARVED, { hasReport: false }, { hasReport: false }], "stays"],
  ["it is starved, like one of four followers", [STARVED, STARVED, {}, {}, {}], "3 cpu-starved"],
  ["it is starved, and a learner is the best", [STARVED, { isLearner: true }, { match: 5 }, RESTING], "3 cpu-starved"],
  ["it is only busy", [{ lagShare: 0.9, cpuUseShare: 1 }, {}, {}], "stays"],
  ["its links are lossy", [{ links: { 2: LOSSY, 3: LOSSY } }, LOSSY_TO_LEADER, LOSSY_TO_LEADER], "2 network-slow"],
  ["one of its links is lossy", [{ links: { 2: LOSSY } }, LOSSY_TO_LEADER, {}], "stays"],
  ["its links are slow only at its own end", [{ links: { 2: LOSSY, 3: LOSSY } }, {}, {}], "stays"],
  [
    "all links are lossy at times",
    [{ links: { 2: LOSSY, 3: LOSSY } }, { links: { 1: LOSSY, 3: { ...UP, slowSpells: 5 } } }, LOSSY_TO_LEADER],
    "stays",
  ],
  ["one of its links is cut", [{ links: { 2: CUT } }, {}, {}], "3 link-cut"],
  ["a link is silent while it waits for the CPU", [{ cpuWaitShare: 0.8, links: { 2: CUT } }, {}, {}], "stays"],
  ["only an overloaded voter claims to hear a silent one", [{ links: { 2: CUT } }, {}, { cpuWaitShare: 0.9 }], "stays"],
  ["nobody reaches a follower", [{ links: { 2: CUT } }, {}, { links: { 2: CUT } }], "stays"],
  [
    "a follower has just reconnected to the other",
    [{ links: { 2: CUT } }, {}, { links: { 2: { ...UP, upMs: 500 } } }],
    "stays",
  ],
  ["only a learner is cut off", [{ links: { 4: CUT } }, {}, {}, { isLearner: true }], "stays"],
  [
    "one voter reaches all",
    [{ links: { 2: CUT } }, {}, { links: { 4: CUT } }, { links: { 3: CUT } }, {}],
    "5 link-cut",
  ],
];

for (const [name, specs, expected] of TABLE)
  test(`chooseSuccessor(): ${name}: ${expected}`, () => assert.equal(choice(specs), expected));

test("a leader asks the voters in turn, with pauses and rests that double, and starts over after a quiet time", () => {
  const specs = [STARVED, {}, {}];
  const once = afterHandover(NO_HANDOVERS, { to: 2n, cause: "cpu-starved" }, 0);
  assert.deepEqual([choice(specs, once, 999), choice(specs, once, 1000)], ["stays", "3 cpu-starved"]);
  assert.deepEqual([isResting(once, 59_999), isResting(once, 60_000)], [true, false]);
  const twice = afterHandover(once, { to: 3n, cause: "cpu-starved" }, 1000);
  assert.deepEqual([choice(specs, twice, 2999), choice(specs, twice, 3000)], ["stays", "2 cpu-starved"]);
  assert.deepEqual([isResting(twice, 120_999), isResting(twice, 121_000)], [true, false]);
  assert.equal(afterHandover(twice, { to: 2n, cause: "cpu-starved" }, 300_000).count, 1);
});
