/**
 * The longest event-loop iterations during requests for very many keys, leases or watches. Prints the p99.9 and maximum
 * of the loop thread's CPU time between two ticks of a 1 ms timer, which hardly depends on other load on the machine.
 *
 *   node bench/turns.ts [--keys 200000] [--leases 100000] [--watches 50000] [--port 23690]
 *                                    [PART-OF-A-NAME]
 *
 * Needs dist/ (npm run build). Linux.
 */
import { rmSync } from "node:fs";
import { parseArgs } from "node:util";
import {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
  WatchRequest,
} from "../src/base/proto/generated/rpc.ts";
import { loopDelays, probe, sleep, start, work } from "./measured-server.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    keys: { type: "string", default: "200000" },
    leases: { type: "string", default: "100000" },
    watches: { type: "string", default: "50000" },
    port: { type: "string", default: "23690" },
  },
});
const keys = Number(options.keys);
const leases = Number(options.leases);
const watches = Number(options.watches);
const text = new TextEncoder();
const value = new Uint8Array(200).fill(120);
const server = await start(
  "ours",
  [process.execPath, "--import", probe, "dist/cli/etcd.js", "--max-txn-ops", "10000"],
  Number(options.port),
);

const keyAt = (i: number): Uint8Array => text.encode(`/registry/pods/${String(i).padStart(8, "0")}`);
const all = { key: text.encode("/registry/"), rangeEnd: text.encode("/registry0") };
const call = (method: string, message: Uint8Array = new Uint8Array(0)): Promise<Uint8Array> =>
  server.channel.unary(`/etcdserverpb.${method}`, message, { timeoutMs: 300_000 });
const range = (request: Parameters<typeof RangeRequest.encode>[0]): Promise<Uint8Array> =>
  call("KV/Range", RangeRequest.encode(request));
const put = (i: number, lease = 0n): RequestOp =>
  RequestOp.create({ requestPut: PutRequest.create({ key: keyAt(i), value, lease }) });
const txn = (success: RequestOp[]): Promise<Uint8Array> => call("KV/Txn", TxnRequest.encode({ success }));

/** Runs jobs 0 to n-1, `atOnce` at a time. */
async function each(n: number, atOnce: number, job: (i: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < n) await job(next++);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

/** Sends all messages at once on one stream, and waits for as many responses. */
function stream(method: string, messages: readonly Uint8Array[]): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = messages.length;
    const opened = server.channel.open(`/etcdserverpb.${method}`, {
      onMessage: () => {
        if (--left === 0) resolve();
      },
      onEnd: ({ message }) => reject(new Error(message)),
    });
    for (const message of messages) opened.send(message);
  });
}

async function compact(): Promise<void> {
  const { header } = RangeResponse.decode(await range({ key: text.encode("none") }));
  await call("KV/Compact", CompactionRequest.encode({ revision: header!.revision, physical: true }));
}

const phases: Readonly<Record<string, () => Promise<unknown>>> = {
  "fill: keys": () => each(keys / 100, 16, (b) => txn(Array.from({ length: 100 }, (_, i) => put(100 * b + i)))),
  "fill: leases": () =>
    each(leases, 500, (i) => call("Lease/LeaseGrant", LeaseGrantRequest.encode({ id: BigInt(i + 1), ttl: 3600 }))),
  "list all": () => range(all),
  "list all by value": () => range({ ...all, sortOrder: 2, sortTarget: 4, limit: 10 }),
  "1000 lists of 500 keys": () => each(1000, 16, (i) => range({ ...all, key: keyAt(i * 100), limit: 500 })),
  "put and list of half of the keys in a transaction": () =>
    txn([
      put(0),
      RequestOp.create({ requestRange: RangeRequest.create({ key: keyAt(keys / 2), rangeEnd: all.rangeEnd }) }),
    ]),
  "10000 deletions in a transaction": () =>
    txn(
      Array.from({ length: 10_000 }, (_, i) =>
        RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: keyAt(i) }) }),
      ),
    ),
  "list leases": () => call("Lease/LeaseLeases"),
  "keep all leases alive": () =>
    stream(
      "Lease/LeaseKeepAlive",
      Array.from({ length: leases }, (_, i) => LeaseKeepAliveRequest.encode({ id: BigInt(i + 1) })),
    ),
  "a lease of 50000 keys": () => each(500, 16, (b) => txn(Array.from({ length: 100 }, (_, i) => put(100 * b + i, 1n)))),
  "its keys": () => call("Lease/LeaseTimeToLive", LeaseTimeToLiveRequest.encode({ id: 1n, keys: true })),
  "its end": () => call("Lease/LeaseRevoke", LeaseTimeToLiveRequest.encode({ id: 1n })),
  "open watches": () =>
    stream(
      "Watch/Watch",
      Array.from({ length: watches }, (_, i) => WatchRequest.encode({ createRequest: { key: keyAt(i) } })),
    ),
  "put what they watch": () =>
    each(watches / 100, 16, (b) => txn(Array.from({ length: 100 }, (_, i) => put(100 * b + i)))),
  HashKV: () => call("Maintenance/HashKV"),
  compact,
  defragment: () => call("Maintenance/Defragment"),
  "delete all with their values": () => call("KV/DeleteRange", DeleteRangeRequest.encode({ ...all, prevKv: true })),
};

try {
  for (const [name, phase] of Object.entries(phases)) {
    if (!name.startsWith("fill") && !name.includes(positionals[0] ?? "")) continue;
    await loopDelays(server);
    await phase();
    await sleep(300);
    const { p999, max } = (await loopDelays(server)).cpu;
    console.log(`${name.padEnd(50)} ${p999.toFixed(1).padStart(7)} ${max.toFixed(1).padStart(7)} ms`);
  }
} finally {
  server.child.kill("SIGKILL");
  await sleep(200);
  rmSync(work, { recursive: true, force: true });
}
process.exit(0);
