/**
 * Three member processes under a steady load and the faults that a cluster must survive. After every round, no
 * acknowledged write is lost, revisions never go back, histories are linearizable (our checker and porcupine), HashKV
 * is equal, and calls end by their deadline.
 *
 * CHAOS_ROUNDS (default 2) rounds of each fault; CHAOS_SEED chooses the run and is printed; CHAOS_KIND=real does the
 * same to real etcd, for comparison, and ours,real to a cluster of both. One fault: `--test-name-pattern`.
 *
 * Runs alone: it measures how long elections take.
 */
import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { freshSeed } from "../support/seed.ts";
import { smallFileSystem } from "../support/small-file-system.ts";
import {
  ELECTIONS,
  fillDisk,
  killAll,
  killFollower,
  killLeader,
  NEW_LEADER,
  type Outcome,
  partition,
  pauseLeader,
  STARVED,
  stopLeader,
} from "./chaos/faults.ts";
import { type Call, History } from "./chaos/history.ts";
import { askPorcupine, buildPorcupine } from "./chaos/porcupine.ts";
import { runChaos } from "./chaos/run.ts";
import { NamespaceNetwork, namespacesMissing } from "./member-network.ts";
import { type Kind, ProcessCluster, type ProcessClusterOptions } from "./process-cluster.ts";
import { temporaryFolder } from "./reference.ts";

const rounds = Number(process.env["CHAOS_ROUNDS"] ?? 2);
const seed = freshSeed("CHAOS_SEED");
const ELECTION_TIMEOUT_MS = 1000;
/** More consecutive split votes than this indicate a bug, not bad luck. */
const ELECTIONS_MAX = 3;
const HAND_OVER_MS_MAX = 500;
const kinds = (process.env["CHAOS_KIND"] ?? "ours").split(",") as Kind[];
const THREE: readonly Kind[] = [0, 1, 2].map((at) => kinds[at % kinds.length]!);
const FLAGS = ["--log-level=info", "--snapshot-count=1000", `--election-timeout=${ELECTION_TIMEOUT_MS}`];
const timeout = 120_000 + rounds * 40_000;

const folder = temporaryFolder("chaos");
after(() => folder.remove());
const withoutPorcupine = buildPorcupine(folder.path);

/**
 * Requires a new leader within the limit in every round, not counting the survivors' CPU waits. The limit is per
 * election: Raft's random timeouts make a split vote rare, not impossible.
 */
function leadsWithin(outcomes: readonly Outcome[], limitMs: number): void {
  for (const outcome of outcomes) {
    const tookMs = outcome[NEW_LEADER]! - outcome[STARVED]!;
    assert.ok(
      tookMs < limitMs * Math.min(outcome[ELECTIONS]!, ELECTIONS_MAX),
      `${limitMs} ms are over: ${JSON.stringify(outcome)}`,
    );
  }
}

async function withCluster(
  options: ProcessClusterOptions,
  use: (cluster: ProcessCluster) => Promise<void>,
): Promise<void> {
  const cluster = await ProcessCluster.start(THREE, { flags: FLAGS, ...options });
  try {
    await use(cluster);
  } finally {
    await cluster.close();
  }
}

describe(`a cluster under load, ${rounds} rounds of each fault`, { timeout: timeout * 7 }, () => {
  const common = { rounds, seed, withPorcupine: withoutPorcupine === false };

  test("both checkers refuse a history that lost a write", { skip: withoutPorcupine }, async () => {
    const history = new History();
    const add = (call: Call): void => {
      const [start, end] = [history.nextOrder(), history.nextOrder()];
      history.calls.push({ client: 0, group: "g", call, start, end, before: 1, revision: 2 });
    };
    add({ kind: "putBoth", a: "1", b: "1" });
    assert.deepEqual((await askPorcupine(history, folder.path)).illegal, []);
    history.checkLinearizable("so far");
    add({ kind: "getBoth", a: "1", b: undefined });
    assert.deepEqual((await askPorcupine(history, folder.path)).illegal, ["g"]);
    assert.throws(() => history.checkLinearizable("then"), /g\/b have no linear order/);
  });

  test("kill -9 of the leader: another leads within two election timeouts", { timeout }, (t) =>
    withCluster({}, async (cluster) => {
      const { outcomes } = await runChaos(t, { ...common, cluster, fault: killLeader });
      leadsWithin(outcomes, 2 * ELECTION_TIMEOUT_MS);
    }),
  );

  test("kill -9 of a follower: the leader stays", { timeout }, (t) =>
    withCluster({}, async (cluster) => {
      await runChaos(t, { ...common, cluster, fault: killFollower });
    }),
  );

  test("kill -9 of all", { timeout }, (t) =>
    withCluster({}, async (cluster) => {
      await runChaos(t, { ...common, cluster, fault: killAll });
    }),
  );

  test("SIGSTOP and SIGCONT of the leader: another leads within two election timeouts", { timeout }, (t) =>
    withCluster({}, async (cluster) => {
      const { outcomes } = await runChaos(t, { ...common, cluster, fault: pauseLeader });
      leadsWithin(outcomes, 2 * ELECTION_TIMEOUT_MS);
    }),
  );

  test("SIGTERM of the leader: it hands over in less than half a second", { timeout }, (t) =>
    withCluster({}, async (cluster) => {
      const { outcomes } = await runChaos(t, { ...common, cluster, fault: stopLeader });
      leadsWithin(outcomes, HAND_OVER_MS_MAX);
    }),
  );

  test("partitions, also in one direction", { timeout, skip: namespacesMissing() }, (t) => {
    const network = new NamespaceNetwork();
    return withCluster({ network }, async (cluster) => {
      await runChaos(t, { ...common, cluster, fault: partition(network, seed) });
    });
  });

  test("the disk of one member is full", { timeout }, async (t) => {
    const mounted = THREE.map(() => smallFileSystem(40 + 10 * rounds));
    const disks = mounted.filter((disk) => typeof disk !== "string");
    t.after(() => {
      for (const disk of disks) disk.remove();
    });
    const refusal = mounted.find((disk) => typeof disk === "string");
    if (refusal !== undefined) return t.skip(refusal);
    const ours = [process.execPath, fileURLToPath(new URL("./chaos/small-segment-member.ts", import.meta.url))];
    await withCluster({ ours, dataDirOf: (at) => `${disks[at]!.path}/data` }, async (cluster) => {
      await runChaos(t, { ...common, cluster, fault: fillDisk(disks), valueBytes: 8000 });
    });
  });
});
