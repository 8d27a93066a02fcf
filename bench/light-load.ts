/**
 * What a cluster costs that has little to do, as that of most control planes: nothing is batched, and each request finds the members asleep. Ours beside
 * real etcd, both at the same time.
 *
 *   node --import tsx bench/light-load.ts [--members 3] [--rates 0,10,100] [--seconds 30] [--ours dist/cli/etcd.js]...
 *
 * A rate is updates per second. An update is a linearizable get and a transaction that compares the revision and puts 2 kB, as from kube-apiserver. They
 * go to the members in turn, and each member has a watcher. CPU, writes and memory are sums over the members. Needs dist/ and the reference programs. Linux.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { NodeClock } from "../src/io/node/clock.ts";
import { GrpcChannel } from "../src/net/transport/client/grpc-channel.ts";
import { CompareTarget, RangeRequest, RangeResponse, TxnRequest, WatchRequest } from "../src/proto/generated/rpc.ts";
import { type Kind, ProcessCluster, type ProcessMember } from "../test/real/process-cluster.ts";
import { cpuSeconds, quantile } from "./figures.ts";

const { values: options } = parseArgs({
  options: {
    members: { type: "string", default: "3" },
    rates: { type: "string", default: "0,10,100" },
    seconds: { type: "string", default: "30" },
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
  },
});
const seconds = Number(options.seconds);
const KEYS = 1000;
const VALUE = new Uint8Array(2000).fill(120);

interface Subject {
  readonly name: string;
  readonly cluster: ProcessCluster;
  readonly channels: readonly GrpcChannel[];
}

async function watching({ url }: ProcessMember): Promise<GrpcChannel> {
  const { hostname, port } = new URL(url);
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: hostname, port: Number(port) } });
  const createRequest = { key: utf8("/registry/"), rangeEnd: utf8("/registry0"), prevKv: true };
  const watch = channel.open("/etcdserverpb.Watch/Watch", { onMessage: () => undefined, onEnd: () => undefined });
  watch.send(WatchRequest.encode({ createRequest }));
  return channel;
}

async function start(kind: Kind, name: string): Promise<Subject> {
  const kinds = Array.from({ length: Number(options.members) }, () => kind);
  const cluster = await ProcessCluster.start(kinds, { ours: [process.execPath, name] });
  return { name, cluster, channels: await Promise.all(cluster.members.map(watching)) };
}

/** Resolves to its milliseconds. */
async function update(channel: GrpcChannel, key: Uint8Array): Promise<number> {
  const startMs = performance.now();
  const { kvs } = RangeResponse.decode(await channel.unary("/etcdserverpb.KV/Range", RangeRequest.encode({ key })));
  const request = TxnRequest.encode({
    compare: [{ key, target: CompareTarget.MOD, modRevision: kvs[0]?.modRevision ?? 0 }],
    success: [{ requestPut: { key, value: VALUE } }],
    failure: [{ requestRange: { key } }],
  });
  await channel.unary("/etcdserverpb.KV/Txn", request);
  return performance.now() - startMs;
}

function usage({ members }: ProcessCluster): { cpuMs: number; writtenBytes: number; residentKiB: number } {
  const sum = { cpuMs: 0, writtenBytes: 0, residentKiB: 0 };
  for (const member of members) {
    const child = member.process!;
    const read = (file: string, field: RegExp): number =>
      Number(field.exec(readFileSync(`/proc/${child.pid}/${file}`, "utf8"))![1]);
    sum.cpuMs += 1000 * cpuSeconds({ child });
    sum.writtenBytes += read("io", /^write_bytes: (\d+)/m);
    sum.residentKiB += read("status", /^VmRSS:\s+(\d+)/m);
  }
  return sum;
}

/** `phase`, from 0 to 1, puts the updates of this cluster between those of the others. */
async function measure({ name, cluster, channels }: Subject, rate: number, phase: number): Promise<object> {
  const before = usage(cluster);
  const startMs = performance.now();
  const end = sleep(1000 * seconds);
  const updates: Promise<number>[] = [];
  for (let i = 0; i < rate * seconds; i++) {
    const waitMs = startMs + (1000 * (i + phase)) / rate - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    updates.push(update(channels[i % channels.length]!, utf8(`/registry/pods/default/pod-${i % KEYS}`)));
  }
  await end;
  const latencies = (await Promise.all(updates)).sort((a, b) => a - b);
  const after = usage(cluster);
  return {
    rate,
    name,
    millicores: Math.round((after.cpuMs - before.cpuMs) / seconds),
    "p50 ms": Number(quantile(latencies, 0.5).toFixed(2)),
    "p99 ms": Number(quantile(latencies, 0.99).toFixed(2)),
    "written kB/s": Math.round((after.writtenBytes - before.writtenBytes) / seconds / 1000),
    MiB: Math.round(after.residentKiB / 1024),
  };
}

const subjects: Subject[] = [];
try {
  subjects.push(await start("real", "etcd"));
  for (const program of options.ours) subjects.push(await start("ours", program));
  const rows: object[] = [];
  for (const rate of options.rates.split(",").map(Number))
    rows.push(...(await Promise.all(subjects.map((subject, i) => measure(subject, rate, i / subjects.length)))));
  console.table(rows);
} finally {
  for (const { cluster, channels } of subjects) {
    for (const channel of channels) channel.close();
    await cluster.close();
  }
}
