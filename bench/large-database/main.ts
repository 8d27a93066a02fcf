/**
 * One member with a database many times its container's memory, compared with etcd. The run includes writes, a relist
 * and maintenance.
 *
 *   npm run bench -- large-database [--gib 16] [--megabytes 2048] [--seconds 60] [--only etcd|etcd-ts]
 *
 * The objects have 2 to 8 kB and belong to 20 resources. Between the load and the restart, a client puts 5 kB 200 times
 * a second, and another lists the keys of each resource once a minute. A member that the kernel kills is started again.
 * Each server is backed up with its own etcdctl. Needs root, control groups of version 1, and free disk space of 2.5
 * times the database.
 */
import { execFile } from "node:child_process";
import { rmSync, statfsSync, statSync } from "node:fs";
import { join } from "node:path";
import { parseArgs, promisify } from "node:util";
import { reasonOf } from "../../src/base/errors/failure-reason.ts";
import { StatusResponse } from "../../src/base/proto/generated/rpc.ts";
import { type MemoryGroup, memoryGroup } from "../../test/support/control-group.ts";
import { quantile } from "../figures.ts";
import { fill, killAll, REAL_ETCD, type Server, sleep, start, work } from "../measured-server.ts";
import { writeDuring } from "../write-during.ts";
import { listKeys, objectOf, RESOURCES, relist } from "./objects.ts";

const { values: options } = parseArgs({
  options: {
    gib: { type: "string", default: "16" },
    megabytes: { type: "string", default: "2048" },
    seconds: { type: "string", default: "60" },
    only: { type: "string" },
  },
});
const PORT = 23_950;
const DATA = "data";
const STATUS = "/etcdserverpb.Maintenance/Status";
/** The space that an object takes in the file, including the unused ends of pages. */
const OBJECT_FILE_BYTES = 6000;
const STEP_MS_MAX = 3_600_000;
const databaseBytes = Math.round(Number(options.gib) * 2 ** 30);
const perResource = Math.ceil(databaseBytes / OBJECT_FILE_BYTES / RESOURCES);

interface Programs {
  readonly etcd: readonly string[];
  readonly etcdctl: readonly string[];
}

/**
 * etcd does not adapt to its container. By default it keeps thousands of the load's large transactions in memory, and
 * lets as much garbage accumulate, until it is killed.
 */
const FITTED_ETCD: readonly string[] = [
  "env",
  `GOMEMLIMIT=${Math.floor(0.75 * Number(options.megabytes))}MiB`,
  REAL_ETCD,
  "--snapshot-count=1000",
  "--snapshot-catchup-entries=500",
];

const SUBJECTS: Readonly<Record<string, Programs>> = {
  "etcd-ts": { etcd: [process.execPath, "dist/cli/etcd.js"], etcdctl: [process.execPath, "dist/cli/etcdctl.js"] },
  etcd: { etcd: FITTED_ETCD, etcdctl: [`${REAL_ETCD}ctl`] },
};

/** Runs a step beside the puts and the keys-only lists, and adds their latencies to its description. */
async function withTraffic(server: Server, step: () => Promise<string>): Promise<string> {
  const lists: Promise<number>[] = [];
  const listNext = (): void => {
    const startMs = performance.now();
    const timed = listKeys(server, lists.length % RESOURCES, perResource).then(() => performance.now() - startMs);
    lists.push(timed.catch(() => Number.NaN));
  };
  let description = "";
  const puts = await writeDuring(server, { putsPerSecond: 200, valueBytes: 5000 }, async () => {
    listNext();
    const timer = setInterval(listNext, 60_000 / RESOURCES);
    description = await step().finally(() => clearInterval(timer));
  });
  const listsMs = (await Promise.all(lists)).filter((ms) => !Number.isNaN(ms));
  const [p99, longest] = [0.99, 1].map((share) => Math.round(quantile(puts.latencies, share)));
  return [
    description,
    `puts: p99 ${p99} ms, longest ${longest} ms, ${puts.failures} of ${puts.latencies.length} failed`,
    `lists: longest ${Math.round(Math.max(0, ...listsMs))} ms, ${lists.length - listsMs.length} failed`,
    `longest sync of another file ${Math.round(puts.syncMs)} ms`,
  ].join("; ");
}

