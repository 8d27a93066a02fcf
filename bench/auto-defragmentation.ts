/**
 * The longest stall of a steady writer during an automatic defragmentation, against `etcdctl defrag` on etcd.
 * Both hold the same keys, half of them deleted and compacted. Ours gets a quota that makes the run due.
 *
 *   npm run bench -- auto-defragmentation [LIVE_MEGABYTES=300]
 */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient, op } from "../src/client/index.ts";
import { type Kind, ProcessCluster } from "../test/real/process-cluster.ts";

const VALUE = randomBytes(2000);
const BATCH = 100;
const WRITE_EVERY_MS = 10;
const megabytes = Number(process.argv[2] ?? 300);

async function fragment(client: EtcdClient): Promise<void> {
  for (const prefix of ["deleted/", "live/"]) {
    for (let first = 0; first * VALUE.length < megabytes * 1e6; first += BATCH) {
      const puts = Array.from({ length: BATCH }, (_, i) => op.put(`${prefix}${first + i}`, VALUE));
      await client
        .txn()
        .then(...puts)
        .commit();
    }
  }
  await client.delete({ prefix: "deleted/" });
  await client.compact((await client.maintenance.status()).header!.revision, { physical: true });
}

/** Of the puts that are sent, on schedule, until `work` ends. */
async function longestPutMs(client: EtcdClient, work: () => Promise<unknown>): Promise<number> {
  const puts: Promise<number>[] = [];
  const put = (): void => {
    const sentMs = performance.now();
    const elapsedMs = (): number => performance.now() - sentMs;
    // etcd times puts out while it defragments.
    puts.push(client.put("writer", "value").then(elapsedMs, elapsedMs));
  };
  put();
  const writer = setInterval(put, WRITE_EVERY_MS);
  await work().finally(() => clearInterval(writer));
  return Math.max(...(await Promise.all(puts)));
}

async function measure(kind: Kind): Promise<number> {
  const flags = [`--quota-backend-bytes=${8 * 2 ** 30}`];
  const cluster = await ProcessCluster.start([kind], { flags });
  const member = cluster.members[0]!;
  const client = new EtcdClient({ endpoints: member.url });
  try {
    await fragment(client);
    flags[0] = `--quota-backend-bytes=${Math.ceil((await client.maintenance.status()).dbSize / 0.85)}`;
    await cluster.restart(member, "SIGTERM");
    for (let i = 0; i < 100; i++) await client.put("writer", "warm-up");
    if (kind === "real") return await longestPutMs(client, () => client.maintenance.defragment());
    const isDone = (): boolean => cluster.log(member).includes("defragmented automatically");
    // A member does not defragment in its first minute.
    await delay(50_000);
    if (isDone()) throw new Error("the defragmentation ran before the writer started");
    return await longestPutMs(client, async () => {
      for (let polls = 0; !isDone(); polls++, await delay(200))
        if (polls > 600) throw new Error(`no defragmentation: ${cluster.log(member).slice(-2000)}`);
    });
  } finally {
    await client.close();
    await cluster.close();
  }
}

const etcdMs = await measure("real");
const oursMs = await measure("ours");
console.log(`longest put with ${megabytes} MB live: etcd ${etcdMs.toFixed(1)} ms, etcd-ts ${oursMs.toFixed(1)} ms`);
console.log(`ratio ${(oursMs / etcdMs).toFixed(3)}`);
