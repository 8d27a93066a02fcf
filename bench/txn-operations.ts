/**
 * Checks that a transaction costs in proportion to its number of operations. Runs each kind of operation 1,000 and
 * 8,000 times in one transaction, on etcd-ts and etcd, and prints the server's CPU time for each operation and its
 * growth in peak memory.
 *
 *     npm run bench -- txn-operations [--via grpc,gateway,proxy,client] [PART OF A NAME]
 *
 * The exit code is 1 if an operation of ours costs three times as much in the large transaction as in the small one.
 * Through the proxy and our client, their own CPU time is added. Linux.
 */

import { type ChildProcess, spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { CompareTarget, type RequestOp, SortOrder, SortTarget, TxnRequest } from "../src/base/proto/generated/rpc.ts";
import type { Init } from "../src/base/proto/message-codec.ts";
import { EtcdClient, op } from "../src/client/index.ts";
import { cpuSeconds, forgetPeak, memoryMiB } from "./figures.ts";
import { dial, killAll, REAL_ETCD, type Server, sleep, start, work } from "./measured-server.ts";
import { txn } from "./single-requests.ts";

const COUNTS = [1000, 8000] as const;
const GROWTH_MAX = 3;
/** Below this, the CPU time of a transaction is a few ticks of the kernel's clock. */
const MEASURABLE_MS = 100;
const PORT = 23690;
const PROXY_PORT = 23695;
const OURS = [process.execPath, "dist/cli/etcd.js"];

type Op = Init<RequestOp>;
type Txn = Init<TxnRequest>;

const name = (i: number): string => `key/${String(i).padStart(5, "0")}`;
const one = (i: number): { key: Uint8Array } => ({ key: utf8(name(i)) });
const two = (i: number): { key: Uint8Array; rangeEnd: Uint8Array } => ({ ...one(i), rangeEnd: utf8(name(i + 2)) });
const value = utf8("v".repeat(20));
const put = (i: number): Op => ({ requestPut: { ...one(i), value } });
const get = (i: number): Op => ({ requestRange: one(i) });
const times = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const each = (make: (i: number) => Op) => (count: number) => ({ success: times(count, make) });

const KINDS: Readonly<Record<string, (count: number) => Txn>> = {
  get: each(get),
  "get, old revision": each((i) => ({ requestRange: { ...one(i), revision: 2 } })),
  range: each((i) => ({ requestRange: two(i) })),
  "range, keys only": each((i) => ({ requestRange: { ...two(i), keysOnly: true } })),
  "range, count only": each((i) => ({ requestRange: { ...two(i), countOnly: true } })),
  "range, limit and filter": each((i) => ({ requestRange: { ...two(i), limit: 1, minModRevision: 2 } })),
  "range, sorted by value": each((i) => ({ requestRange: { ...two(i), sortTarget: SortTarget.VALUE } })),
  "range, descending": each((i) => ({ requestRange: { ...two(i), sortOrder: SortOrder.DESCEND } })),
  put: each(put),
  "put, previous value": each((i) => ({ requestPut: { ...one(i), value, prevKv: true } })),
  "put, ignoring the value": each((i) => ({ requestPut: { ...one(i), ignoreValue: true } })),
  "put and get": each((i) => (i % 2 === 0 ? put(i) : get(i - 1))),
  "put and range": each((i) => (i % 2 === 0 ? put(i) : { requestRange: two(i - 1) })),
  delete: each((i) => ({ requestDeleteRange: one(i) })),
  "delete of a range, previous values": each((i) => ({ requestDeleteRange: { ...two(i), prevKv: true } })),
  "nested get": each((i) => ({ requestTxn: { success: [get(i)] } })),
  "nested put": each((i) => ({ requestTxn: { compare: [{ ...one(i), version: 0 }], failure: [put(i)] } })),
  compare: (count) => ({ compare: times(count, (i) => ({ ...one(i), target: CompareTarget.VALUE, value })) }),
  "compare of a range": (count) => ({
    compare: times(count, (i) => ({ ...two(i), target: CompareTarget.LEASE, lease: 0n })),
  }),
};
/** The kinds that are also built with our client's own operations. */
const CLIENT_KINDS = {
  get: (i: number) => op.get(name(i)),
  range: (i: number) => op.range({ prefix: name(i) }),
  put: (i: number) => op.put(name(i), value),
  delete: (i: number) => op.delete(name(i)),
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { via: { type: "string", default: "grpc,gateway,proxy,client" } },
});

