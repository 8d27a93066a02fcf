/** One simulation run from a seed: it starts a cluster and clients, injects faults, and runs the final checks. */

import type { AutoCompactionPolicy } from "../../src/etcd/member/config/compaction-policy.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { LOOKS_MAX } from "../../src/etcd/state/watch/watch-hub.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import { CONFIG, SimulatedCluster } from "./cluster.ts";
import { Crowd } from "./crowd.ts";
import { FAULTS, type Fault } from "./faults.ts";
import {
  checkEqual,
  checkHistory,
  checkLeases,
  checkLocks,
  checkVersions,
  checkWatches,
  settle,
} from "./final-checks.ts";
import { checkLeftovers } from "./leftovers.ts";
import { Nemesis } from "./nemesis.ts";
import { SeededRandom } from "./random.ts";
import { RoomKeeper } from "./room-keeper.ts";

export interface ScenarioOptions {
  readonly seed: number;
  readonly members: number;
  /** The duration of fault injection, in simulated milliseconds. */
  readonly durationMs: number;
  /** Default: all of them, or a part chosen by the seed. */
  readonly faults?: readonly Fault[];
  /** Mean time between faults. Default: by the seed. */
  readonly faultEveryMs?: number;
  readonly config?: Partial<MemberConfig>;
  readonly plant?: (running: RunningMember) => void;
}

export interface ScenarioResult {
  readonly seed: number;
  readonly simulatedMs: number;
  readonly revisions: number;
  readonly answered: number;
  readonly unanswered: number;
  readonly crashes: number;
  readonly replays: number;
  readonly elections: number;
  readonly delivered: number;
  readonly renewals: number;
  /** Locks and elections that clients held. */
  readonly held: number;
  readonly packets: number;
  /** Keys that clients deleted in bulk. */
  readonly bulkDeleted: number;
  readonly faults: ReadonlyMap<Fault, number>;
  /** NOSPACE alarms that were disarmed. */
  readonly disarmed: number;
  /** Correct responses to long-running calls, by kind. */
  readonly longCalls: ReadonlyMap<string, number>;
  /** A summary of the run, which differs between two runs if anything does. */
  readonly fingerprint: string;
}

/** A run that violated a guarantee. Its seed and duration replay it. */
export class SimulationFailure extends Error {
  override readonly name = "SimulationFailure";
  readonly seed: number;
  readonly atMs: number;

  constructor(cluster: SimulatedCluster, cause: unknown) {
    const atMs = cluster.world.now();
    super(
      `seed ${cluster.seed}, ${atMs.toFixed(3)} ms: ${cause instanceof Error ? cause.message : String(cause)}\n${cluster.log.text(Number(process.env.SIM_LINES ?? 40))}`,
      { cause },
    );
    this.seed = cluster.seed;
    this.atMs = atMs;
  }
}

/**
 * The initial cluster size for a seed. Clusters of one or two grow and shrink again, which changes their quorum each
 * time.
 */
export function mixedMembers(seed: number): number {
  return [5, 3, 3, 1, 5, 3, 2, 3][seed % 8]!;
}

export function runScenario(options: ScenarioOptions): Promise<ScenarioResult> {
  const { seed, members, plant } = options;
  const config = options.config ?? variantOf(seed);
  const variants = new SeededRandom(seed);
  // Operators change settings, one member after the other.
  const isMixed = options.config === undefined && variants.chance(0.3);
  const cluster = new SimulatedCluster({
    seed,
    members,
    config,
    drawConfig: isMixed ? () => variantOf(variants.u32()) : undefined,
    busy: true,
    slowDisks: true,
    ...(plant === undefined ? {} : { plant }),
  });
  return supervise(cluster, () => runOn(cluster, options));
}

/**
 * Settings that decide how a member recovers after an outage. If few entries are retained, it catches up by snapshot;
 * if many, from the log, whose uncommitted tail is overwritten. With the initial corruption check, it waits for all
 * others before it votes. Some databases outgrow their quota.
 */
