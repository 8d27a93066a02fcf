/**
 * How long a restarted follower takes to catch up on 100 MB, on a disk with 500 IOPS and 60 MB/s, compared with etcd.
 *
 *   npm run bench -- slow-disk-catch-up [--megabytes 100] [--iops 500] [--disk-megabytes 60] [--rounds 3] [--dist DIST]
 *
 * The time runs from the follower's start until it has the last revision ("applied"), and until a put commits that
 * needs its acknowledgement ("durable"). The rounds alternate between the two servers, and the table has the medians.
 * Needs root and control groups of version 1.
 */
import { randomBytes } from "node:crypto";
import { loadavg, tmpdir } from "node:os";
import { resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { EtcdClient } from "../src/client/index.ts";
import { LoopbackNetwork } from "../test/real/member-network.ts";
import { type Kind, ProcessCluster } from "../test/real/process-cluster.ts";
import { type DiskGroup, diskGroup } from "../test/support/control-group.ts";
import { quantile } from "./figures.ts";
import { fill } from "./rented/fill.ts";

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", default: "100" },
    iops: { type: "string", default: "500" },
    "disk-megabytes": { type: "string", default: "60" },
    rounds: { type: "string", default: "3" },
    dist: { type: "string", default: "dist" },
  },
});
const VALUE = randomBytes(1000);
const PATIENCE_MS = 120_000;

interface Seconds {
  readonly applied: number;
  readonly durable: number;
}

async function measure(kind: Kind): Promise<Seconds> {
  const disks: DiskGroup[] = [];
  const network = {
    add: async () => {
      const disk = diskGroup(tmpdir(), 0);
      disks.push(disk);
      return { ...(await new LoopbackNetwork().add()), command: disk.command };
    },
    close: () => {
      for (const disk of disks.splice(0)) disk.remove();
    },
  };
  const ours = [process.execPath, resolve(options.dist, "cli/etcd.js")];
  const cluster = await ProcessCluster.start([kind, kind, kind], { network, ours });
  const leader = await cluster.ready();
  const client = new EtcdClient({ endpoints: leader.url, timeoutMs: PATIENCE_MS });
  try {
    const [follower, other] = cluster.members.filter((member) => member !== leader);
    await cluster.stop(follower!, "SIGTERM");
    await fill(client, (Number(options.megabytes) * 1e6) / VALUE.length, VALUE);
    await sleep(1000);
    const { revision } = (await client.maintenance.status()).header!;
    disks[follower!.at]!.limit(Number(options.iops), Number(options["disk-megabytes"]) * 1e6);
    const startMs = performance.now();
    cluster.spawn(follower!, "existing");
    while (((await cluster.status(follower!))?.header?.revision ?? 0) < revision) {
      if (performance.now() - startMs > PATIENCE_MS) throw new Error("the follower does not catch up");
      await sleep(20);
    }
    const applied = (performance.now() - startMs) / 1000;
    cluster.freeze(other!);
    await client.put("last", VALUE);
    return { applied, durable: (performance.now() - startMs) / 1000 };
  } finally {
    await client.close();
    await cluster.close();
  }
}

const runs: Record<Kind, Seconds[]> = { real: [], ours: [] };
for (let round = 0; round < Number(options.rounds); round++)
  for (const kind of ["real", "ours"] as const) runs[kind].push(await measure(kind));
console.log(`load average: ${loadavg()[0]!.toFixed(1)}\n\n| seconds until | etcd | etcd-ts | ratio |`);
for (const figure of ["applied", "durable"] as const) {
  const [etcd, ours] = [runs.real, runs.ours].map((each) => each.map((run) => run[figure]).sort((a, b) => a - b));
  const text = (sorted: number[]): string =>
    `${quantile(sorted, 0.5).toFixed(1)} (${sorted[0]!.toFixed(1)} to ${sorted.at(-1)!.toFixed(1)})`;
  console.log(
    `| ${figure} | ${text(etcd!)} | ${text(ours!)} | ${(quantile(ours!, 0.5) / quantile(etcd!, 0.5)).toFixed(2)} |`,
  );
}