interface Target {
  readonly server: Server;
  readonly proxy: Server;
  readonly client: EtcdClient;
}

async function send({ server, proxy, client }: Target, via: string, kind: string, count: number): Promise<void> {
  const request = KINDS[kind]!(count);
  if (via === "client") {
    const operations = times<ReturnType<(typeof CLIENT_KINDS)[keyof typeof CLIENT_KINDS]>>(
      count,
      CLIENT_KINDS[kind as "get"],
    );
    await client
      .txn()
      .then(...operations)
      .commit({ timeoutMs: 300_000 });
  } else if (via === "gateway") {
    const body = JSON.stringify(TxnRequest.toJson(TxnRequest.decode(TxnRequest.encode(request))));
    const response = await fetch(`http://127.0.0.1:${PORT}/v3/kv/txn`, { method: "POST", body });
    const text = await response.text();
    if (!response.ok) throw new Error(text);
  } else await txn(via === "proxy" ? proxy : server, request);
}

async function measure(target: Target, via: string, kind: string, count: number): Promise<{ ms: number; mib: number }> {
  const { server, proxy } = target;
  const cpuMs = (): number =>
    1000 * (cpuSeconds(server) + (via === "proxy" ? cpuSeconds(proxy) : 0)) +
    (via === "client" ? process.cpuUsage().user / 1000 : 0);
  if (kind.startsWith("delete")) await txn(server, each(put)(COUNTS[1] + 1));
  await sleep(200);
  forgetPeak(server);
  const [beforeMs, beforeMiB] = [cpuMs(), memoryMiB(server).peak];
  await send(target, via, kind, count);
  return { ms: cpuMs() - beforeMs, mib: memoryMiB(server).peak - beforeMiB };
}

async function startProxy(program: readonly string[]): Promise<ChildProcess> {
  const flags = [`--endpoints=127.0.0.1:${PORT}`, `--listen-addr=127.0.0.1:${PROXY_PORT}`, `--data-dir=${work}`];
  const child = spawn(program[0]!, [...program.slice(1), "grpc-proxy", "start", ...flags], { stdio: "ignore" });
  while ((await fetch(`http://127.0.0.1:${PROXY_PORT}/health`).catch(() => undefined)) === undefined) {
    if (child.exitCode !== null) throw new Error("the proxy did not start");
    await sleep(50);
  }
  return child;
}

const rows = new Map<string, string>();
for (const [title, program] of Object.entries({ ours: OURS, etcd: [REAL_ETCD] })) {
  const server = await start(title, [...program, "--max-txn-ops=10000"], PORT);
  const child = await startProxy(program);
  const client = new EtcdClient({ endpoints: [`http://127.0.0.1:${PORT}`] });
  try {
    const proxy = { name: "proxy", child, port: PROXY_PORT, channel: await dial(PROXY_PORT) };
    for (const via of values.via.split(",")) {
      await txn(server, each(put)(COUNTS[1] + 1));
      for (const kind of Object.keys(via === "client" ? CLIENT_KINDS : KINDS)) {
        const row = `${via}: ${kind}`;
        if (!row.includes(positionals[0] ?? "")) continue;
        if (kind === "nested get") await txn(server, each(put)(COUNTS[1] + 1));
        const small = await measure({ server, proxy, client }, via, kind, COUNTS[0]);
        const large = await measure({ server, proxy, client }, via, kind, COUNTS[1]);
        const [smallUs, largeUs] = [(1000 * small.ms) / COUNTS[0], (1000 * large.ms) / COUNTS[1]];
        const grows = title === "ours" && large.ms > MEASURABLE_MS && largeUs > GROWTH_MAX * Math.max(smallUs, 10);
        if (grows) process.exitCode = 1;
        const cell = `${title} ${smallUs.toFixed(0)} and ${largeUs.toFixed(0)} µs, ${large.mib.toFixed(0)} MiB`;
        rows.set(row, (rows.get(row) ?? "") + `${cell}${grows ? " GROWS" : ""}`.padEnd(42));
      }
    }
    proxy.channel.close();
  } finally {
    await client.close();
    child.kill("SIGKILL");
    await killAll();
    rmSync(join(work, title), { recursive: true });
  }
}
for (const [row, cells] of rows) console.log(row.padEnd(46) + cells.trimEnd());
rmSync(work, { recursive: true, force: true });
