/**
 * The CPU time that each console view costs stock etcd, as its keys grow fourfold. A ratio of 4 means linear cost.
 * Usage: npm run bench -- console-cost [--keys 100000] [--etcd PATH]
 */

import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { listWeight } from "../src/apps/console/key-names.ts";
import { callConsole as call, spawnConsole } from "../test/support/console-process.ts";
import { freePort } from "../test/support/free-port.ts";
import { repository } from "../test/support/repository.ts";
import { fill, killAll, REAL_ETCD, type Server, start, work } from "./measured-server.ts";

const { values } = parseArgs({ options: { keys: { type: "string" }, etcd: { type: "string" } } });
const keys = Number(values.keys ?? 100_000);
const TICK_MS = 10;

function cpuMs({ child }: Server): number {
  const [user, system] = readFileSync(`/proc/${child.pid}/stat`, "utf8").split(" ").slice(13);
  return TICK_MS * (Number(user) + Number(system));
}

/** Half of the keys are in one folder, and half in folders of 250. */
function putOf(i: number): { key: Uint8Array; value: Uint8Array } {
  const folder = i % 2 === 0 ? "/wide" : `/nested/${Math.floor(i / 500)}`;
  return { key: Buffer.from(`${folder}/object-${i}`), value: Buffer.alloc(100, "v") };
}

async function scrollToEnd(url: string, name: "folder" | "search", prefix: string): Promise<void> {
  let cursor: string | undefined;
  let loaded = 0;
  do {
    const page = await call(url, name, { prefix, query: prefix, cursor, loaded });
    cursor = page.next;
    loaded += listWeight(page.children);
  } while (cursor !== undefined);
}

function viewsOf(url: string, revision: number): Record<string, () => Promise<unknown>> {
  const prefix = "/wide/";
  return {
    overview: () => call(url, "overview", {}),
    "all checks": () => call(url, "fullCheck", {}),
    "folder of keys, to its end": () => scrollToEnd(url, "folder", prefix),
    "folder of folders, to its end": () => scrollToEnd(url, "folder", "/nested/"),
    "search, to its end": () => scrollToEnd(url, "search", "object"),
    space: () => call(url, "space", { prefix: "", by: "prefix" }),
    "space by resource": () => call(url, "space", { prefix: "", by: "resource" }),
    access: () => call(url, "access", {}),
    leases: () => call(url, "leases", { query: "" }),
    history: () => call(url, "versions", { key: "/wide/object-0" }),
    export: () => call(url, "export", { prefix: "", format: "json" }),
    "delete half": () => call(url, "delete", { prefix, revision }),
    "deleted keys": () => call(url, "deleted", { query: "" }),
    comparison: () => call(url, "compare", { prefix: "", revision }),
    "undelete plan": () => call(url, "undeletePlan", { prefix }),
    "revert plan": () => call(url, "revertPlan", { prefix, revision }),
  };
}

async function measure(count: number): Promise<Map<string, number>> {
  const server = await start(`etcd-${count}`, [values.etcd ?? REAL_ETCD], await freePort());
  await fill(server, count, putOf);
  const flags = [`--endpoints=127.0.0.1:${server.port}`, "--allow-writes", "--command-timeout=5m"];
  const { url, stop } = await spawnConsole([join(repository, "dist/cli/etcdctl.js"), "console", ...flags]);
  try {
    const costs = new Map<string, number>();
    for (const [title, show] of Object.entries(viewsOf(url, (await call(url, "count", {})).revision))) {
      const beforeMs = cpuMs(server);
      await show();
      costs.set(title, cpuMs(server) - beforeMs);
    }
    return costs;
  } finally {
    await stop();
    await killAll();
  }
}

try {
  const small = await measure(keys >> 2);
  console.log(`CPU time of etcd with ${keys >> 2} and ${keys} keys:`);
  for (const [title, ms] of await measure(keys)) {
    const smallMs = small.get(title)!;
    console.log(`  ${title}: ${smallMs} and ${ms} ms${smallMs > 0 ? ` (${(ms / smallMs).toFixed(1)})` : ""}`);
  }
} finally {
  rmSync(work, { recursive: true, force: true });
}
