/**
 * A cluster overloaded with large puts, compared with etcd. Shows how many succeed, and how long another client of the
 * same member waits (ADR 0052).
 *
 *   node bench/write-overload.ts [--ours dist/cli/etcd.js]... [--only REGEX] [--no-etcd]
 *
 * For a slow network, run it in a network namespace whose loopback has a rate (`tc`). Needs dist/ and the reference
 * programs.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { KVService } from "../src/base/proto/generated/rpc.ts";
import { type Kind, ProcessCluster } from "../test/real/process-cluster.ts";
import { dial } from "./dial.ts";
import { quantile } from "./figures.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    only: { type: "string", default: "." },
    "no-etcd": { type: "boolean", default: false },
  },
});
const SECONDS = 12;
const CONNECTIONS = 20;
const PROBE_PAUSE_MS = 100;
/** etcdctl's default timeout. */
const CALL = { timeoutMs: 5000 };
const { put, range } = KVService;

interface Load {
  readonly at: "single member" | "leader" | "follower";
  readonly writers: number;
  readonly valueBytes: number;
}

const LOADS = (["single member", "leader", "follower"] as const).flatMap((at): Load[] => [
  { at, writers: 2000, valueBytes: 30_000 },
  { at, writers: 1000, valueBytes: 100_000 },
  { at, writers: 200, valueBytes: 1_000_000 },
]);

const putOf = (key: string, bytes: number): Uint8Array =>
  put.request.encode({ key: utf8(key), value: new Uint8Array(bytes) });

/** Each writer sends its next put when the previous one has succeeded or failed. */
async function write(url: string, { writers, valueBytes }: Load): Promise<object> {
  const channels = await Promise.all(Array.from({ length: CONNECTIONS }, () => dial(url)));
  const request = putOf("large", valueBytes);
  const startMs = performance.now();
  let succeeded = 0;
  let failed = 0;
  const writer = async (_: unknown, i: number): Promise<void> => {
    while (performance.now() - startMs < 1000 * SECONDS)
      await channels[i % CONNECTIONS]!.unary(put.path, request, CALL).then(
        () => succeeded++,
        () => failed++,
      );
  };
  await Promise.all(Array.from({ length: writers }, writer));
  for (const channel of channels) channel.close();
  return { "puts/s": Math.round((1000 * succeeded) / (performance.now() - startMs)), failed };
}

/** The median latency of calls sent at a steady rate. A failed call counts with its timeout. */
async function probeMs(url: string, path: string, request: Uint8Array): Promise<number> {
  const channel = await dial(url);
  const calls: Promise<number>[] = [];
  for (const endMs = performance.now() + 1000 * SECONDS; performance.now() < endMs; await sleep(PROBE_PAUSE_MS)) {
    const startMs = performance.now();
    const answered = channel.unary(path, request, CALL).then(() => performance.now() - startMs);
    calls.push(answered.catch(() => CALL.timeoutMs));
  }
  const sorted = (await Promise.all(calls)).sort((a, b) => a - b);
  channel.close();
  return Math.round(quantile(sorted, 0.5));
}

async function measure(kind: Kind, name: string, load: Load): Promise<object> {
  const kinds = load.at === "single member" ? [kind] : [kind, kind, kind];
  const flags = ["--quota-backend-bytes=8000000000"];
  const cluster = await ProcessCluster.start(kinds, { ours: [process.execPath, name], flags });
  try {
    const leader = await cluster.ready();
    const { url } = load.at === "follower" ? cluster.members.find((member) => member !== leader)! : leader;
    const [writes, smallMs, mediumMs, getMs] = await Promise.all([
      write(url, load),
      probeMs(url, put.path, putOf("small", 500)),
      probeMs(url, put.path, putOf("medium", 10_000)),
      probeMs(url, range.path, range.request.encode({ key: utf8("small") })),
    ]);
    return { name, ...writes, "put 500 B, ms": smallMs, "put 10 kB, ms": mediumMs, "get, ms": getMs };
  } finally {
    await cluster.close();
  }
}

for (const load of LOADS) {
  const title = `${load.at}, ${load.writers} writers of ${load.valueBytes / 1000} kB`;
  if (!new RegExp(options.only).test(title)) continue;
  const rows = options["no-etcd"] ? [] : [await measure("real", "etcd", load)];
  for (const program of options.ours) rows.push(await measure("ours", program, load));
  console.log(title);
  console.table(rows);
}
