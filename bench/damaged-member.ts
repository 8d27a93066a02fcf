/**
 * The cost of scrubbing in the latency of puts, and the time until a member of three with a damaged database serves again.
 * The targets are no change in the p99, and 60 s for 1000 MB with no failed write. etcd has no counterpart.
 *
 *   npm run bench -- damaged-member [MEGABYTES=1000] [SECONDS=30]
 */
import { randomBytes } from "node:crypto";
import { closeSync, openSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../src/client/index.ts";
import { ProcessCluster, type ProcessMember } from "../test/real/process-cluster.ts";

const VALUE_BYTES = 4000;
const MARKER = "the value that is damaged";
const LIMIT_MS = 600_000;
const megabytes = Number(process.argv[2] ?? 1000);
const seconds = Number(process.argv[3] ?? 30);

/** A put every 10 ms while `work` runs. */
async function writeDuring(members: readonly ProcessMember[], work: () => Promise<unknown>): Promise<string> {
  await using client = new EtcdClient({ endpoints: members.map(({ url }) => url), timeoutMs: 10_000 });
  await client.put("writer", "value");
  const writes: Promise<number | undefined>[] = [];
  const writer = setInterval(() => {
    const sentMs = performance.now();
    const took = (): number => performance.now() - sentMs;
    writes.push(client.put("writer", "value").then(took, () => undefined));
  }, 10);
  await work().finally(() => clearInterval(writer));
  const latencies = (await Promise.all(writes)).filter((ms) => ms !== undefined).sort((a, b) => a - b);
  const at = (share: number): string => latencies[Math.floor(share * (latencies.length - 1))]?.toFixed(1) ?? "-";
  return `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms, ${writes.length - latencies.length} of ${writes.length} failed`;
}

function damageMarker({ dataDir }: ProcessMember): void {
  const file = openSync(join(dataDir, "member/snap/db"), "r+");
  const chunk = Buffer.alloc(16 << 20);
  for (let position = 0; ; position += chunk.length) {
    const bytes = chunk.subarray(0, readSync(file, chunk, 0, chunk.length, position));
    if (bytes.length === 0) break;
    for (let at = bytes.indexOf(MARKER); at >= 0; at = bytes.indexOf(MARKER, at + 1))
      writeSync(file, "X", position + at);
  }
  closeSync(file);
}

const flags = [`--quota-backend-bytes=${Math.max(2 ** 31, 3e6 * megabytes)}`, "--scrub-interval=0"];
const cluster = await ProcessCluster.start(["ours", "ours", "ours"], { flags });

async function restartAll(scrubInterval: string): Promise<ProcessMember> {
  flags[1] = `--scrub-interval=${scrubInterval}`;
  await Promise.all(cluster.members.map((member) => cluster.stop(member, "SIGTERM")));
  for (const member of cluster.members) cluster.spawn(member, "existing");
  return await cluster.ready(LIMIT_MS);
}

try {
  await using client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  await client.put("marker", MARKER);
  let keys = 0;
  const load = async (): Promise<void> => {
    while (keys * VALUE_BYTES < megabytes * 1e6) await client.put(`data/${keys++}`, randomBytes(VALUE_BYTES));
  };
  await Promise.all(Array.from({ length: 32 }, load));

  // With an interval of a second, all members scrub without a break.
  for (const interval of ["0", "1s", "0", "1s"]) {
    await restartAll(interval);
    await writeDuring(cluster.members, () => delay(seconds * 200));
    const result = await writeDuring(cluster.members, () => delay(seconds * 1000));
    console.log(`puts ${interval === "0" ? "without" : "during "} scrubbing: ${result}`);
  }

  const leader = await restartAll("0");
  const victim = cluster.members.find((member) => member !== leader)!;
  await cluster.stop(victim, "SIGTERM");
  damageMarker(victim);
  const logged = cluster.log(victim).length;
  const log = (): string => cluster.log(victim).slice(logged);
  let tookMs = 0;
  const result = await writeDuring(
    cluster.members.filter((member) => member !== victim),
    async () => {
      const startMs = performance.now();
      cluster.spawn(victim, "existing");
      for (; !log().includes("ready to serve client"); await delay(100))
        if (victim.process === undefined || performance.now() - startMs > LIMIT_MS) throw new Error(log().slice(-2000));
      tookMs = performance.now() - startMs;
    },
  );
  const method = /"repaired this member","method":"([\w-]+)"/.exec(log())?.[1];
  if (method === undefined) throw new Error("the damage was not found");
  console.log(`${megabytes} MB: repaired by "${method}" and serving after ${(tookMs / 1000).toFixed(1)} s`);
  console.log(`puts at the others meanwhile: ${result}`);
} finally {
  await cluster.close();
}
