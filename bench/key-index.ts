/**
 * The CPU time and memory of the key index, with keys of several shapes.
 *
 *   npm run bench -- key-index [KEYS]
 *
 * Times include making each key's string, as a request does, and garbage collection.
 */
import { Lessor } from "../src/etcd/state/lease/lessor.ts";
import { KeyIndex } from "../src/etcd/state/mvcc/key-index.ts";
import { FROM_KEY } from "../src/etcd/state/mvcc/ordered-keys.ts";
import { cpuMs } from "../test/support/cpu-time.ts";
import { liveBytes } from "../test/support/garbage.ts";
import { MemoryBackend } from "../test/support/memory-backend.ts";
import { recordFigures } from "./figures.ts";
import { scattered } from "./scattered.ts";

const KEYS = Number(process.argv[2] ?? 1_000_000);
/** The default limit of Kubernetes' API server. */
const KEYS_PER_LEASE = 1000;

/** All keys of a shape have the same length. */
const SHAPES: Readonly<Record<string, (i: number) => string>> = {
  ascending: (i) => `/queue/${String(i).padStart(10, "0")}`,
  pods: (i) => `/registry/pods/namespace-${i % 100}/web-`.padEnd(64, scattered(i)),
  "one suffix": (i) => `/services/${scattered(i)}/status`,
};

function measure(shape: string, keyOf: (i: number) => string): void {
  const { length } = keyOf(0);
  const keys = Buffer.alloc(KEYS * length);
  for (let i = 0; i < KEYS; i++) keys.write(keyOf(i), i * length, "latin1");
  const eachKey = (visit: (key: string, i: number) => void) => (): void => {
    for (let i = 0; i < KEYS; i++) visit(keys.toString("latin1", i * length, (i + 1) * length), i);
  };
  const index = new KeyIndex();
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
  const leaseOf = (i: number): bigint => BigInt(1 + Math.floor(i / KEYS_PER_LEASE));
  for (let lease = 1n; lease <= leaseOf(KEYS); lease++) lessor.grant(lease, 60, 0);
  let main = 1;
  const steps: Record<string, () => unknown> = {
    create: eachKey((key) => index.create(key, { main: ++main, sub: 0, created: main, version: 1 }, 100)),
    get: eachKey((key) => index.get(key)!.isLive),
    update: eachKey((key) => index.put(index.get(key)!, ++main, 0, 100)),
    list: () => index.collect("", FROM_KEY, main, 0, { add: () => undefined }),
    count: () => index.count("", FROM_KEY, main),
    "count at a past revision": () => index.count("", FROM_KEY, KEYS >>> 1),
    compact: () => index.compactSome("", main, Number.POSITIVE_INFINITY, { kept: 0 }),
    "attach to leases": eachKey((key, i) => lessor.attach(leaseOf(i), key)),
  };
  const [bytesBefore, heapBefore] = [liveBytes(), process.memoryUsage().heapUsed];
  for (const [name, step] of Object.entries(steps)) {
    const startMs = cpuMs();
    step();
    const totals = [(cpuMs() - startMs) * 1e6, liveBytes() - bytesBefore, process.memoryUsage().heapUsed - heapBefore];
    recordFigures("ours", { [`${shape}: bytes after ${name}`]: totals[1]! / KEYS });
    console.log(`| ${shape}, ${length} B | ${name} | ${totals.map((total) => Math.round(total / KEYS)).join(" | ")} |`);
  }
}

console.log(`${KEYS} keys, Node ${process.version}, per key`);
console.log("| keys | step | CPU, ns | memory afterwards, B | of which heap, B |");
for (const [shape, keyOf] of Object.entries(SHAPES)) measure(shape, keyOf);
