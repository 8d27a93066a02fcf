/**
 * Memory use of members in small containers, compared with etcd. Shows how much each step needs, and at which step the
 * kernel kills a member.
 *
 *   node bench/containers.ts [--megabytes 256] [--cpus 0.25] [--members 1] [--kinds ours,real]
 *                                         [--keys 100000]
 *
 * Prints the most memory of any member in each step, in MiB, without the pages of files, then the step's seconds and
 * Raft's term after it. A member that was killed is started again. Without --cpus, only memory is limited.
 * Needs dist/ (npm run build), the reference programs, root, and control groups of version 1.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { ContainerNetwork } from "../test/real/container-network.ts";
import { type Kind, ProcessCluster } from "../test/real/process-cluster.ts";
import { type ReferenceProgram, reference } from "../test/real/reference.ts";

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", default: "256" },
    cpus: { type: "string" },
    members: { type: "string", default: "1" },
    kinds: { type: "string", default: "ours,real" },
    keys: { type: "string", default: "100000" },
  },
});

type Step = (cluster: ProcessCluster) => Promise<void>;

/** Runs a client until it exits, or a member does. */
async function client(cluster: ProcessCluster, program: ReferenceProgram, ...args: string[]): Promise<void> {
  const endpoint = cluster.members[0]!.address.client;
  const child = spawn(reference(program)!, [`--endpoints=${endpoint}`, ...args], { stdio: "ignore" });
  const look = setInterval(() => killed(cluster).length > 0 && child.kill(), 100);
  const [code] = await once(child, "exit");
  clearInterval(look);
  if (code !== 0) throw new Error(`${program} failed`);
}

function killed(cluster: ProcessCluster): ProcessCluster["members"] {
  return cluster.members.filter((member) => member.unexpectedEnd !== undefined);
}

function puts(clients: number, total: number, valueBytes: number, keys: number): Step {
  const flags = { clients, conns: clients, total, "val-size": valueBytes, "key-size": 32, "key-space-size": keys };
  const args = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  return (cluster) => client(cluster, "benchmark", "put", "--sequential-keys", ...args);
}

function etcdctl(...args: string[]): Step {
  return (cluster) => client(cluster, "etcdctl", "--command-timeout=2m", ...args);
}

async function revision(cluster: ProcessCluster): Promise<number> {
  return (await cluster.members[0]!.admin.status(10_000)).header!.revision;
}

/** Runs the step while the last member is stopped, unless it is the only member. */
function withoutOne(step: Step): Step {
  return async (cluster) => {
    const absent = cluster.members.slice(1).at(-1);
    if (absent === undefined) return step(cluster);
    await cluster.stop(absent, "SIGTERM");
    await step(cluster).finally(() => cluster.spawn(absent, "existing"));
    await cluster.hashes(60_000);
  };
}

async function restartAll(cluster: ProcessCluster): Promise<void> {
  for (const member of cluster.running) await cluster.stop(member, "SIGKILL");
  for (const member of cluster.members) cluster.spawn(member, "existing");
  await cluster.ready();
  await puts(1, 1, 1, 1)(cluster);
}

const keys = Number(options.keys);
const cpus = options.cpus === undefined ? undefined : Number(options.cpus);
const STEPS: Record<string, Step> = {
  "new keys, values of 256 bytes": puts(100, keys, 256, keys),
  "40,000 puts of 4 KiB": puts(100, 40_000, 4096, 20_000),
  "3000 puts of 100 kB": puts(5, 3000, 100_000, 200),
  "400 puts of 1 MB, which one member misses": withoutOne(puts(2, 400, 1_000_000, 10)),
  "kill -9 and start": restartAll,
  "list of everything": etcdctl("get", "", "--prefix", "--write-out=protobuf"),
  HashKV: etcdctl("endpoint", "hashkv"),
  snapshot: (cluster) => etcdctl("snapshot", "save", `${cluster.folder}/snapshot.db`)(cluster),
  compaction: async (cluster) => etcdctl("compact", "--physical", String(await revision(cluster)))(cluster),
  defragmentation: etcdctl("defrag"),
};

async function measure(cluster: ProcessCluster, network: ContainerNetwork, step: Step): Promise<string> {
  let peakBytes = 0;
  const look = setInterval(() => {
    peakBytes = Math.max(peakBytes, ...network.groups.map((group) => group.anonymousBytes()));
  }, 10);
  const beganMs = performance.now();
  const hasFailed = await step(cluster).then(
    () => false,
    () => true,
  );
  const seconds = (performance.now() - beganMs) / 1000;
  // A process's exit event arrives shortly after its clients have noticed the exit.
  await pause(500);
  clearInterval(look);
  if (killed(cluster).length > 0) return "killed";
  const outcome = hasFailed ? "failed" : `term ${(await cluster.status(cluster.members[0]!, 10_000))?.raftTerm}`;
  return `${Math.round(peakBytes / 2 ** 20)}, ${seconds.toFixed(1)} s, ${outcome}`;
}

async function comesBack(cluster: ProcessCluster): Promise<boolean> {
  for (const member of killed(cluster)) cluster.spawn(member, "existing");
  return cluster.ready().then(
    () => true,
    () => false,
  );
}

const table: Record<string, Record<string, string>> = {};
for (const kind of options.kinds.split(",") as Kind[]) {
  const network = new ContainerNetwork(Number(options.megabytes), cpus);
  const kinds = Array.from({ length: Number(options.members) }, () => kind);
  const cluster = await ProcessCluster.start(kinds, { network, flags: ["--log-level=error"] });
  try {
    for (const [name, step] of Object.entries(STEPS)) {
      const result = await measure(cluster, network, step);
      const isBack = await comesBack(cluster);
      table[name] = { ...table[name], [kind]: isBack ? result : `${result}, does not start again` };
      if (!isBack) break;
    }
  } finally {
    await cluster.close();
  }
}
console.table(table);
