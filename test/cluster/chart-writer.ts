/**
 * A client of the release `etcd` that writes new keys without end. It runs in the node, and responds to each line on
 * stdin with a line of JSON: "check" reads all acknowledged keys back, and "pause" stops writing until the next check.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect, createServer } from "node:net";
import { createInterface } from "node:readline";
import { pipeline } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../../src/client/index.ts";

export interface WriterReport {
  readonly acknowledged: number;
  readonly lost: readonly string[];
  /** The longest time between two acknowledgements since the last check. */
  readonly gapMsMax: number;
}

/** Stands in for kube-proxy: each connection goes to one of the Service's ready endpoints. Resolves to its port. */
async function serviceProxy(): Promise<number> {
  const format =
    '-o=go-template={{range .endpoints}}{{if .conditions.ready}}{{index .addresses 0}} {{end}}{{end}}{{"\\n"}}';
  const watch = spawn("kubectl", ["get", "endpointslices", "-l=kubernetes.io/service-name=etcd", "--watch", format]);
  process.on("exit", () => watch.kill());
  watch.stderr.pipe(process.stderr);
  watch.on("exit", () => process.exit(1));
  let hosts: string[] = [];
  let turn = 0;
  createInterface(watch.stdout).on("line", (line) => {
    hosts = line.split(" ").filter(Boolean);
  });
  const server = createServer({ noDelay: true }, (socket) => {
    const host = hosts[turn++ % hosts.length];
    if (host === undefined) socket.destroy();
    else pipeline(socket, connect({ host, port: 2379, noDelay: true }), socket, () => socket.destroy());
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return (server.address() as AddressInfo).port;
}

const read = (name: string): string => readFileSync(`/root/${name}`, "utf8");
const client = new EtcdClient({
  endpoints: [`https://127.0.0.1:${await serviceProxy()}`],
  tls: { ca: read("ca.crt"), cert: read("tls.crt"), key: read("tls.key") },
  auth: { username: "root", password: read("password").trim() },
  dialTimeoutMs: 1000,
});
const acknowledged: string[] = [];
let attempts = 0;
let lastMs: number | undefined;
let gapMsMax = 0;
let isPaused = false;

async function write(): Promise<void> {
  while (!isPaused) {
    const key = `writer/${attempts++}`;
    if (await client.put(key, key, { timeoutMs: 1000 }).catch(() => undefined)) {
      acknowledged.push(key);
      gapMsMax = Math.max(gapMsMax, performance.now() - (lastMs ?? performance.now()));
      lastMs = performance.now();
    }
    await delay(50);
  }
  lastMs = undefined;
}

async function check(): Promise<WriterReport> {
  // A gap counts only once it has ended.
  for (const before = acknowledged.length; acknowledged.length === before;) await delay(50);
  const keys = [...acknowledged];
  const stored = new Map(
    (await client.range({ prefix: "writer/" }, { timeoutMs: 60_000 })).kvs.map(({ key, value }) => [key, value]),
  );
  const report = { acknowledged: keys.length, lost: keys.filter((key) => stored.get(key) !== key), gapMsMax };
  gapMsMax = 0;
  return report;
}

let writing = write();
for await (const line of createInterface(process.stdin).on("close", () => process.exit())) {
  const wasPaused = isPaused;
  isPaused = line === "pause";
  if (isPaused) await writing;
  else if (wasPaused) writing = write();
  process.stdout.write(`${JSON.stringify(isPaused ? {} : await check())}\n`);
}
