/**
 * Whether background jobs finish under full write load, compared with etcd.
 *
 *   node bench/full-load.ts [--ours dist/cli/etcd.js] [--etcd PATH] [PART-OF-A-NAME]
 *
 * Each job starts after 300,000 puts to a new member. Prints the job's seconds, and meanwhile the puts per second and
 * the longest wait of one more writer. An empty --etcd measures only etcd-ts. Needs dist/ (npm run build) and etcd's
 * `benchmark`. Linux.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import * as rpc from "../src/base/proto/generated/rpc.ts";
import { killAll, REAL_ETCD, type Server, sleep, start, startLoad, work } from "./measured-server.ts";
import { call } from "./single-requests.ts";

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { ours: { type: "string", default: "dist/cli/etcd.js" }, etcd: { type: "string", default: REAL_ETCD } },
});

const PUTS_BEFORE = 300_000;
const PATIENCE_MS = 30_000;
const OWN_KEY = utf8("own");
const LOADS = [
  { name: "1000 clients", putsPerRevision: 1, flags: ["put", "--clients=1000", "--conns=100", "--val-size=256"] },
  { name: "txns of 128", putsPerRevision: 128, flags: ["txn-put", "--clients=64", "--conns=4", "--txn-ops=128"] },
];

type Job = (server: Server, revision: number) => Promise<unknown>;

/** Watches from the last tenth of the history, until the member has no slow watcher. The events are not decoded. */
const watching =
  (key: Uint8Array, rangeEnd: Uint8Array): Job =>
  async ({ channel, port }, revision) => {
    const createRequest = { key, rangeEnd, startRevision: Math.floor(revision * 0.9) };
    await new Promise((onMessage, onEnd) => {
      channel.open("/etcdserverpb.Watch/Watch", { onMessage, onEnd }).send(rpc.WatchRequest.encode({ createRequest }));
    });
    const metrics = async (): Promise<string> => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    while (!(await metrics()).includes("slow_watcher_total 0")) await sleep(200);
  };

const JOBS: Readonly<Record<string, Job>> = {
  "watch of one key": watching(OWN_KEY, utf8("")),
  "watch of all keys": watching(utf8("\0"), utf8("\0")),
  compaction: (server, revision) =>
    call(server, "KV/Compact", rpc.CompactionRequest.encode({ revision, physical: true })),
  defragmentation: (server) => call(server, "Maintenance/Defragment", new Uint8Array(0)),
};

async function measure(
  name: string,
  command: readonly string[],
  load: (typeof LOADS)[number],
  job: Job,
): Promise<string> {
  const server = await start(name, command, 23690);
  startLoad(server, [...load.flags, "--key-space-size=10000"]);
  const put = async (): Promise<number> =>
    rpc.PutResponse.decode(await call(server, "KV/Put", rpc.PutRequest.encode({ key: OWN_KEY }))).header!.revision;
  try {
    while ((await put()) * load.putsPerRevision < PUTS_BEFORE) await sleep(50);
    const first = await put();
    const beganMs = performance.now();
    let outcome = "";
    job(server, first).then(
      () => (outcome = `${((performance.now() - beganMs) / 1000).toFixed(1)} s`),
      () => (outcome = "failed"),
    );
    let [revision, longestMs] = [first, 0];
    while (outcome === "" && performance.now() - beganMs < PATIENCE_MS) {
      await sleep(20);
      const askedMs = performance.now();
      revision = await put();
      longestMs = Math.max(longestMs, performance.now() - askedMs);
    }
    const thousands = ((revision - first) * load.putsPerRevision) / (performance.now() - beganMs);
    return `${name} ${outcome || "unfinished"}, ${thousands.toFixed(0)}k puts/s, waits ${longestMs.toFixed(0)} ms`;
  } finally {
    await killAll();
    rmSync(join(work, name), { recursive: true });
  }
}

try {
  for (const load of LOADS)
    for (const [what, job] of Object.entries(JOBS)) {
      const name = `${what}, ${load.name}`;
      if (!name.includes(positionals[0] ?? "")) continue;
      const ours = await measure("ours", [process.execPath, options.ours], load, job);
      const etcd = options.etcd === "" ? "" : await measure("etcd", [options.etcd], load, job);
      console.log(name.padEnd(34) + ours.padEnd(50) + etcd);
    }
} finally {
  rmSync(work, { recursive: true, force: true });
}
