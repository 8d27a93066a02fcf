/**
 * A member's memory while five clients each list 200 MB at once. Covers several value sizes and kinds of list.
 *
 *   node bench/large-lists.ts [--only REGEX] [--ours DIST]...
 *
 * Needs dist/ (npm run build) and the reference programs; etcd alone takes 4 GiB. Each server writes its own data, with
 * scattered keys, and serves the first kind of list. It is restarted for each other kind. The clients are the official
 * etcdctl. Target: a peak below a third of etcd's. Linux.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { cpuSeconds, forgetPeak, memoryMiB } from "./figures.ts";
import { etcdAndBuilds, etcdctl, fill, killAll, type Server, sleep, start, work } from "./measured-server.ts";
import { scattered } from "./scattered.ts";

const { values: options } = parseArgs({
  options: {
    only: { type: "string", default: "." },
    ours: { type: "string", multiple: true, default: ["dist"] },
  },
});
const PORT = 23790;
const DATA = "data";
const CLIENTS = 5;
const LIST_BYTES = 200e6;
const REQUEST_BYTES = 1e6;
const VALUE_BYTES = [200, 1000, 5000, 1_000_000];
const GET = ["get", "/", "--prefix", "-w", "protobuf"];
const TXN = ["txn", "-w", "protobuf"];

const KINDS: Record<string, (server: Server) => Promise<void>> = {
  plain: (server) => etcdctl(server, GET),
  "newest first": (server) => etcdctl(server, [...GET, "--sort-by=MODIFY", "--order=DESCEND"]),
  "by value": (server) => etcdctl(server, [...GET, "--sort-by=VALUE"]),
  "in a transaction": (server) => etcdctl(server, TXN, "\nget / --prefix\n\n\n"),
  "behind a put": (server) => etcdctl(server, TXN, "\nput a b\nget / --prefix\n\n\n"),
};

async function write(server: Server, valueBytes: number): Promise<void> {
  const putOf = (i: number): { key: Uint8Array; value: Uint8Array } => ({
    key: Buffer.from(`/registry/pods/${scattered(i)}`),
    value: Buffer.alloc(valueBytes, scattered(7 * i)),
  });
  await fill(server, LIST_BYTES / valueBytes, putOf, Math.min(100, REQUEST_BYTES / valueBytes));
  // Waits until all writes are committed to the database.
  await sleep(2000);
}

/** The cells of a row. */
async function measure(server: Server, kind: string): Promise<(string | number)[]> {
  forgetPeak(server);
  const before = { ms: performance.now(), cpu: cpuSeconds(server), ...memoryMiB(server) };
  const lists = await Promise.allSettled(Array.from({ length: CLIENTS }, () => KINDS[kind]!(server)));
  const seconds = [(performance.now() - before.ms) / 1000, cpuSeconds(server) - before.cpu];
  const { peak, resident } = memoryMiB(server);
  return [
    ...[before.resident, peak, resident].map(Math.round),
    ...seconds.map((each) => each.toFixed(1)),
    lists.filter(({ status }) => status === "rejected").length,
  ];
}

try {
  console.log("| values and list | server | MiB before | peak | after | s | CPU, s | failed |");
  for (const valueBytes of VALUE_BYTES) {
    const titleOf = (kind: string): string => `${valueBytes} B, ${kind}`;
    const kinds = Object.keys(KINDS).filter((kind) => new RegExp(options.only).test(titleOf(kind)));
    for (const { title, command } of etcdAndBuilds(options.ours)) {
      for (const kind of kinds) {
        const server = await start(DATA, command, PORT);
        if (kind === kinds[0]) await write(server, valueBytes);
        console.log(`| ${[titleOf(kind), title, ...(await measure(server, kind))].join(" | ")} |`);
        await killAll();
      }
      rmSync(join(work, DATA), { recursive: true, force: true });
    }
  }
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