export function variantOf(seed: number): Partial<MemberConfig> {
  const random = new SeededRandom(seed);
  const snapshotCount = [10, 20, 60, 400, 10_000][random.integer(5)]!;
  const snapshotCatchupEntries = [2, 20, 100, 5000, 5000][random.integer(5)]!;
  const features = {
    ...CONFIG.features,
    InitialCorruptCheck: !random.chance(0.5),
    LeaseCheckpoint: random.chance(0.5),
  };
  const snapshotBytes = [30_000, 1_000_000, 256 << 20][random.integer(3)]!;
  const keysPerStep = [1, 4, 1000][random.integer(3)]!;
  const quotaBackendBytes = random.chance(0.3) ? 2_000_000 : -1;
  // With the strict check, membership changes require that all members have been connected for five seconds.
  const strictReconfigCheck = random.chance(0.3);
  const preVote = !random.chance(0.4);
  const initialElectionTickAdvance = !random.chance(0.3);
  const bootstrapDefragThresholdMegabytes = random.chance(0.3) ? 0.02 : 0;
  const autoCompaction: AutoCompactionPolicy | undefined = random.chance(0.4)
    ? { mode: "periodic", retentionMs: 2000 }
    : undefined;
  // Election timeouts range from half a second to two seconds.
  const heartbeatIntervalMs = [50, 50, 100][random.integer(3)]!;
  const electionTicks = [10, 10, 20][random.integer(3)]!;
  const writeStepsMs = random.chance(0.2) ? 2 : 0;
  // The small window fits only a few small writes.
  const proposalWindowBytes = random.chance(0.2) ? 50 : 2 << 20;
  // With the low limits, most multi-key writes make the watchers fall behind.
  const watchMatchesMax = [0, 3, LOOKS_MAX, LOOKS_MAX][random.integer(4)]!;
  const savedIndexDatabaseBytesMin = random.chance(0.6) ? 0 : Number.POSITIVE_INFINITY;
  const bulkRestoreKeysMin = random.chance(0.5) ? 0 : Number.POSITIVE_INFINITY;
  const logMemoryEntries = [0, 5, 100][random.integer(3)]!;
  // With -1, every start replays the WAL into the database before Raft runs.
  const startReplayBytes = random.chance(0.3) ? -1 : 256 << 20;
  return {
    startReplayBytes,
    heartbeatIntervalMs,
    electionTicks,
    preVote,
    initialElectionTickAdvance,
    bootstrapDefragThresholdMegabytes,
    autoCompaction,
    snapshotCount,
    snapshotBytes,
    catchupBytes: snapshotBytes,
    logMemoryEntries,
    snapshotCatchupEntries,
    features,
    keysPerStep,
    writeStepsMs,
    proposalWindowBytes,
    watchMatchesMax,
    quotaBackendBytes,
    strictReconfigCheck,
    savedIndexDatabaseBytesMin,
    bulkRestoreKeysMin,
  };
}

/** Does the work on a cluster and ends all its processes. Whatever goes wrong becomes a {@link SimulationFailure}. */
export async function supervise<T>(cluster: SimulatedCluster, work: () => Promise<T>): Promise<T> {
  const onRejection = (error: unknown): void => {
    cluster.findings.report(
      `a promise was rejected and nobody looked: ${error instanceof Error ? error.stack : String(error)}`,
    );
  };
  process.on("unhandledRejection", onRejection);
  try {
    return await work();
  } catch (error) {
    throw error instanceof SimulationFailure ? error : new SimulationFailure(cluster, error);
  } finally {
    process.off("unhandledRejection", onRejection);
    for (const node of cluster.nodes) node.process.kill();
  }
}

/** Runs the scenario on a cluster that has no clients yet, but may have existing data. */
export async function runOn(
  cluster: SimulatedCluster,
  options: Pick<ScenarioOptions, "durationMs" | "faults" | "faultEveryMs">,
): Promise<ScenarioResult> {
  const { random, shared } = cluster;
  const past = cluster.revisions.newest;
  const all = Object.keys(FAULTS) as Fault[];
  const every = options.faultEveryMs ?? 200 + random.integer(1500);
  // A few kinds of faults at a time reach deeper states than all kinds at once.
  const some = random.chance(0.3) ? all : all.filter(() => random.chance(0.4));
  const faults = options.faults ?? some;
  const crowd = new Crowd(cluster);
  const nemesis = new Nemesis(cluster, { random: random.fork(), faults, meanMs: every });
  const room = new RoomKeeper(cluster);
  room.start();
  cluster.startAll();
  crowd.start();
  nemesis.start();
  await cluster.run(options.durationMs);
  nemesis.calm();
  crowd.stop();
  await settle(cluster, nemesis);
  if (nemesis.counts.has("downgrade")) await checkVersions(cluster);
  await checkEqual(cluster);
  await checkWatches(cluster, crowd.watches);
  await checkLeases(cluster, crowd.leases);
  await checkLocks(cluster, crowd.locks);
  checkHistory(cluster, past);
  await checkLeftovers(cluster, nemesis.calls, room);
  const { world, revisions, raft, network } = cluster;
  return {
    seed: cluster.seed,
    simulatedMs: world.now(),
    revisions: revisions.newest,
    answered: shared.answered,
    unanswered: shared.unanswered,
    crashes: cluster.crashes,
    replays: cluster.replays,
    elections: raft.elections,
    delivered: crowd.watches.reduce((sum, watch) => sum + watch.delivered, 0),
    renewals: crowd.leases.reduce((sum, lease) => sum + lease.renewals, 0),
    held: crowd.locks.held,
    packets: network.packets,
    faults: nemesis.counts,
    bulkDeleted: crowd.bulk.reduce((sum, client) => sum + client.deleted, 0),
    disarmed: room.disarmed,
    longCalls: nemesis.calls.answered,
    fingerprint: `${world.now()}/${revisions.newest}/${network.packets}/${network.bytes}/${raft.committedIndex}`,
  };
}
