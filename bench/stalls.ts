/**
 * Event-loop delay and put latency during operations on 1,000,000 keys, compared with etcd. The keys are listed,
 * compacted, hashed, snapshotted, defragmented and deleted.
 *
 *   node bench/stalls.ts [--keys 1000000] [--value 200] [--rate 200] [--scattered] [--etcdctl]
 *                                     [--etcd PATH] [--only REGEX]
 *
 * With --scattered the keys are not written in their order, and all end alike. With --etcdctl the lists and the
 * snapshot are fetched by the official etcdctl, not by this process, whose garbage collector has four threads that
 * compete with the server for the cores. Needs dist/ (npm run build) and, for the second column, a real etcd (default:
 * the reference folder). Prints one row per phase: the writer's p50, p99 and maximum of both servers in milliseconds,
 * and for ours the p99.9 and maximum of the loop's delay, of how long it was held, and of what it computed
 * (`LoopDelays`). "stolen" is the share of the cores' time that the host of a virtual machine gave to others during the
 * phase: with more than a few percent the row says little. "sync" is the longest sync of an unrelated file on the same
 * disk, in milliseconds: a put may wait for two such syncs. Linux.
 */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import {
  CompactionRequest,
  DeleteRangeRequest,
  HashKVRequest,
  PutRequest,
  PutResponse,
  RangeRequest,
  TxnRequest,
} from "../src/base/proto/generated/rpc.ts";
import { SEGMENT_BYTES } from "../src/etcd/disk/wal/wal-options.ts";
import { memoryMiB, quantile, recordFigures } from "./figures.ts";
import {
  etcdctl,
  fill,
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
import { writeDuring } from "./write-during.ts";

const { values: options } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    value: { type: "string", default: "200" },
    rate: { type: "string", default: "200" },
    scattered: { type: "boolean", default: false },
    etcdctl: { type: "boolean", default: false },
    etcd: { type: "string", default: REAL_ETCD },
    only: { type: "string", default: "." },
  },
});
const keys = Number(options.keys);
const value = new Uint8Array(Number(options.value)).fill(120);
const load = { putsPerSecond: Number(options.rate), valueBytes: value.length };
const text = new TextEncoder();
const ALL = { key: text.encode("/"), rangeEnd: text.encode("0") };

function keyOf(i: number): Uint8Array {
  const name = options.scattered ? `${scattered(i)}/status` : String(i).padStart(8, "0");
  return text.encode(`/registry/pods/${name}`);
}

/** Returns a function that gives the percentage of CPU time that the hypervisor has stolen since this call. */
function stolenFromNow(): () => number {
  const ticks = (): number[] => readFileSync("/proc/stat", "latin1").split(/\s+/, 9).slice(1).map(Number);
  const before = ticks();
  return () => {
    const passed = ticks().map((now, i) => now - before[i]!);
    return (100 * passed.at(-1)!) / passed.reduce((sum, part) => sum + part);
  };
}

const phases: readonly (readonly [string, (server: Server) => Promise<unknown>])[] = [
  ["nothing else, 3 s", () => sleep(3000)],
  ["list all keys and values", (s) => list(s, false)],
  ["list all keys only", (s) => list(s, true)],
  ["list all as a stream", (s) => readStream(s, "/etcdserverpb.KV/RangeStream", RangeRequest.encode(ALL))],
  ["HashKV", hashKv],
  ["snapshot", snapshot],
  ["overwrite a tenth, compact (physical)", compact],
  ["HashKV after that", hashKv],
  [
    "defragment",
    (s) => s.channel.unary("/etcdserverpb.Maintenance/Defragment", new Uint8Array(0), { timeoutMs: 300_000 }),
  ],
  ["fill four segments of the log", fillLog],
  [
    "delete all in one request",
    (s) =>
      s.channel.unary(
        "/etcdserverpb.KV/DeleteRange",
        DeleteRangeRequest.encode({ key: text.encode("/registry/"), rangeEnd: text.encode("/registry0") }),
        { timeoutMs: 300_000 },
      ),
  ],
];

function list(server: Server, keysOnly: boolean): Promise<unknown> {
  if (options.etcdctl) return etcdctl(server, ["get", "/", "--prefix", `--keys-only=${keysOnly}`, "-w", "protobuf"]);
  const request = RangeRequest.encode({ ...ALL, keysOnly });
  return server.channel.unary("/etcdserverpb.KV/Range", request, { timeoutMs: 300_000 });
}

function hashKv(server: Server): Promise<unknown> {
  return server.channel.unary("/etcdserverpb.Maintenance/HashKV", HashKVRequest.encode({}), { timeoutMs: 300_000 });
}

