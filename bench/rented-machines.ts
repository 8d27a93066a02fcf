/**
 * Three members with typical cloud limits: 500 IOPS, a quarter of a core, or 30 ms of latency. The disk and CPU limits
 * apply to each member, and the latency between members.
 *
 *   npm run bench -- rented-machines [--machines iops,cpu,distance] [--seconds 15] [--keys 50000]
 *
 * A client puts 1 KiB at the leader 100 times a second: alone, and while half of the keys are compacted and the leader
 * is defragmented. Then a follower misses a load of the same size, and catches up. Each figure of ours is followed by
 * its ratio to etcd's. Needs root and control groups of version 1.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { EtcdClient } from "../src/client/index.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "../test/real/process-cluster.ts";
import { quantile, recordFigures } from "./figures.ts";
import { fill } from "./rented/fill.ts";
import { RentedNetwork } from "./rented/rented-network.ts";

const { values: options } = parseArgs({
  options: {
    machines: { type: "string", default: "iops,cpu,distance" },
    seconds: { type: "string", default: "15" },
    keys: { type: "string", default: "50000" },
  },
});
const MACHINES = {
  iops: { title: "500 IOPS", iops: 500 },
  cpu: { title: "a quarter of a core", cpus: 0.25 },
  distance: { title: "30 ms between members", roundTripMs: 30 },
};
const VALUE = randomBytes(1024);
const PUT_EVERY_MS = 10;
const PATIENCE_MS = 300_000;

const load = (client: EtcdClient): Promise<void> => fill(client, Number(options.keys), VALUE);

/**
 * Sends puts on a schedule until `work` finishes, and returns their sorted latencies. A failed put counts with the time
 * until it failed.
 */
async function putsDuring(client: EtcdClient, work: () => Promise<unknown>): Promise<number[]> {
  const puts: Promise<number>[] = [];
  const writer = setInterval(() => {
    const sentMs = performance.now();
    const elapsedMs = (): number => performance.now() - sentMs;
    puts.push(client.put("writer", VALUE).then(elapsedMs, elapsedMs));
  }, PUT_EVERY_MS);
  await work().finally(() => clearInterval(writer));
  return (await Promise.all(puts)).sort((a, b) => a - b);
}

async function catchUpSeconds(cluster: ProcessCluster, follower: ProcessMember, client: EtcdClient): Promise<number> {
  await cluster.stop(follower, "SIGTERM");
  await load(client);
  const { revision } = (await client.maintenance.status()).header!;
  const startMs = performance.now();
  cluster.spawn(follower, "existing");
  while (((await cluster.status(follower))?.header?.revision ?? 0) < revision) {
    if (performance.now() - startMs > PATIENCE_MS) throw new Error("the follower does not catch up");
    await sleep(50);
  }
  return (performance.now() - startMs) / 1000;
}

async function measure(kind: Kind, network: RentedNetwork): Promise<Record<string, number>> {
  const cluster = await ProcessCluster.start([kind, kind, kind], { network, flagsOf: (at) => network.flagsOf(at) });
  const leader = await cluster.ready();
  const client = new EtcdClient({ endpoints: leader.url, timeoutMs: PATIENCE_MS });
  try {
    await load(client);
    await load(client);
    await sleep(3000);
    const steady = await putsDuring(client, () => sleep(Number(options.seconds) * 1000));
    const during = await putsDuring(client, async () => {
      await client.compact((await client.maintenance.status()).header!.revision, { physical: true });
      await client.maintenance.defragment();
    });
    const current = await cluster.ready();
    const follower = cluster.members.find((member) => member !== leader && member !== current)!;
    return {
      "steady puts: p99, ms": quantile(steady, 0.99),
      "during a compaction and a defragmentation: p99, ms": quantile(during, 0.99),
      "a follower catches up, s": await catchUpSeconds(cluster, follower, client),
    };
  } finally {
    await client.close();
    await cluster.close();
  }
}

for (const name of options.machines.split(",")) {
  if (!(name in MACHINES)) throw new Error(`--machines takes ${Object.keys(MACHINES).join(", ")}, not "${name}"`);
  const machine = MACHINES[name as keyof typeof MACHINES];
  const etcd = await measure("real", new RentedNetwork(machine));
  const ours = await measure("ours", new RentedNetwork(machine));
  recordFigures("etcd", etcd);
  recordFigures("ours", ours);
  console.log(`\n| ${machine.title} | etcd | etcd-ts |`);
  for (const [figure, value] of Object.entries(etcd))
    console.log(
      `| ${figure} | ${value.toFixed(1)} | ${ours[figure]!.toFixed(1)} (${(ours[figure]! / value).toFixed(2)}) |`,
    );
}
