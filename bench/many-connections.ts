/**
 * How long clients wait when many connect to a busy member at once, compared with etcd.
 *
 *   node bench/many-connections.ts [--ours dist/cli/etcd.js]... [--etcd PATH]
 *
 * Prints the seconds until each of 1000 new clients has read a key, and the revisions per second meanwhile.
 * Needs dist/ (npm run build) and etcd's `benchmark`. Linux.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { NodeClock } from "../src/base/io/node/clock.ts";
import { PutRequest, PutResponse, RangeRequest } from "../src/base/proto/generated/rpc.ts";
import { GrpcChannel } from "../src/wire/client/grpc-channel.ts";
import { killAll, REAL_ETCD, sleep, start, startLoad, work } from "./measured-server.ts";
import { call } from "./single-requests.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    etcd: { type: "string", default: REAL_ETCD },
  },
});

const CLIENTS = 1000;
const KEY = utf8("own");
const LOADS: Readonly<Record<string, readonly string[]>> = {
  "100 clients put 100 kB": ["put", "--clients=100", "--conns=10", "--val-size=100000"],
  "2000 clients put 256 B": ["put", "--clients=2000", "--conns=20", "--val-size=256"],
  "64 clients, txns of 128": ["txn-put", "--clients=64", "--conns=4", "--txn-ops=128", "--key-space-size=10000"],
  "2000 clients get": ["range", "own", "--clients=2000", "--conns=20"],
};

async function connectAndRead(port: number): Promise<void> {
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port } });
  await channel.unary("/etcdserverpb.KV/Range", RangeRequest.encode({ key: KEY }), { timeoutMs: 60_000 });
}

async function measure(command: readonly string[], flags: readonly string[]): Promise<string> {
  const server = await start("member", command, 23700);
  startLoad(server, flags);
  try {
    await sleep(2000);
    const put = async (): Promise<number> =>
      PutResponse.decode(await call(server, "KV/Put", PutRequest.encode({ key: KEY }))).header!.revision;
    const first = await put();
    const beganMs = performance.now();
    await Promise.all(Array.from({ length: CLIENTS }, () => connectAndRead(server.port)));
    const seconds = (performance.now() - beganMs) / 1000;
    const rate = (((await put()) - first - 1) * 1000) / (performance.now() - beganMs);
    return `${seconds.toFixed(1)} s, ${rate.toFixed(0)}/s`;
  } finally {
    await killAll();
    rmSync(join(work, "member"), { recursive: true });
  }
}

try {
  const commands = [[options.etcd], ...options.ours.map((program) => [process.execPath, program])];
  console.log(["load", "etcd", ...options.ours].join(" | "));
  for (const [name, flags] of Object.entries(LOADS)) {
    const cells = [name];
    for (const command of commands) cells.push(await measure(command, flags));
    console.log(cells.join(" | "));
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
