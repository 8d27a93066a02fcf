/**
 * Put latency, memory and restart time with millions of keys, and just after a bulk load. Uses one member.
 *
 *   npm run bench -- many-keys [--keys 3000000] [--seconds 60] [--bulk-keys 200000] [--bulk-seconds 10]
 *                              [--ours DIST]...
 *
 * Keys have 64 bytes and arrive in a scattered order. A count of 0 skips its scenario. The servers run one after the
 * other, and each figure of etcd-ts is followed by its ratio to etcd's. The longest sync is measured on an unrelated
 * file, to distinguish a stalled disk from a stalled server. etcd's restart includes its wait for an election. Linux.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { RangeRequest, RangeResponse } from "../src/base/proto/generated/rpc.ts";
import { cpuSeconds, printBesideEtcd, quantile, recordFigures } from "./figures.ts";
import { etcdAndBuilds, fill, killAll, type Server, sleep, start, stop, work } from "./measured-server.ts";
import { scatteredPodKey } from "./scattered.ts";

const { values: options } = parseArgs({
  options: {
    keys: { type: "string", default: "3000000" },
    seconds: { type: "string", default: "60" },
    "bulk-keys": { type: "string", default: "200000" },
    "bulk-seconds": { type: "string", default: "10" },
    ours: { type: "string", multiple: true, default: ["dist"] },
  },
});
const PORT = 23_940;
const DATA = "data";
const PUTS_PER_SECOND = 200;
const PUT_BYTES = 5000;
/** Separates the steady state from the aftermath of the load, which the second scenario measures. */
const SETTLE_MS = 5000;

type Figures = Record<string, number>;

function wholeNumber(name: Exclude<keyof typeof options, "ours">): number {
  if (!/^\d+$/.test(options[name])) throw new Error(`--${name} must be a whole number, not "${options[name]}"`);
  return Number(options[name]);
}

async function load(server: Server, { keys, valueBytes }: { keys: number; valueBytes: number }): Promise<Figures> {
  const value = new Uint8Array(valueBytes).fill(120);
  const before = cpuSeconds(server);
  await fill(server, keys, (i) => ({ key: scatteredPodKey(i), value }));
  return { "load: CPU per key, µs": ((cpuSeconds(server) - before) * 1e6) / keys };
}

/** Measures puts for `seconds`, starting when `prepare` finishes. */
async function putsAfter(server: Server, seconds: number, prepare: () => Promise<Figures>): Promise<Figures> {
  const args = [server.port, PUTS_PER_SECOND, PUT_BYTES, join(work, "synced"), "--wait"].map(String);
  const writer = fork(join(import.meta.dirname, "steady-writer.ts"), args);
  await once(writer, "message");
  const prepared = await prepare();
  writer.send("start");
  await sleep(seconds * 1000);
  writer.send("stop");
  const [report] = (await once(writer, "message")) as [{ latencies: number[]; failures: number; syncMs: number }];
  writer.disconnect();
  if (report.failures > 0) throw new Error(`${report.failures} puts failed`);
  return {
    ...prepared,
    "put p99, ms": quantile(report.latencies, 0.99),
    "longest put, ms": report.latencies.at(-1)!,
    "longest sync, ms": report.syncMs,
    "anonymous memory, MiB": anonymousMiB(server),
  };
}

function anonymousMiB({ child }: Server): number {
  return Number(/RssAnon:\s*(\d+)/.exec(readFileSync(`/proc/${child.pid}/status`, "utf8"))![1]) / 1024;
}

async function restarts(command: readonly string[], keys: number): Promise<Figures> {
  await killAll();
  const killed = await restart("restart after a kill", command, keys);
  const startMs = performance.now();
  await stop(killed.server);
  const stopSeconds = (performance.now() - startMs) / 1000;
  const stopped = await restart("restart after a clean stop", command, keys);
  return { ...killed.figures, "clean stop, s": stopSeconds, ...stopped.figures };
}

async function restart(
  title: string,
  command: readonly string[],
  keys: number,
): Promise<{ server: Server; figures: Figures }> {
  const startMs = performance.now();
  const server = await start(DATA, command, PORT);
  const figures = {
    [`${title}, s`]: (performance.now() - startMs) / 1000,
    [`${title}: CPU, s`]: cpuSeconds(server),
    [`${title}: anonymous memory, MiB`]: anonymousMiB(server),
  };
  const request = RangeRequest.encode({ key: Buffer.from("/"), rangeEnd: Buffer.from("0"), countOnly: true });
  const response = await server.channel.unary("/etcdserverpb.KV/Range", request, { timeoutMs: 60_000 });
  const { count } = RangeResponse.decode(response);
  if (count !== keys) throw new Error(`${count} of ${keys} keys after the restart`);
  return { server, figures };
}

async function compare(title: string, run: (server: Server, command: string[]) => Promise<Figures>): Promise<void> {
  const subjects = etcdAndBuilds(options.ours);
  const results: Figures[] = [];
  for (const { command } of subjects) {
    results.push(await run(await start(DATA, command, PORT), command));
    recordFigures(results.length === 1 ? "etcd" : "ours", results.at(-1)!);
    await killAll();
    rmSync(join(work, DATA), { recursive: true });
  }
  printBesideEtcd(title, subjects, results);
}

try {
  const [keys, seconds] = [wholeNumber("keys"), wholeNumber("seconds")];
  const [bulkKeys, bulkSeconds] = [wholeNumber("bulk-keys"), wholeNumber("bulk-seconds")];
  if (keys > 0)
    await compare(`${keys} values of 500 B`, async (server, command) => {
      const puts = await putsAfter(server, seconds, async () => {
        const loaded = await load(server, { keys, valueBytes: 500 });
        await sleep(SETTLE_MS);
        return loaded;
      });
      return { ...puts, ...(await restarts(command, keys)) };
    });
  if (bulkKeys > 0)
    await compare(`after a bulk load of ${bulkKeys} values of 1 KiB`, (server) =>
      putsAfter(server, bulkSeconds, () => load(server, { keys: bulkKeys, valueBytes: 1024 })),
    );
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
