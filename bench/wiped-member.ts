/**
 * The time until a wiped member of three votes again with --join-replace, and the writes that fail meanwhile.
 * The writer knows all three endpoints, and starts once the member is gone. etcd has no counterpart.
 *
 *   npm run bench -- wiped-member [MEGABYTES=100]
 */
import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../src/client/index.ts";
import { ProcessCluster } from "../test/real/process-cluster.ts";

const VALUE_BYTES = 4000;
const megabytes = Number(process.argv[2] ?? 100);

const flags: string[] = [];
const cluster = await ProcessCluster.start(["ours", "ours", "ours"], { flags });
const client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: 10_000 });
try {
  let keys = 0;
  const load = async (): Promise<void> => {
    while (keys * VALUE_BYTES < megabytes * 1e6) await client.put(`data/${keys++}`, randomBytes(VALUE_BYTES));
  };
  await Promise.all(Array.from({ length: 32 }, load));
  const leader = await cluster.ready();
  const wiped = cluster.members.find((member) => member !== leader)!;
  flags.push(`--join=${cluster.endpoints.join()}`, "--join-replace");
  await cluster.stop(wiped, "SIGKILL");
  rmSync(wiped.dataDir, { recursive: true });

  const writes: Promise<number | undefined>[] = [];
  const writer = setInterval(() => {
    const sentMs = performance.now();
    writes.push(
      client.put("writer", "value").then(
        () => performance.now() - sentMs,
        () => undefined,
      ),
    );
  }, 10).unref();
  const startMs = performance.now();
  cluster.spawn(wiped, "new", [wiped]);
  while (!cluster.log(wiped).includes("promoted this member")) {
    if (performance.now() - startMs > 90_000) throw new Error(`no promotion: ${cluster.log(wiped).slice(-2000)}`);
    await delay(100);
  }
  const seconds = (performance.now() - startMs) / 1000;
  clearInterval(writer);
  const latencies = (await Promise.all(writes)).filter((ms) => ms !== undefined);
  console.log(`${megabytes} MB: the member votes again after ${seconds.toFixed(1)} s`);
  console.log(
    `${writes.length - latencies.length} of ${writes.length} writes failed; the slowest took ${Math.max(...latencies).toFixed(0)} ms`,
  );
} finally {
  await client.close();
  await cluster.close();
}
