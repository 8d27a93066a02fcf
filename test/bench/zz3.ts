/**
 * Members in containers with little memory, ours beside real etcd: which step takes how much, and at which one the kernel kills a member.
 *
 *   node --import tsx test/bench/containers.ts [--megabytes 256] [--members 1] [--kinds ours,real] [--keys 100000]
 *
 * Prints the most memory of any member in each step, in MiB, without the pages of files. A member that was killed is started again.
 * Needs dist/ (npm run build), the reference programs, root, and control groups of version 1.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as pause } from "node:timers/promises";
import { parseArgs } from "node:util";
import { ContainerNetwork } from "../real/container-network.ts";
import { type Kind, ProcessCluster } from "../real/process-cluster.ts";
import { type ReferenceProgram, reference } from "../real/reference.ts";

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", default: "256" },
    members: { type: "string", default: "1" },
    kinds: { type: "string", default: "ours,real" },
    keys: { type: "string", default: "100000" },
  },
});

type Step = (cluster: ProcessCluster) => Promise<void>;

/** Runs a client until it ends, or a member does. */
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

/** The last member, unless it is the only one, misses what is written. */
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

const sh=(cmd:string):Step=>async(c)=>{const ch=spawn("bash",["-c",cmd],{stdio:["ignore","inherit","inherit"],env:{...process.env,EP:c.members[0]!.address.client,C:`${reference("etcdctl")} --endpoints ${c.members[0]!.address.client} --command-timeout 60s`}});const [code]=await once(ch,"exit");if(code)throw new Error("x")};
const STEPS: Record<string, Step> = {
 fill: puts(5,4000,100_000,4000),
 gateway: sh(`curl -s $EP/v3/kv/range -d '{"key":"AA==","range_end":"AA=="}' | wc -c`),
 gatewaySlow: sh(`timeout 5 curl -s --limit-rate 1M $EP/v3/kv/range -d '{"key":"AA==","range_end":"AA=="}' | wc -c`),
 gatewaySnap: sh(`timeout 5 curl -s --limit-rate 1M $EP/v3/maintenance/snapshot -d '{}' | wc -c`),
 gatewayWatch: sh(`timeout 5 curl -s --limit-rate 1M $EP/v3/watch -d '{"create_request":{"key":"AA==","range_end":"AA==","start_revision":1}}' | wc -c`),
 sortedMod: sh(`$C get "" --prefix --sort-by MODIFY --order DESCEND -w protobuf | wc -c`),
 sortedModLimit: sh(`$C get "" --prefix --sort-by MODIFY --order DESCEND --limit 1 -w protobuf | wc -c`),
 sortedValueLimit: sh(`$C get "" --prefix --sort-by VALUE --limit 1 -w protobuf | wc -c`),
 keysOnly: sh(`$C get "" --prefix --keys-only -w protobuf | wc -c`),
 filter: sh(`$C get "" --prefix --min-mod-rev 3990 -w protobuf | wc -c`),
 watchOld: sh(`timeout 6 $C watch "" --prefix --rev 1 --prev-kv -w protobuf | wc -c`),
 txnGet: sh(`printf '\nget "" --prefix\n\n\n' | $C txn -w protobuf | wc -c`),
 txnPutGet: sh(`printf '\nput a b\nget "" --prefix\n\n\n' | $C txn -w protobuf | wc -c`),
 delWatched: sh(`timeout 8 $C watch "" --prefix --prev-kv -w protobuf | wc -c & sleep 1; $C del "" --prefix; wait`),
 fill2: puts(5,4000,100_000,4000),
 delPrev: sh(`$C del "" --prefix --prev-kv -w protobuf | wc -c`),
};
async function measure(cluster: ProcessCluster, network: ContainerNetwork, step: Step): Promise<string> {
  let peakBytes = 0;
  const look = setInterval(() => {
    peakBytes = Math.max(peakBytes, ...network.groups.map((group) => group.anonymousBytes()));
  }, 10);
  const hasFailed = await step(cluster).then(
    () => false,
    () => true,
  );
  // The end of a process is told a little after its clients have noticed.
  await pause(500);
  clearInterval(look);
  if (killed(cluster).length > 0) return "killed";
  return `${Math.round(peakBytes / 2 ** 20)}${hasFailed ? ", failed" : ""}`;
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
  const network = new ContainerNetwork(Number(options.megabytes));
  const kinds = Array.from({ length: Number(options.members) }, () => kind);
  const cluster = await ProcessCluster.start(kinds, { network, flags: ["--log-level=error"] });
  try {
    for (const [name, step] of Object.entries(STEPS)) {
      const result = await measure(cluster, network, step);
      const isBack = await comesBack(cluster);
      table[name] = { ...table[name], [kind]: isBack ? result : `${result}, does not start again` };
      console.log(name,table[name]);
      if (!isBack) break;
    }
  } finally {
    await cluster.close();
  }
}

