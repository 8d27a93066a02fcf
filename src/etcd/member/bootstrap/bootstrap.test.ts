import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { dataDir, prepareDataDir } from "../../disk/data-dir.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { OpenDatabase } from "../member-state.ts";
import { bootstrapNew, bootstrapRestart } from "./bootstrap.ts";

/**
 * Returns how many members Raft bootstraps with at a start with this flag, after a first start that left the WAL empty.
 */
function foundersAfterCut(initialClusterState: "new" | "existing"): Promise<number> {
  const clock = new SimulatedClock();
  const fileSystem = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const dirs = dataDir("/etcd", "");
  const initialCluster = new Map(["a", "b"].map((name) => [name, [`http://${name}:2380`]]));
  const flags = { name: "a", initialCluster, initialClusterToken: "t", maxLearners: 1, walSegmentBytes: 4096 };
  const parts = { fileSystem, clock, dirs, logger: SILENT_LOGGER, metrics: { walSyncSeconds: { observe: () => 0 } } };
  const environment = (state: string) =>
    ({ ...parts, config: { ...flags, initialClusterState: state } }) as unknown as MemberEnvironment;
  const database = { backend: new MemoryBackend(), consistent: { index: 0, term: 0 } } as unknown as OpenDatabase;
  const mark = { memberId: 0n, heldIndex: 0, receivedIndex: 0, doubtIndex: 0 };
  const log = { start: { index: 0, term: 0, confState: undefined }, tail: undefined };
  const stored = { log, mark, receivedPath: undefined, requiredIndex: 0 };
  const startTwice = async (): Promise<number> => {
    await prepareDataDir(fileSystem, dirs, SILENT_LOGGER);
    const first = await bootstrapNew(environment("new"), { joinExisting: () => assert.fail() });
    await first.wal.close();
    const second = await bootstrapRestart(environment(initialClusterState), stored, database);
    await second.wal.close();
    return second.peers.length;
  };
  return clock.runUntil(startTwice());
}

test("a joining member does not bootstrap a new cluster after an interrupted first start", async () => {
  assert.equal(await foundersAfterCut("new"), 2);
  assert.equal(await foundersAfterCut("existing"), 0);
});
