/**
 * One liveness run from a seed. After random faults and maintenance it heals only a majority that has every
 * acknowledged write, leaves all other faults in place, and requires that this majority serves. The safety checkers run
 * throughout.
 */

import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import { quorumOf } from "../../../src/etcd/state/membership/reconfig-check.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import { FAULTS, type Fault } from "../faults.ts";
import { checkHistory } from "../final-checks.ts";
import { KvClient } from "../kv-client.ts";
import { Nemesis } from "../nemesis.ts";
import type { SimulatedNode } from "../node.ts";
import { SeededRandom } from "../random.ts";
import { supervise, variantOf } from "../scenario.ts";
import { Violation } from "../violation.ts";
import { WatchClient } from "../watch-client.ts";
import { Operator, STEPS, type Step } from "./operator.ts";
import { awaitProgress } from "./progress.ts";
import { SupervisedCluster } from "./supervised-cluster.ts";
import { vouchWhereUndecidable } from "./vouching.ts";

const PROGRESS_MS = 60_000;
/** How long the operator waits before looking for the command that vouches for a member. */
const PATIENCE_MS = 10_000;
/** The operator makes the membership changes here, so that the majority is known. */
const MEMBERSHIP_FAULTS: readonly Fault[] = ["members", "replace"];

export interface LivenessOptions {
  readonly seed: number;
  readonly members: number;
  /** Called before each start of each member, to plant a bug. */
  readonly plant?: (running: RunningMember) => void;
}

export interface LivenessResult {
  readonly simulatedMs: number;
  readonly answered: number;
  readonly crashes: number;
  /** The operator's steps. */
  readonly steps: number;
  /** Members that were not healed. */
  readonly frozen: number;
  /** Members for which the operator had to vouch. */
  readonly vouched: number;
}

/** Rejects with SimulationFailure. */
export function runLiveness({ seed, members, plant }: LivenessOptions): Promise<LivenessResult> {
  const cluster = new SupervisedCluster({ seed, members, config: configOf(seed), ...(plant && { plant }) });
  return supervise(cluster, async () => {
    const { random, shared } = cluster;
    // A few kinds at a time reach deeper states than all kinds at once.
    const faults = (Object.keys(FAULTS) as Fault[]).filter((each) => !MEMBERSHIP_FAULTS.includes(each));
    const steps = (Object.keys(STEPS) as Step[]).filter((step) => step === "outage" || random.chance(0.35));
    const some = faults.filter((fault) => fault === "compact" || random.chance(0.25));
    const nemesis = new Nemesis(cluster, { random: random.fork(), faults: some, meanMs: 500 + random.integer(4000) });
    const operator = new Operator(cluster, { random: random.fork(), steps });
    const clients = (random.chance(0.2) ? ["c0", "c1"] : ["c0"]).map(
      (name) => new KvClient(name, shared, random.fork()),
    );
    for (const node of cluster.nodes) cluster.machine(node).hasCreationTimes = random.chance(0.8);
    cluster.startAll();
    // Some faults strike during the first start.
    if (random.chance(0.9)) await cluster.require("all members serve", () => cluster.isWhole);
    for (const client of [...clients, new WatchClient("w", shared, random.fork())]) client.start();
    nemesis.start();
    operator.start(200 + random.integer(1000));
    await cluster.run(2000 + random.integer(13_000));
    // A step is most dangerous while its member has not caught up since.
    for (let left = random.integer(4); left > 0; left--) operator.step();
    await cluster.run(random.integer(500));
    operator.stop();
    // A guard must not depend on other clients' writes to end.
    for (const client of clients) client.stop();
    const healed = chooseMajority(cluster);
    const frozen = cluster.nodes.filter((node) => !healed.includes(node));
    const voters = healed.filter((node) => cluster.voters.includes(node));
    if (random.chance(0.5)) for (const node of cluster.nodes) cluster.crash(node, true);
    for (const node of frozen) freeze(cluster, node);
    cluster.note(names(healed), "heals only these members");
    nemesis.heal(healed);
    let [missing, vouched] = [voters, 0];
    for (const endMs = cluster.world.now() + PROGRESS_MS; cluster.world.now() < endMs;) {
      missing = await awaitProgress(cluster, voters, PATIENCE_MS);
      if (missing.length === 0) break;
      vouched += await vouchWhereUndecidable(cluster, healed);
    }
    if (missing.length > 0)
      throw new Violation(
        `${names(healed)} were healed, but ${names(missing)} served nothing in ${PROGRESS_MS} ms\n${report(cluster)}`,
      );
    checkHistory(cluster, 1);
    return {
      simulatedMs: cluster.world.now(),
      answered: shared.answered,
      crashes: cluster.crashes,
      steps: cluster.nodes.reduce((sum, node) => sum + cluster.machine(node).steps.length, 0),
      frozen: frozen.length,
      vouched,
    };
  });
}

/** Without pre-vote, a member that hears nobody disrupts every election, and a full database takes no write. */
function configOf(seed: number): Partial<MemberConfig> {
  const random = new SeededRandom(~seed);
  const variant = variantOf(seed);
  const features = { ...variant.features!, InitialCorruptCheck: random.chance(0.2) };
  return { ...variant, features, preVote: true, quotaBackendBytes: -1, autoBootstrap: random.chance(0.2) };
}

/**
 * Mostly the smallest majority of the voters that have all that they acknowledged. During a membership change, two
 * configurations may each need a majority, so every member that can return is healed.
 */
function chooseMajority(cluster: SupervisedCluster): SimulatedNode[] {
  const { random, soundVoters } = cluster;
  if (cluster.isChanging || random.chance(0.1)) return cluster.nodes.filter((node) => !cluster.machine(node).isGone);
  while (soundVoters.length > quorumOf(cluster.voters.length))
    soundVoters.splice(random.integer(soundVoters.length), 1);
  return soundVoters;
}

/** The member keeps its present faults, and mostly gets one more that never ends. */
function freeze(cluster: SupervisedCluster, node: SimulatedNode): void {
  const { network, nodes, random } = cluster;
  const machine = cluster.machine(node);
  const others = nodes.filter((other) => other !== node);
  const die = (powerLoss: boolean): void => {
    machine.isGone = true;
    cluster.crash(node, powerLoss);
  };
  const fates = Object.entries<() => void>({
    "loses its power": (): void => die(true),
    "is killed": () => die(false),
    "is cut off": () => network.isolate(node),
    "hears nobody": () => others.forEach((other) => void network.block(other.name, node.name)),
    "is heard by nobody": () => others.forEach((other) => void network.block(node.name, other.name)),
    "stays as it is": (): void => {
      machine.isGone ||= !machine.isStarted;
    },
  });
  const [fate, apply] = fates[random.integer(fates.length)]!;
  machine.steps.push(`${fate} for good`);
  apply();
}

function names(nodes: readonly SimulatedNode[]): string {
  return nodes.map(({ name }) => name).join();
}

/** For each member: its state, what was done to it, and its last warning. */
function report(cluster: SupervisedCluster): string {
  const lines = cluster.nodes.map((node) => {
    const { steps, isStarted, lastExit } = cluster.machine(node);
    const member = node.running?.member;
    const running = member && `${member.isLeader ? "leads" : "follows"}, has applied ${member.appliedIndex}`;
    const state = running ?? (isStarted ? "starts" : `is down (${lastExit?.message ?? "no exit"})`);
    const warning = cluster.log.lines.findLast((line) => line.node === node.name && line.level !== "info");
    return `${node.name} ${state}; steps: ${steps.join(", ") || "none"}; last warning: ${warning?.message ?? "none"}`;
  });
  return lines.join("\n");
}
