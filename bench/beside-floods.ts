/**
 * Latency of single requests while other clients flood the server, compared with etcd. API servers cause such floods
 * after a restart; floods.ts defines them.
 *
 *   node bench/beside-floods.ts [--ours dist/cli/etcd.js]... [--etcd PATH] [--only PART-OF-A-NAME]
 *
 * Prints the flood's rounds per second, the cores that the server uses, and the median milliseconds of each request.
 * Needs dist/ (npm run build). Linux.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { utf8 } from "../src/base/bytes.ts";
import { PutRequest, RangeRequest, WatchRequest } from "../src/base/proto/generated/rpc.ts";
import { cpuSeconds, median } from "./figures.ts";
import { FLOODS, httpAnswer, KEYS, LAST_KEY, PORT, watch } from "./floods.ts";
import { fill, killAll, REAL_ETCD, readStream, type Server, sleep, start, work } from "./measured-server.ts";
import { type Action, call } from "./single-requests.ts";

const { values: options } = parseArgs({
  options: {
    ours: { type: "string", multiple: true, default: ["dist/cli/etcd.js"] },
    etcd: { type: "string", default: REAL_ETCD },
    only: { type: "string", default: "" },
  },
});

const WARM_UP_MS = 2000;
const MEASURED_MS = 6000;
const PAUSE_MS = 50;
const GET = RangeRequest.encode({ key: utf8("k10000") });
const REQUESTS: Readonly<Record<string, Action>> = {
  get: (server) => call(server, "KV/Range", GET),
  "get as a stream": (server) => readStream(server, "/etcdserverpb.KV/RangeStream", GET),
  "list of 100": (server) =>
    call(server, "KV/Range", RangeRequest.encode({ key: utf8("k100"), rangeEnd: utf8("k101") })),
  put: (server) => call(server, "KV/Put", PutRequest.encode({ key: utf8("own") })),
  "new watch": ({ channel }) => watch(channel, [WatchRequest.encode({ createRequest: { key: LAST_KEY } })], 1),
  "/health": () => httpAnswer("/health"),
};

async function medianMs(server: Server, request: Action): Promise<string> {
  const times: number[] = [];
  for (const endMs = performance.now() + MEASURED_MS; performance.now() < endMs; await sleep(PAUSE_MS)) {
    const askedMs = performance.now();
    await request(server);
    times.push(performance.now() - askedMs);
  }
  return median(times);
}

async function measure(command: readonly string[], flood: string): Promise<string[]> {
  const server = await start("member", command, PORT);
  // Adjacent keys are far apart in the database.
  await fill(server, KEYS, (i) => ({ key: utf8(`k${10_000 + ((i * 7919) % KEYS)}`), value: new Uint8Array(1000) }));
  await call(server, "KV/Put", PutRequest.encode({ key: LAST_KEY }));
  const flooding = fork(new URL("./flooding-process.ts", import.meta.url), [flood]);
  const ended = once(flooding, "exit");
  const sample = async (): Promise<{ rounds: number; cpu: number; seconds: number }> => {
    flooding.send("rounds");
    const [rounds] = await Promise.race([once(flooding, "message"), ended]);
    if (!flooding.connected || flooding.exitCode !== null) throw new Error(`the clients that ${flood} have failed`);
    return { rounds: rounds as number, cpu: cpuSeconds(server), seconds: performance.now() / 1000 };
  };
  try {
    await sample();
    await sleep(WARM_UP_MS);
    const before = await sample();
    const medians = await Promise.all(Object.values(REQUESTS).map((request) => medianMs(server, request)));
    const after = await sample();
    const rate = (of: "rounds" | "cpu"): number => (after[of] - before[of]) / (after.seconds - before.seconds);
    return [rate("rounds").toFixed(0), rate("cpu").toFixed(1), ...medians];
  } finally {
    flooding.kill("SIGKILL");
    await ended;
    await killAll();
    rmSync(join(work, "member"), { recursive: true });
  }
}

try {
  console.log(["beside", "server", "rounds/s", "cores", ...Object.keys(REQUESTS)].join(" | "));
  for (const [flood, { clients }] of Object.entries(FLOODS)) {
    if (!flood.includes(options.only)) continue;
    console.log([`${clients} that ${flood}`, "etcd", ...(await measure([options.etcd], flood))].join(" | "));
    for (const program of options.ours)
      console.log(["", program, ...(await measure([process.execPath, program], flood))].join(" | "));
  }
} finally {
  await killAll();
  rmSync(work, { recursive: true, force: true });
}
