/**
 * Reads of a fragmented database that is larger than our page cache, compared with etcd. Keys are not written in key
 * order, so neighbours in a list lie far apart in the file, as in any long-lived store.
 *
 *   node bench/scattered-reads.ts [--keys 1000000] [--value 200] [--rounds 3] [--ours dist/cli/etcd.js]
 *                                              [--etcd PATH]
 *
 * An empty --etcd measures only etcd-ts. Value sizes range from 0.5 to 1.5 times --value. Prints the median seconds and
 * server CPU seconds. Needs dist/ (npm run build). Linux.
 */
import { rmSync } from "node:fs";
import { parseArgs } from "node:util";
import { keyAfter, utf8 } from "../src/base/bytes.ts";
import { RangeRequest, RangeResponse } from "../src/base/proto/generated/rpc.ts";
import { cpuSeconds, median } from "./figures.ts";
import { fill, loopDelays, probe, REAL_ETCD, type Server, start, work } from "./measured-server.ts";
import { scattered } from "./scattered.ts";

const { values: options } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    value: { type: "string", default: "200" },
    rounds: { type: "string", default: "3" },
    ours: { type: "string", default: "dist/cli/etcd.js" },
    etcd: { type: "string", default: REAL_ETCD },
  },
});
const keys = Number(options.keys);
const valueBytes = Number(options.value);
const values = new Uint8Array(2 * valueBytes).fill(120);
const GETS = 100_000;
const GETTERS = 50;
const ALL = { key: utf8("/"), rangeEnd: utf8("0") };

const keyOf = (i: number): Uint8Array => utf8(`/registry/pods/${scattered(i)}`);

function range(server: Server, request: Partial<RangeRequest>): Promise<Uint8Array> {
  return server.channel.unary("/etcdserverpb.KV/Range", RangeRequest.encode(request), { timeoutMs: 300_000 });
}

/** Lists folder by folder, as controllers list namespaces: for each page, etcd counts the whole rest of the range. */
async function listInPages(server: Server): Promise<void> {
  for (let folder = 0; folder < 256; folder++) {
    const prefix = `/registry/pods/${folder.toString(16).padStart(2, "0")}`;
    for (let key = utf8(prefix); ;) {
      const page = RangeResponse.decode(await range(server, { key, rangeEnd: utf8(`${prefix}~`), limit: 500 }));
      if (!page.more) break;
      key = keyAfter(page.kvs.at(-1)!.key);
    }
  }
}

async function getMany(server: Server): Promise<void> {
  let next = 0;
  const getter = async (): Promise<void> => {
    while (next < GETS) await range(server, { key: keyOf(Number.parseInt(scattered(next++), 16) % keys) });
  };
  await Promise.all(Array.from({ length: GETTERS }, getter));
}

const READS: Readonly<Record<string, (server: Server) => Promise<unknown>>> = {
  "one list of all": (server) => range(server, ALL),
  "all in pages of 500": listInPages,
  [`${GETS} gets`]: getMany,
};

try {
  const ours = await start("ours", [process.execPath, "--import", probe, options.ours], 23690);
  const servers = options.etcd === "" ? [ours] : [ours, await start("etcd", [options.etcd], 23790)];
  const sizedValue = (i: number): Uint8Array => values.subarray(0, (valueBytes >> 1) + ((i * 7919) % valueBytes));
  for (const server of servers) await fill(server, keys, (i) => ({ key: keyOf(i), value: sizedValue(i) }));
  for (const [name, read] of Object.entries(READS)) {
    const runs = servers.map((server) => ({ server, seconds: [] as number[], cpu: [] as number[] }));
    await loopDelays(ours);
    for (let round = 0; round < Number(options.rounds); round++) {
      for (const { server, seconds, cpu } of runs) {
        const [beganMs, cpuBefore] = [performance.now(), cpuSeconds(server)];
        await read(server);
        seconds.push((performance.now() - beganMs) / 1000);
        cpu.push(cpuSeconds(server) - cpuBefore);
      }
    }
    const columns = runs.map(({ server, seconds, cpu }) => `${server.name} ${median(seconds)} s, CPU ${median(cpu)} s`);
    const longestMs = (await loopDelays(ours)).cpu.max.toFixed(0);
    console.log(`${name.padEnd(22)}${columns.map((text) => text.padEnd(30)).join("")}our longest turn ${longestMs} ms`);
  }
  for (const { child } of servers) child.kill("SIGKILL");
} finally {
  rmSync(work, { recursive: true, force: true, maxRetries: 3 });
}
