/** Starts etcd-ts or etcd for a benchmark. For etcd-ts it can also measure event-loop delays. Linux. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { NodeClock } from "../src/base/io/node/clock.ts";
import { TxnRequest } from "../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../src/wire/client/grpc-channel.ts";

const clock = new NodeClock();
export const REAL_ETCD: string = join(
  process.env["ETCD_TS_REFERENCE"] ?? join(homedir(), ".cache/etcd-ts-reference"),
  "etcd",
);
/** The temporary folder of this run. The benchmark must remove it. */
export const work: string = mkdtempSync(join(tmpdir(), "bench-"));
export const sleep = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

/**
 * Loaded into our server before it starts: on SIGUSR2 it writes the {@link LoopDelays} since the last signal, and
 * starts over.
 */
export const probe: string = join(work, "probe.mjs");
writeFileSync(
  probe,
  `import { monitorEventLoopDelay } from "node:perf_hooks";
import { openSync, readSync, writeFileSync } from "node:fs";
const delay = monitorEventLoopDelay({ resolution: 1 });
delay.enable();
const account = openSync("/proc/thread-self/schedstat", "r");
const line = Buffer.alloc(64);
const readAccount = () => line.toString("latin1", 0, readSync(account, line, 0, 64, 0)).split(" ");
const times = () => {
  // Brings the account up to date. Else it moves with the kernel's tick, by 4 ms at a time.
  process.cpuUsage();
  for (;;) {
    const [ranNs, queuedNs] = readAccount();
    const nowMs = performance.now();
    // A wait for a core between the two would be missing in one turn, and subtracted from the next.
    if (readAccount()[1] === queuedNs) return { cpu: ranNs / 1e6, held: nowMs - queuedNs / 1e6 };
  }
};
const cpu = [];
const held = [];
let last = times();
setInterval(() => {
  const now = times();
  cpu.push(now.cpu - last.cpu);
  held.push(now.held - last.held);
  last = now;
}, 1).unref();
const takeTail = (turns) => {
  const sorted = turns.splice(0).sort((a, b) => a - b);
  return { p999: sorted[Math.floor(sorted.length * 0.999)] ?? 0, max: sorted.at(-1) ?? 0 };
};
process.on("SIGUSR2", () => {
  const delays = { delay: { p999: delay.percentile(99.9) / 1e6, max: delay.max / 1e6 }, held: takeTail(held), cpu: takeTail(cpu) };
  writeFileSync(${JSON.stringify(join(work, "delays.json"))}, JSON.stringify(delays));
  last = times();
  delay.reset();
});
`,
);

export interface Server {
  readonly name: string;
  readonly child: ChildProcess;
  readonly channel: GrpcChannel;
  readonly port: number;
}

/** What a benchmark compares: real etcd, and our builds in these folders. */
export function etcdAndBuilds(dists: readonly string[]): { title: string; command: string[] }[] {
  const builds = dists.map((dist) => ({ title: dist, command: [process.execPath, join(dist, "cli/etcd.js")] }));
  return [{ title: "etcd", command: [REAL_ETCD] }, ...builds];
}

const running: Set<ChildProcess> = new Set();

/** Kills all servers and loads that this module started, and resolves when they have exited. */
export async function killAll(): Promise<void> {
  for (const child of running) child.kill("SIGKILL");
  await Promise.all([...running].map((child) => once(child, "exit")));
}

/** Stops a server as a supervisor does. Rejects unless it exits cleanly. */
export async function stop({ name, child, channel }: Server): Promise<void> {
  // The server's shutdown would wait for an open connection.
  channel.close();
  child.kill("SIGTERM");
  const [code, signal] = await once(child, "exit");
  if (code !== 0 && signal !== "SIGTERM") throw new Error(`${name} ended with ${signal ?? `code ${code}`}`);
}

// Cleans up even if the measurement fails.
process.once("exit", () => void killAll());

