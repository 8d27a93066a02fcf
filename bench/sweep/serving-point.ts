/** A point at which running members serve clients: all axes but the disk. */
import { setTimeout as sleep } from "node:timers/promises";
import { ProcessCluster, type ProcessMember } from "../../test/real/process-cluster.ts";
import { RentedNetwork } from "../rented/rented-network.ts";
import type { Outcome } from "./judge.ts";
import {
  type Figures,
  type LoadFlags,
  MEMBER_FLAGS,
  outcomeOf,
  revisionOf,
  runLoad,
  WORK_SECONDS_MAX,
  withCpu,
} from "./load.ts";
import type { Subject } from "./point.ts";

export interface Setting {
  readonly valueBytes: number;
  readonly clientRoundTripMs?: number;
  /** If set, there are three members, and clients use a follower. */
  readonly memberRoundTripMs?: number;
  readonly megabytes?: number;
  readonly watchers?: number;
  readonly connections?: number;
}

/** The approximate size of the stored data, and of what one workload writes or reads. */
const DATA_BYTES = 24e6;
const WATCH_SECONDS = 2;
/**
 * These workloads are so short that their first run would measure V8's compiler: it takes twice the CPU of the second.
 */
const REHEARSED = ["list", "pages", "history"];

/** Sized so that a workload takes etcd about a second at most, at any round-trip time and value size. */
function flagsOf(setting: Setting, work: string): LoadFlags {
  const { valueBytes, clientRoundTripMs = 0, memberRoundTripMs = 0, watchers = 1, connections = 1 } = setting;
  const fitting = (bytes: number, countMax: number): number => Math.min(countMax, Math.ceil(bytes / valueBytes));
  const keys = fitting(DATA_BYTES, 3000);
  const shared = { valueBytes, keys, watchers, connections, roundTripMs: clientRoundTripMs };
  if (work === "fill") return { ...shared, count: keys, callers: fitting(4e6, 512) };
  if (work === "watch") {
    const rate = Math.max(8, fitting(2.1e6, 1000));
    return { ...shared, rate, count: rate * WATCH_SECONDS };
  }
  if (work !== "puts" && work !== "gets" && work !== "crowd") return { ...shared, count: keys };
  const callers = fitting(8e6, 64);
  const turns = Math.ceil(600 / Math.max(1, clientRoundTripMs + 2 * memberRoundTripMs));
  return { ...shared, callers, count: fitting(2 * DATA_BYTES, Math.min(5000, callers * turns)) };
}

export async function measureServing(
  setting: Setting,
  { kind, ours }: Subject,
  works: readonly string[],
): Promise<Map<string, Outcome>> {
  const { memberRoundTripMs, megabytes } = setting;
  const network = new RentedNetwork({ roundTripMs: memberRoundTripMs, megabytes });
  const kinds = memberRoundTripMs === undefined ? [kind] : [kind, kind, kind];
  const cluster = await ProcessCluster.start(kinds, {
    network,
    ours,
    flags: MEMBER_FLAGS,
    flagsOf: (at) => network.flagsOf(at),
  });
  try {
    const leader = await cluster.ready();
    const target = cluster.members.find((member) => member !== leader) ?? leader;
    await warmUp(target);
    const revision = (await revisionOf(leader)) + 1;
    await runLoad(leader, "fill", flagsOf(setting, "fill"));
    const outcomes = new Map<string, Outcome>();
    for (const work of works) {
      const run = async (): Promise<Figures> => {
        await restartKilled(cluster);
        if (work === "restart") return catchUp(cluster, setting);
        const flags = { ...flagsOf(setting, work), revision };
        if (REHEARSED.includes(work)) await runLoad(target, work, { ...flags, roundTripMs: 0 });
        return withCpu(cluster, () => runLoad(target, work, flags));
      };
      outcomes.set(work, await outcomeOf(run()));
    }
    return outcomes;
  } finally {
    await cluster.close();
  }
}

/** Lets V8 compile the common paths. The first seconds after a start have their own benchmark, `kubeload`. */
async function warmUp(member: ProcessMember): Promise<void> {
  const flags = { valueBytes: 100, keys: 1, count: 3000, callers: 1000 };
  await runLoad(member, "fill", flags);
  await runLoad(member, "gets", flags);
}

/** Restarts members that the kernel has killed, so that a kill fails only one workload. */
async function restartKilled(cluster: ProcessCluster): Promise<void> {
  const killed = cluster.members.filter((member) => member.process === undefined);
  for (const member of killed) cluster.spawn(member, "existing");
  if (killed.length > 0) await cluster.ready();
}

/** Stops a follower, writes as much data as the keys hold, and starts the follower again. */
async function catchUp(cluster: ProcessCluster, setting: Setting): Promise<Figures> {
  const leader = await cluster.ready();
  const follower = cluster.members.findLast((member) => member !== leader)!;
  await cluster.stop(follower, "SIGKILL");
  await runLoad(leader, "fill", flagsOf(setting, "fill"));
  const revision = await revisionOf(leader);
  const startMs = performance.now();
  cluster.spawn(follower, "existing");
  while (((await cluster.status(follower))?.header?.revision ?? 0) < revision) {
    if (performance.now() - startMs > WORK_SECONDS_MAX * 1000) throw new Error("the follower does not catch up");
    await sleep(20);
  }
  return { "since the start": performance.now() - startMs };
}
