/**
 * A point of the disk axis: a member starts on an aged database on a slow disk, and gets its first workload
 * immediately.
 */
import { execFileSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { ProcessCluster } from "../../test/real/process-cluster.ts";
import { temporaryFolder } from "../../test/real/reference.ts";
import { type Machine, RentedNetwork } from "../rented/rented-network.ts";
import type { Outcome } from "./judge.ts";
import { type Figures, MEMBER_FLAGS, outcomeOf, revisionOf, runLoad } from "./load.ts";
import type { Subject } from "./point.ts";

export interface DiskSetting {
  readonly cache: "cold" | "warm";
  readonly signal: "SIGTERM" | "SIGKILL";
  /** A memory limit. If set, the workloads read only some of the keys, because each key may need a disk read. */
  readonly megabytes?: number;
}

export const SLOW_DISK: Machine = { iops: 500, readBytesPerSecond: 100e6 };
/** Enough keys for the member to save its index. */
const KEYS = 20_000;
const DATA = { keys: KEYS, valueBytes: 7000, callers: 256 };

export async function measureDisk(
  setting: DiskSetting,
  { kind, ours }: Subject,
  works: readonly string[],
): Promise<Map<string, Outcome>> {
  const folder = temporaryFolder("sweep");
  const dataDir = join(folder.path, "data");
  const withMember = async <Result>(
    machine: Machine,
    use: (cluster: ProcessCluster) => Promise<Result>,
  ): Promise<Result> => {
    const options = { network: new RentedNetwork(machine), ours, flags: MEMBER_FLAGS, dataDirOf: () => dataDir };
    const cluster = await ProcessCluster.start([kind], options);
    try {
      return await use(cluster);
    } finally {
      await cluster.stop(cluster.members[0]!, setting.signal);
      await cluster.close();
    }
  };
  try {
    const revision = await withMember({}, age);
    const outcomes = new Map<string, Outcome>();
    for (const work of works) {
      if (setting.cache === "cold") dropFromCache(dataDir);
      const count = work === "gets" || setting.megabytes !== undefined ? 1000 : work === "history" ? KEYS / 4 : KEYS;
      const flags = {
        ...DATA,
        callers: 16,
        count,
        revision: work === "compaction" ? revision + KEYS / 4 - 1 : revision,
      };
      const startMs = performance.now();
      const run = async ({ members }: ProcessCluster): Promise<Figures> => {
        await runLoad(members[0]!, work, flags);
        return { "since the start": performance.now() - startMs };
      };
      outcomes.set(work, await outcomeOf(withMember({ ...SLOW_DISK, megabytes: setting.megabytes }, run)));
    }
    return outcomes;
  } finally {
    folder.remove();
  }
}

/**
 * Fragments the database: the newest revisions fill the pages that a compaction freed. Resolves to the first of these
 * revisions.
 */
async function age({ members }: ProcessCluster): Promise<number> {
  const member = members[0]!;
  await runLoad(member, "fill", { ...DATA, count: KEYS, seed: 2 });
  await runLoad(member, "fill", { ...DATA, count: KEYS / 2, seed: 3 });
  const revision = await revisionOf(member);
  await runLoad(member, "compaction", { revision });
  await runLoad(member, "fill", { ...DATA, count: KEYS / 4, seed: 4 });
  return revision + 1;
}

/** Evicts the folder's files from the page cache, as a reboot would. */
function dropFromCache(folder: string): void {
  for (const entry of readdirSync(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory()) dropFromCache(path);
    else {
      execFileSync("sync", [path]);
      execFileSync("dd", [`if=${path}`, "iflag=nocache", "count=0", "status=none"]);
    }
  }
}