export async function start(
  name: string,
  command: readonly string[],
  port: number,
  {
    quotaBytes = 8 * 2 ** 30,
    waitMs = 200_000,
    alsoTls = false,
  }: { quotaBytes?: number; waitMs?: number; alsoTls?: boolean } = {},
): Promise<Server> {
  const client = `http://127.0.0.1:${port}`;
  const peer = `http://127.0.0.1:${port + 1}`;
  const health = (): Promise<Response | undefined> => fetch(`${client}/health`).catch(() => undefined);
  if ((await health()) !== undefined) throw new Error(`${name} cannot be started: another server answers at ${client}`);
  const child = spawn(
    command[0]!,
    [
      ...command.slice(1),
      ...[
        "--data-dir",
        join(work, name),
        "--listen-client-urls",
        alsoTls ? `${client},https://127.0.0.1:${port}` : client,
        "--advertise-client-urls",
        client,
        "--listen-peer-urls",
        peer,
      ],
      ...[
        "--initial-advertise-peer-urls",
        peer,
        "--initial-cluster",
        `default=${peer}`,
        "--log-level",
        "error",
        "--quota-backend-bytes",
        String(quotaBytes),
      ],
    ],
    { stdio: ["ignore", "ignore", "inherit"] },
  );
  running.add(child);
  child.once("exit", () => running.delete(child));
  for (let i = 0; (await health())?.ok !== true; i++) {
    // etcd takes more than 20 s to start on millions of keys.
    if (i * 20 > waitMs || !running.has(child)) throw new Error(`${name} did not become healthy`);
    await sleep(20);
  }
  return { name, child, channel: await dial(port), port };
}

export function dial(port: number): Promise<GrpcChannel> {
  return GrpcChannel.dial({ clock, address: { host: "127.0.0.1", port }, limits: { messageBytesMax: 2 ** 31 - 1 } });
}

/** Runs etcd's `benchmark` with these arguments, until {@link killAll}. */
export function startLoad({ port }: Server, flags: readonly string[]): void {
  const all = [...flags, `--endpoints=127.0.0.1:${port}`, "--total=10000000"];
  const child = spawn(join(dirname(REAL_ETCD), "benchmark"), all, { stdio: "ignore" });
  running.add(child);
  child.once("exit", () => running.delete(child));
}

/** Runs the official etcdctl, and drops what it prints. Rejects if it fails. */
export async function etcdctl({ port }: Server, args: readonly string[], input = ""): Promise<void> {
  const all = [`--endpoints=127.0.0.1:${port}`, "--command-timeout=300s", ...args];
  const child = spawn(join(dirname(REAL_ETCD), "etcdctl"), all, { stdio: ["pipe", "ignore", "ignore"] });
  child.stdin.end(input);
  const [code] = await once(child, "exit");
  if (code !== 0) throw new Error(`etcdctl ${args.join(" ")} ended with code ${code}`);
}

/** Puts the given number of keys, `batch` in each transaction. */
export async function fill(
  server: Server,
  keys: number,
  putOf: (i: number) => { key: Uint8Array; value: Uint8Array; lease?: bigint },
  batch = 100,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += batch;
      const success = Array.from({ length: Math.min(batch, keys - first) }, (_, i) => ({
        requestPut: putOf(first + i),
      }));
      await server.channel.unary("/etcdserverpb.KV/Txn", TxnRequest.encode({ success }), { timeoutMs: 60_000 });
    }
  };
  await Promise.all(Array.from({ length: 16 }, worker));
}

export function readStream(server: Server, method: string, request: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = server.channel.open(
      method,
      {
        onMessage: () => undefined,
        onEnd: (status) =>
          status.code === 0 ? resolve() : reject(new Error(`${method} ended with code ${status.code}`)),
      },
      { timeoutMs: 300_000 },
    );
    call.sendLast(request);
  });
}

/** Tail latencies, in milliseconds. */
interface Tail {
  readonly p999: number;
  readonly max: number;
}

export interface LoopDelays {
  /** The time between two ticks of a 1 ms timer. */
  readonly delay: Tail;
  /**
   * `delay` minus the time in which the loop's thread was runnable but had no core. Waits for the disk, for locks and
   * for the garbage collector's helper threads are included.
   */
  readonly held: Tail;
  /** The thread's CPU time between two ticks. */
  readonly cpu: Tail;
}

export async function loopDelays(server: Server): Promise<LoopDelays> {
  const file = join(work, "delays.json");
  rmSync(file, { force: true });
  server.child.kill("SIGUSR2");
  for (let i = 0; i < 200 && !existsSync(file); i++) await sleep(10);
  await sleep(20);
  return JSON.parse(readFileSync(file, "utf8")) as LoopDelays;
}
