/**
 * Compactions that come faster than one takes: how large the database gets, and how long the last one has to wait. Ours after real etcd, in one run.
 *
 *   node --import tsx bench/frequent-compactions.ts [--ours dist/cli/etcd.js]... [--seconds 60]
 *
 * 300,000 keys of 1 KiB stay, 1000 others get 1000 puts of 4 KiB per second, and each second the newest revision is compacted. Needs dist/ and the
 * reference programs.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { KVService, MaintenanceService, type StatusResponse } from "../src/proto/generated/rpc.ts";
import { fill, killAll, REAL_ETCD, type Server, sleep, start, startLoad, work } from "./measured-server.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    seconds: { type: "string", default: "60" },
  },
});
const LOAD = ["put", "--clients=10", "--rate=1000", "--key-size=16", "--val-size=4096", "--key-space-size=1000"];
const PATIENT = { timeoutMs: 3_600_000 };

async function statusOf({ channel }: Server): Promise<StatusResponse> {
  const { path, request, response } = MaintenanceService.status;
  return response.decode(await channel.unary(path, request.encode({}), PATIENT));
}

async function compact(server: Server, physical: boolean): Promise<void> {
  const { path, request } = KVService.compact;
  const { revision } = (await statusOf(server)).header!;
  await server.channel.unary(path, request.encode({ revision, physical }), PATIENT);
}

async function measure(command: readonly string[]): Promise<string> {
  try {
    const server = await start("member", command, 23990);
    const megabytes = async (): Promise<number> => Math.round(Number((await statusOf(server)).dbSize) / 1e6);
    await fill(server, 300_000, (i) => ({ key: utf8(`stays/${i}`), value: new Uint8Array(1024) }));
    const before = await megabytes();
    startLoad(server, LOAD);
    await sleep(1000);
    for (let i = 0; i < Number(options.seconds); i++) {
      await compact(server, false);
      await sleep(1000);
    }
    const after = await megabytes();
    const startMs = performance.now();
    await compact(server, true);
    server.channel.close();
    return `${before} | ${after} | ${((performance.now() - startMs) / 1000).toFixed(1)}`;
  } finally {
    await killAll();
    rmSync(join(work, "member"), { recursive: true, force: true });
  }
}

try {
  console.log("server | MB before | MB after | s until one more compaction has ended");
  console.log(`etcd | ${await measure([REAL_ETCD])}`);
  for (const program of options.ours) console.log(`${program} | ${await measure([process.execPath, program])}`);
} finally {
  rmSync(work, { recursive: true, force: true });
}
