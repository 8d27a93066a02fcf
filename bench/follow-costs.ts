/**
 * What a catching-up watch, a snapshot and a hash each cost stock etcd. A standby's choice between them is based on
 * these figures.
 *
 *     npm run bench -- follow-costs [--revisions 60000] [--value-bytes 1000] [--port 24860]
 *
 * One member gets --revisions puts on 1,000 keys. During each operation, one client puts every 20 ms. Linux.
 *
 * Programs: etcd
 */
import { rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import * as rpc from "../src/base/proto/generated/rpc.ts";
import { cpuSeconds } from "./figures.ts";
import { fill, killAll, REAL_ETCD, readStream, sleep, start, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    revisions: { type: "string", default: "60000" },
    "value-bytes": { type: "string", default: "1000" },
    port: { type: "string", default: "24860" },
  },
});
const [revisions, valueBytes, port] = (["revisions", "value-bytes", "port"] as const).map((name) => {
  if (!/^[1-9]\d*$/.test(options[name])) throw new Error(`--${name} must be a positive integer`);
  return Number(options[name]);
}) as [number, number, number];

const server = await start("etcd", [REAL_ETCD, "--unsafe-no-fsync"], port);
const call = (path: string, request: Uint8Array): Promise<Uint8Array> =>
  server.channel.unary(path, request, { timeoutMs: 300_000 });
const status = async (): Promise<rpc.StatusResponse> =>
  rpc.StatusResponse.decode(await call(rpc.MaintenanceService.status.path, new Uint8Array(0)));

async function allocatedBytes(): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return Number(/^go_memstats_alloc_bytes_total (\S+)/m.exec(page)![1]);
}

async function measure(title: string, operation: () => Promise<unknown>): Promise<void> {
  const [bytes, cpu, startMs] = [await allocatedBytes(), cpuSeconds(server), performance.now()];
  let [longestMs, isDone] = [0, false];
  const done = operation().finally(() => (isDone = true));
  for (; !isDone; await sleep(20)) {
    const askedMs = performance.now();
    await call(rpc.KVService.put.path, rpc.PutRequest.encode({ key: utf8("probe") }));
    longestMs = Math.max(longestMs, performance.now() - askedMs);
  }
  await done;
  const figures = [
    `${((performance.now() - startMs) / 1000).toFixed(2)} s`,
    `CPU ${(cpuSeconds(server) - cpu).toFixed(2)} s`,
    `allocated ${(((await allocatedBytes()) - bytes) / 1e6).toFixed(0)} MB`,
    `longest put ${longestMs.toFixed(0)} ms`,
  ];
  console.log(`${title}: ${figures.join(", ")}`);
}

async function catchUp(backlog: number): Promise<void> {
  const { revision } = (await status()).header!;
  const all = Uint8Array.of(0);
  const createRequest = { key: all, rangeEnd: all, startRevision: revision - backlog + 1 };
  await new Promise<void>((resolve) => {
    const onMessage = (message: Uint8Array): void => {
      if ((rpc.WatchResponse.decode(message).events.at(-1)?.kv?.modRevision ?? 0) >= revision) watch.cancel();
    };
    const watch = server.channel.open(rpc.WatchService.watch.path, { onMessage, onEnd: () => resolve() });
    watch.send(rpc.WatchRequest.encode({ createRequest }));
  });
}

try {
  await fill(server, revisions, (i) => ({ key: utf8(`key/${i % 1000}`), value: new Uint8Array(valueBytes) }), 1);
  await sleep(1000);
  console.log(`database: ${((await status()).dbSize / 1e6).toFixed(0)} MB`);
  await measure("snapshot", () => readStream(server, rpc.MaintenanceService.snapshot.path, new Uint8Array(0)));
  await measure("hash", () => call(rpc.MaintenanceService.hashKV.path, new Uint8Array(0)));
  for (const backlog of [1000, 3000, 5000, 10_000, 20_000, revisions].filter((each) => each <= revisions))
    await measure(`watch ${backlog} revisions behind`, () => catchUp(backlog));
} finally {
  await killAll();
  rmSync(work, { recursive: true });
}
