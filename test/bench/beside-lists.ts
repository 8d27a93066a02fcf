/**
 * What single requests take while other clients list as fast as they can, as API servers do after a restart. Ours beside real etcd in one run.
 *
 *   node --import tsx test/bench/beside-lists.ts [--ours dist/cli/etcd.js]... [--etcd PATH]
 *
 * 32 clients read pages of 500 values of 1 kB. Prints the median milliseconds of each request, and the pages per second before these requests begin.
 * On two cores the listing clients are the limit for ours: no lists queue up, so it does not show whether small reads overtake them.
 * Needs dist/ (npm run build) and etcd's `benchmark`. Linux.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../../src/base/bytes.ts";
import { PutRequest, RangeRequest } from "../../src/proto/generated/rpc.ts";
import { median } from "./figures.ts";
import { fill, killAll, REAL_ETCD, type Server, sleep, start, startLoad, work } from "./measured-server.ts";
import { call } from "./single-requests.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    etcd: { type: "string", default: REAL_ETCD },
  },
});

const PHASE_MS = 2000;
const REQUESTS: Readonly<Record<string, readonly [method: string, request: Uint8Array]>> = {
  get: ["KV/Range", RangeRequest.encode({ key: utf8("k1000") })],
  "list of 10": ["KV/Range", RangeRequest.encode({ key: utf8("k100"), rangeEnd: utf8("k101") })],
  put: ["KV/Put", PutRequest.encode({ key: utf8("own") })],
  "5000 keys only": ["KV/Range", RangeRequest.encode({ key: utf8("k"), rangeEnd: utf8("l"), keysOnly: true })],
};

async function rangesOf({ port }: Server): Promise<{ ranges: number; atMs: number }> {
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  return { ranges: Number(/^etcd_mvcc_range_total (.*)/m.exec(metrics)![1]), atMs: performance.now() };
}

async function measure(command: readonly string[]): Promise<string[]> {
  const server = await start("member", command, 23710);
  await fill(server, 5000, (i) => ({ key: utf8(`k${1000 + i}`), value: new Uint8Array(1000) }));
  startLoad(server, ["range", "k", "l", "--limit=500", "--clients=32", "--conns=4"]);
  await sleep(PHASE_MS);
  const before = await rangesOf(server);
  await sleep(PHASE_MS);
  const after = await rangesOf(server);
  const cells = [(((after.ranges - before.ranges) * 1000) / (after.atMs - before.atMs)).toFixed(0)];
  for (const [method, request] of Object.values(REQUESTS)) {
    const times: number[] = [];
    for (const endMs = performance.now() + PHASE_MS; performance.now() < endMs; ) {
      const askedMs = performance.now();
      await call(server, method, request);
      times.push(performance.now() - askedMs);
    }
    cells.push(median(times));
  }
  await killAll();
  rmSync(join(work, "member"), { recursive: true });
  return cells;
}

try {
  console.log(["server", "pages/s", ...Object.keys(REQUESTS)].join(" | "));
  console.log(["etcd", ...(await measure([options.etcd]))].join(" | "));
  for (const program of options.ours)
    console.log([program, ...(await measure([process.execPath, program]))].join(" | "));
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