function snapshot(server: Server): Promise<void> {
  if (options.etcdctl) return etcdctl(server, ["snapshot", "save", join(work, "snapshot.db")]);
  return readStream(server, "/etcdserverpb.Maintenance/Snapshot", new Uint8Array(0));
}

async function compact(server: Server): Promise<void> {
  let revision = 0;
  for (let i = 0; i < keys / 10; i += 100) {
    const success = Array.from({ length: 100 }, (_, j) => ({
      requestPut: { key: keyOf(i + j), value },
    }));
    const reply = await server.channel.unary("/etcdserverpb.KV/Txn", TxnRequest.encode({ success }), {
      timeoutMs: 60_000,
    });
    revision = PutResponse.decode(reply).header?.revision ?? revision;
  }
  await server.channel.unary("/etcdserverpb.KV/Compact", CompactionRequest.encode({ revision, physical: true }), {
    timeoutMs: 300_000,
  });
}

async function fillLog(server: Server): Promise<void> {
  const put = PutRequest.encode({ key: text.encode("filler"), value: new Uint8Array(32_000) });
  for (let bytes = 0; bytes < 4 * SEGMENT_BYTES; bytes += put.length)
    await server.channel.unary("/etcdserverpb.KV/Put", put, { timeoutMs: 60_000 });
}

const servers: Server[] = [];
try {
  servers.push(await start("ours", [process.execPath, "--import", probe, "dist/cli/etcd.js"], 23690));
  if (existsSync(options.etcd)) servers.push(await start("etcd", [options.etcd], 23790));
  else console.log(`skipped: no real etcd at ${options.etcd}`);
  for (const server of servers) {
    const began = performance.now();
    await fill(server, keys, (i) => ({ key: keyOf(i), value }));
    console.log(
      `${server.name}: ${keys} keys of ${value.length} bytes written in ${((performance.now() - began) / 1000).toFixed(1)} s`,
    );
  }
  await sleep(2000);
  console.log(
    `${"phase".padEnd(40)} ${"server".padEnd(6)} ${"took s".padStart(8)} ${"writer p50".padStart(11)} ${"p99".padStart(9)} ${"max".padStart(9)}   loop p99.9 / max (ms): delay, held, computing`,
  );
  for (const [name, phase] of phases.filter(([name]) => new RegExp(options.only).test(name))) {
    for (const server of servers) {
      let took = 0;
      let hasFailed = false;
      // Drains the probe first. It sorts its samples in the server, which takes up to 0.1 s after a long pause and
      // would delay the writer.
      if (server.name === "ours") await loopDelays(server);
      const stolen = stolenFromNow();
      const { latencies, failures, syncMs } = await writeDuring(server, load, async () => {
        if (server.name === "ours") await loopDelays(server);
        const began = performance.now();
        await phase(server).catch((error: unknown) => {
          if (server.name === "ours") throw error;
          hasFailed = true;
          // etcd gives up on the deletion after 7 s.
          console.log(`${name}, ${server.name}: ${String(error)}`);
        });
        took = performance.now() - began;
      });
      recordFigures(server.name === "ours" ? "ours" : "etcd", {
        [`${name}: s`]: hasFailed ? Number.NaN : took / 1000,
        [`${name}: longest put ms`]: quantile(latencies, 1),
      });
      const loop = server.name === "ours" ? await loopDelays(server) : undefined;
      const loopText =
        loop === undefined
          ? ""
          : [loop.delay, loop.held, loop.cpu]
              .map(({ p999, max }) => `${p999.toFixed(1)} / ${max.toFixed(1)}`)
              .join(", ");
      console.log(
        `${name.padEnd(40)} ${server.name.padEnd(6)} ${(took / 1000).toFixed(2).padStart(8)} ${quantile(latencies, 0.5).toFixed(2).padStart(11)} ${quantile(latencies, 0.99).toFixed(2).padStart(9)} ${quantile(latencies, 1).toFixed(2).padStart(9)}   ${loopText} stolen ${stolen().toFixed(0)} % sync ${syncMs.toFixed(0)} ${failures > 0 ? `${failures} puts failed` : ""}`,
      );
    }
  }
  for (const server of servers) {
    const { resident, peak } = memoryMiB(server);
    console.log(`${server.name}: resident ${Math.round(resident)} MiB, peak ${Math.round(peak)} MiB`);
  }
} finally {
  for (const server of servers) server.child.kill("SIGKILL");
  await sleep(200);
  rmSync(work, { recursive: true, force: true });
}
