/**
 * Maintenance of a fragmented database, compared with etcd. Keys were overwritten and compacted, so neighbouring leaves
 * of the tree are scattered over the file.
 *
 *   node bench/aged-database.ts [--keys 100000] [--value 5000] [--rounds 3] [--readers 0] [--cpus 0.25]
 *                                            [--loop] [--ours dist/cli/etcd.js] [--etcd PATH]
 *
 * An empty --etcd measures only etcd-ts. Value sizes range from 0.5 to 1.5 times --value. Prints the median seconds and
 * server CPU seconds. With --readers, that many clients of etcd's `benchmark` get one key as fast as they can during
 * each step, and the CPU time includes their requests. With --cpus, each server has that CPU quota; this needs root and
 * cgroup v1. With --loop, it also prints how long each step blocks our event loop. That probe costs CPU time. Needs
 * dist/ (npm run build). Linux.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { EMPTY_BYTES, utf8 } from "../src/base/bytes.ts";
import { CompactionRequest, StatusResponse } from "../src/base/proto/generated/rpc.ts";
import { type ControlGroup, cpuGroup } from "../test/support/control-group.ts";
import { Prng } from "../test/support/prng.ts";
import { cpuSeconds, median } from "./figures.ts";
import {
  fill,
  killAll,
  loopDelays,
  probe,
  REAL_ETCD,
  readStream,
  type Server,
  sleep,
  start,
  work,
} from "./measured-server.ts";
import { scattered } from "./scattered.ts";

const { values: options } = parseArgs({
  options: {
    keys: { type: "string", default: "100000" },
    value: { type: "string", default: "5000" },
    rounds: { type: "string", default: "3" },
    readers: { type: "string", default: "0" },
    cpus: { type: "string" },
    loop: { type: "boolean", default: false },
    ours: { type: "string", default: "dist/cli/etcd.js" },
    etcd: { type: "string", default: REAL_ETCD },
  },
});
const keys = Number(options.keys);
const valueBytes = Number(options.value);
const values = new Uint8Array(2 * valueBytes).fill(120);
const AGEING_ROUNDS = 6;
const SEED = 1;
const quotas: ControlGroup[] = [];

interface Subject {
  server: Server;
  readonly command: readonly string[];
  readonly random: Prng;
  readonly results: Map<string, { readonly seconds: number[]; readonly cpu: number[] }>;
}

function putOf(i: number): { key: Uint8Array; value: Uint8Array } {
  const length = (valueBytes >> 1) + ((i * 7919) % valueBytes);
  return { key: utf8(`/registry/pods/${scattered(i)}`), value: values.subarray(0, length) };
}

function call({ server }: Subject, method: string, request: Uint8Array = EMPTY_BYTES): Promise<Uint8Array> {
  return server.channel.unary(`/etcdserverpb.${method}`, request, { timeoutMs: 300_000 });
}

function overwrite({ server, random }: Subject): Promise<void> {
  const chosen = new Set<number>();
  while (chosen.size < keys / 5) chosen.add(random.integer(keys));
  const order = [...chosen];
  return fill(server, order.length, (i) => putOf(order[i]!));
}

async function compact(subject: Subject): Promise<void> {
  const { revision } = StatusResponse.decode(await call(subject, "Maintenance/Status")).header!;
  await call(subject, "KV/Compact", CompactionRequest.encode({ revision, physical: true }));
}

async function kill({ child }: Server): Promise<void> {
  child.kill("SIGKILL");
  await once(child, "exit");
}

async function restart(subject: Subject): Promise<void> {
  const { name, port } = subject.server;
  await kill(subject.server);
  subject.server = await start(name, subject.command, port);
}

const STEPS: Readonly<Record<string, (subject: Subject) => Promise<unknown>>> = {
  "overwrite a fifth": overwrite,
  HashKV: (subject) => call(subject, "Maintenance/HashKV"),
  "compact (physical)": compact,
  snapshot: ({ server }) => readStream(server, "/etcdserverpb.Maintenance/Snapshot", EMPTY_BYTES),
  "kill -9 and start": restart,
};

async function aged(name: string, program: readonly string[], port: number): Promise<Subject> {
  const quota = options.cpus === undefined ? undefined : cpuGroup(Number(options.cpus));
  if (quota !== undefined) quotas.push(quota);
  const command = [...(quota?.command ?? []), ...program];
  const server = await start(name, command, port);
  const subject = { server, command, random: new Prng(SEED), results: new Map() };
  await fill(subject.server, keys, putOf);
  for (let round = 0; round < AGEING_ROUNDS; round++) {
    await overwrite(subject);
    await compact(subject);
  }
  return subject;
}

async function startReaders({ port }: Server): Promise<ChildProcess | undefined> {
  if (options.readers === "0") return undefined;
  const flags = [`--endpoints=127.0.0.1:${port}`, `--clients=${options.readers}`, "--conns=100", "--total=1000000000"];
  const readers = spawn(join(dirname(REAL_ETCD), "benchmark"), ["range", "key", ...flags], { stdio: "ignore" });
  await sleep(1000);
  return readers;
}

async function measure(subject: Subject, name: string, step: (subject: Subject) => Promise<unknown>): Promise<void> {
  const { server, results } = subject;
  const readers = step === restart ? undefined : await startReaders(server);
  const isProbed = subject.command.includes(probe) && step !== restart;
  if (isProbed) await loopDelays(server);
  const [beganMs, cpuBefore] = [performance.now(), cpuSeconds(server)];
  await step(subject).finally(() => readers?.kill("SIGKILL"));
  const result = results.get(name) ?? { seconds: [], cpu: [] };
  result.seconds.push((performance.now() - beganMs) / 1000);
  result.cpu.push(cpuSeconds(subject.server) - (subject.server === server ? cpuBefore : 0));
  results.set(name, result);
  if (!isProbed) return;
  const { p999, max } = (await loopDelays(server)).held;
  console.log(`${name.padEnd(22)}loop held ${p999.toFixed(1)} ms at p99.9, ${max.toFixed(1)} ms at most`);
}

try {
  console.log(`seed ${SEED}`);
  const subjects = [
    await aged("ours", [process.execPath, ...(options.loop ? ["--import", probe] : []), options.ours], 23690),
  ];
  if (options.etcd !== "") subjects.push(await aged("etcd", [options.etcd], 23790));
  for (let round = 0; round < Number(options.rounds); round++)
    for (const [name, step] of Object.entries(STEPS))
      for (const subject of subjects) await measure(subject, name, step);
  for (const subject of subjects) await measure(subject, "defragment, once", (s) => call(s, "Maintenance/Defragment"));
  for (const name of subjects[0]!.results.keys()) {
    const columns = subjects.map(({ server, results }) => {
      const { seconds, cpu } = results.get(name)!;
      return `${server.name} ${median(seconds)} s, CPU ${median(cpu)} s`.padEnd(30);
    });
    console.log(name.padEnd(22) + columns.join(""));
  }
} finally {
  await killAll();
  for (const quota of quotas) quota.remove();
  rmSync(work, { recursive: true, force: true, maxRetries: 3 });
}