/** Describes the duration, the memory and the failure, if any. */
async function measure(group: MemoryGroup, step: () => Promise<unknown>): Promise<string> {
  let peakBytes = 0;
  const timer = setInterval(() => {
    peakBytes = Math.max(peakBytes, group.anonymousBytes());
  }, 50);
  const startMs = performance.now();
  const failure = await step().then(
    () => "",
    (error: unknown) => `FAILED (${reasonOf(error).trim().split("\n").at(-1)}) after `,
  );
  clearInterval(timer);
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  const fileGiB = (statSync(join(work, DATA, "member/snap/db")).size / 2 ** 30).toFixed(1);
  return `${failure}${seconds} s; anonymous peak ${Math.round(peakBytes / 2 ** 20)} MiB; file ${fileGiB} GiB`;
}

function stepsWithTraffic({ etcdctl }: Programs): Record<string, (server: Server) => Promise<unknown>> {
  const flags = [`--endpoints=127.0.0.1:${PORT}`, `--command-timeout=${STEP_MS_MAX}ms`];
  const run = (...args: string[]): Promise<unknown> =>
    promisify(execFile)(etcdctl[0]!, [...etcdctl.slice(1), ...flags, ...args]);
  return {
    "steady writes": () => sleep(Number(options.seconds) * 1000),
    "update of one resource": (server) => fill(server, perResource, (i) => objectOf(i * RESOURCES + 1), 20),
    "relist of one resource": (server) => relist(server, 0, { objects: perResource, version: 1 }),
    compaction: async ({ channel }) => {
      const status = await channel.unary(STATUS, new Uint8Array(), { timeoutMs: 60_000 });
      await run("compact", "--physical", String(StatusResponse.decode(status).header!.revision));
    },
    defragmentation: () => run("defrag"),
    snapshot: () => run("snapshot", "save", join(work, DATA, "snapshot.db")),
  };
}

/** The signal or exit code of a member that has exited, or null. A large process exits well after its sockets close. */
async function endOf({ child, channel }: Server): Promise<string | number | null> {
  const end = (): string | number | null => child.signalCode ?? child.exitCode;
  try {
    await channel.unary(STATUS, new Uint8Array(), { timeoutMs: 60_000 });
  } catch {
    for (let seconds = 0; seconds < 60 && end() === null; seconds++) await sleep(1000);
  }
  return end();
}

async function runSteps(programs: Programs, group: MemoryGroup): Promise<void> {
  const limits = { quotaBytes: 2 * databaseBytes, waitMs: STEP_MS_MAX };
  const startMember = (): Promise<Server> => start(DATA, [...group.command, ...programs.etcd], PORT, limits);
  let server = await startMember();
  const restart = async (): Promise<void> => {
    await killAll();
    server = await startMember();
  };
  const load = await measure(group, () => fill(server, perResource * RESOURCES, objectOf, 20));
  console.log(`load: ${load}`);
  // Figures for a part of the data would not be comparable.
  if (load.startsWith("FAILED")) return;
  for (const [name, step] of Object.entries(stepsWithTraffic(programs))) {
    const end = await endOf(server);
    if (end !== null) console.log(`the member ended with ${end}; start: ${await measure(group, restart)}`);
    console.log(`${name}: ${await withTraffic(server, () => measure(group, () => step(server)))}`);
  }
  console.log(`restart after a kill: ${await measure(group, restart)}`);
  const verify = async (): Promise<void> => {
    for (let resource = 0; resource < RESOURCES; resource++) await listKeys(server, resource, perResource);
    await relist(server, 1, { objects: perResource, version: 2 });
  };
  console.log(`check of all counts and the updated values: ${await measure(group, verify)}`);
}

try {
  const subjects = Object.entries(SUBJECTS).filter(([name]) => name === (options.only ?? name));
  if (subjects.length === 0) throw new Error("--only must be etcd or etcd-ts");
  if (!(databaseBytes > 0)) throw new Error("--gib must be a positive number");
  const { bavail, bsize } = statfsSync(work);
  if (bavail * bsize < 2.5 * databaseBytes) throw new Error(`${work} has too little free space; lower --gib`);
  for (const [name, programs] of subjects) {
    const group = memoryGroup(Number(options.megabytes));
    if (typeof group === "string") throw new Error(group);
    console.log(`\n${name}: ${perResource * RESOURCES} objects in ${options.megabytes} MiB`);
    try {
      await runSteps(programs, group);
    } finally {
      await killAll();
      rmSync(join(work, DATA), { recursive: true, force: true });
      group.remove();
    }
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
