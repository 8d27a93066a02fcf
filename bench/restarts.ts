/**
 * How long a member takes from its start until it is healthy, with data of different shapes. etcd writes a data directory; then the servers take turns on it.
 *
 *   node --import tsx bench/restarts.ts [--rounds 5] [--only REGEX] [--ours DIST]...
 *
 * Needs dist/ (npm run build) and the reference programs. Prints the median and the range of the rounds. The system's cache is not emptied, and etcd's time
 * includes its random wait for an election. Bar: not longer than etcd. Linux.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { DeleteRangeRequest, LeaseGrantRequest } from "../src/proto/generated/rpc.ts";
import { cpuSeconds, spread } from "./figures.ts";
import { etcdAndBuilds, fill, killAll, REAL_ETCD, type Server, sleep, start, work } from "./measured-server.ts";
import { scattered } from "./scattered.ts";

const { values: options } = parseArgs({
  options: {
    rounds: { type: "string", default: "5" },
    only: { type: "string", default: "." },
    ours: { type: "string", multiple: true, default: ["dist"] },
  },
});
const PORT = 23790;
const DATA = "data";
const CALL = { timeoutMs: 60_000 };
const SMALL = new Uint8Array(200).fill(120);
const LARGE = new Uint8Array(5000).fill(120);

const keyOf = (i: number): Uint8Array => Buffer.from(`/registry/pods/namespace-${i % 50}/web-${scattered(i)}`);
/** As long as those that a member chooses. */
const leaseOf = (i: number): bigint => 0x694d77aa00000000n + BigInt(i);

async function fillLeased(server: Server, keys: number, keysPerLease: number): Promise<void> {
  let next = 0;
  const grant = async (): Promise<void> => {
    while (next * keysPerLease < keys) {
      const request = LeaseGrantRequest.encode({ id: leaseOf(next++), ttl: 36_000 });
      await server.channel.unary("/etcdserverpb.Lease/LeaseGrant", request, CALL);
    }
  };
  await Promise.all(Array.from({ length: 500 }, grant));
  await fill(server, keys, (i) => ({ key: keyOf(i), value: SMALL, lease: leaseOf(Math.floor(i / keysPerLease)) }));
}

async function fillDeleted(server: Server, keys: number): Promise<void> {
  const batch = 1000;
  const all = DeleteRangeRequest.encode({ key: Buffer.from("/"), rangeEnd: Buffer.from("0") });
  for (let first = 0; first < keys; first += batch) {
    await fill(server, batch, (i) => ({ key: keyOf(first + i), value: SMALL }));
    await server.channel.unary("/etcdserverpb.KV/DeleteRange", all, CALL);
  }
}

const SHAPES: Record<string, (server: Server) => Promise<void>> = {
  "1,000,000 keys": (server) => fill(server, 1e6, (i) => ({ key: keyOf(i), value: SMALL })),
  "1,000,000 keys in order": (server) =>
    fill(server, 1e6, (i) => ({ key: Buffer.from(`/queue/${1e9 + i}`), value: SMALL })),
  "100,000 keys of 10 revisions": (server) => fill(server, 1e6, (i) => ({ key: keyOf(i % 1e5), value: SMALL })),
  "1000 keys of 1000 revisions": (server) => fill(server, 1e6, (i) => ({ key: keyOf(i % 1e3), value: SMALL })),
  "100,000 values of 5 kB": (server) => fill(server, 1e5, (i) => ({ key: keyOf(i), value: LARGE })),
  "500,000 keys on 500 leases": (server) => fillLeased(server, 5e5, 1000),
  "200,000 keys with a lease each": (server) => fillLeased(server, 2e5, 1),
  "300,000 deleted keys": (server) => fillDeleted(server, 3e5),
};

async function measure(shape: string): Promise<void> {
  const subjects = etcdAndBuilds(options.ours).map((subject) => ({
    ...subject,
    seconds: [] as number[],
    cpu: [] as number[],
  }));
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const { command, seconds, cpu } of round % 2 === 0 ? subjects : subjects.toReversed()) {
      const startMs = performance.now();
      const server = await start(DATA, command, PORT);
      seconds.push((performance.now() - startMs) / 1000);
      cpu.push(cpuSeconds(server));
      await killAll();
    }
  }
  for (const { title, seconds, cpu } of subjects)
    console.log(`| ${shape} | ${title} | ${spread(seconds)} | ${spread(cpu)} |`);
}

try {
  console.log("| data | server | s | CPU, s |");
  for (const [shape, write] of Object.entries(SHAPES)) {
    if (!new RegExp(options.only).test(shape)) continue;
    const writer = await start(DATA, [REAL_ETCD], PORT);
    await write(writer);
    // Until the database has all of it.
    await sleep(2000);
    await killAll();
    await measure(shape);
    rmSync(join(work, DATA), { recursive: true });
  }
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
