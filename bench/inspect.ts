/**
 * Time and peak memory of `etcdctl du` as the store grows tenfold. Also times the start of a plain `etcdctl get`.
 *
 *     npm run bench -- inspect [--keys 1000000] [--value-bytes 200] [--rounds 31] [--baseline OTHER_DIST]
 *
 * Targets: `du` stays under 300 MB, its time for each key does not grow, and `get` is no slower than the baseline's.
 */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { EtcdClient, op } from "../src/client/index.ts";
import { OUR_ETCD, repository, run, startMember, temporaryFolder } from "../test/real/reference.ts";
import { median } from "./figures.ts";

const TXN_KEYS = 100;
const WRITERS = 8;
const RESOURCES = ["pods", "configmaps", "secrets", "events", "replicasets"];
const DIST = join(repository, "dist");

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "1000000" },
    "value-bytes": { type: "string", default: "200" },
    rounds: { type: "string", default: "31" },
    baseline: { type: "string" },
  },
});
const folder = temporaryFolder("bench-inspect");
const probe = join(folder.path, "peak.cjs");
writeFileSync(probe, 'process.on("exit", () => require("fs").writeSync(2, String(process.resourceUsage().maxRSS)));');
const member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "data") });
const client = new EtcdClient({ endpoints: member.endpoint });
let written = 0;

function etcdctl(args: readonly string[], dist = DIST): { ms: number; peakMb: number; stdout: string } {
  const start = performance.now();
  const { code, stdout, stderr } = run([
    process.execPath,
    "-r",
    probe,
    join(dist, "cli/etcdctl.js"),
    `--endpoints=${member.endpoint}`,
    ...args,
  ]);
  assert.equal(code, 0, stderr);
  return { ms: performance.now() - start, peakMb: (Number(stderr) * 1024) / 1e6, stdout };
}

async function fill(keys: number): Promise<void> {
  const value = "x".repeat(Number(values["value-bytes"]));
  const keyOf = (i: number): string => `/registry/${RESOURCES[i % RESOURCES.length]}/namespace-${i % 499}/object-${i}`;
  while (written < keys) {
    const puts = Array.from({ length: Math.min(TXN_KEYS, keys - written) }, () => op.put(keyOf(written++), value));
    await client
      .txn()
      .then(...puts)
      .commit();
  }
}

async function measureDu(keys: number): Promise<void> {
  await Promise.all(Array.from({ length: WRITERS }, () => fill(keys)));
  const snapshot = join(folder.path, "snapshot.db");
  etcdctl(["snapshot", "save", snapshot]);
  for (const [source, flags] of Object.entries({ cluster: [], snapshot: ["--from", snapshot] })) {
    const { ms, peakMb, stdout } = etcdctl(["du", "-w", "json", ...flags]);
    assert.equal(JSON.parse(stdout).total.keys, keys);
    console.log(
      `du of ${keys} keys, ${source}: ${ms.toFixed(0)} ms, ${((ms * 1000) / keys).toFixed(1)} µs a key, ${peakMb.toFixed(0)} MB`,
    );
  }
}

function measureGet(): void {
  const builds = values.baseline === undefined ? [DIST] : [DIST, values.baseline];
  const rounds = Array.from({ length: Number(values.rounds) }, () =>
    builds.map((dist) => etcdctl(["get", "a"], dist).ms),
  );
  console.log(`get: ${median(rounds.map(([ours]) => ours!))} ms`);
  if (builds.length > 1)
    console.log(`get, time relative to the baseline: ${median(rounds.map(([ours, other]) => ours! / other!))}`);
}

try {
  measureGet();
  await measureDu(Math.ceil(Number(values.keys) / 10));
  await measureDu(Number(values.keys));
} finally {
  await client.close();
  await member.stop("SIGKILL");
  folder.remove();
}
