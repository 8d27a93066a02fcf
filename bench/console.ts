/**
 * Load time, memory and asset size of the console in Chromium. Times the first view and folders on a large store, and
 * measures memory under live changes.
 * Usage: npm run bench -- console [--keys 1000000] [--seconds 30] [--rate 1000]
 * Needs chromium-headless-shell in the PATH.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import type { Page } from "playwright-core";
import type { Assets } from "../src/apps/console/http/http-server.ts";
import { loadBundle } from "../src/base/io/node/compiled-code.ts";
import { launchBrowser } from "../test/real/console/browser.ts";
import { spawnConsole } from "../test/support/console-process.ts";
import { freePort } from "../test/support/free-port.ts";
import { repository } from "../test/support/repository.ts";
import { fill, killAll, REAL_ETCD, type Server, sleep, start, work } from "./measured-server.ts";

const { values } = parseArgs({
  options: { keys: { type: "string" }, seconds: { type: "string" }, rate: { type: "string" } },
});
const keys = Number(values.keys ?? 1_000_000);
const seconds = Number(values.seconds ?? 30);
const rate = Number(values.rate ?? 1000);
const BATCH = 20;
const MEMORY_SAMPLES = 6;
const cli = join(repository, "dist/cli");

/** Half of the keys are in one folder, and half in 20 folders with 50 subfolders each. */
function putOf(i: number): { key: Uint8Array; value: Uint8Array } {
  const n = i >> 1;
  const folder = i % 2 === 0 ? "/wide" : `/nested/resource-${n % 20}/namespace-${Math.floor(n / 20) % 50}`;
  return { key: Buffer.from(`${folder}/object-${n}`), value: Buffer.alloc(32, "v") };
}

/** Milliseconds from each action until its content is in the page. */
async function browse(page: Page, url: string): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  const step = async (title: string, act: () => Promise<unknown>, expected: string): Promise<void> => {
    const startMs = performance.now();
    await act();
    // Playwright's own waits back off to 500 ms.
    while (!(await page.evaluate<string>("document.body.textContent")).includes(expected)) {
      if (performance.now() - startMs > 60_000) throw new Error(`${title}: no ${expected}`);
      await sleep(10);
    }
    times.set(title, performance.now() - startMs);
  };
  const click = (text: string) => () => page.getByText(text, { exact: true }).dispatchEvent("click");
  await step("first view", () => page.goto(url), "1 of 1 voter");
  await step("key tree", click("Keys"), "/wide/");
  await step("folder with half of the keys", click("/wide/"), "object-0");
  await step("folder of 20 folders", click("/nested/"), "resource-0/");
  await step("folder of 50 folders", click("resource-0/"), "namespace-0/");
  // This key sorts near the end of its folder.
  await step(
    "link into the large folder",
    () => page.goto(new URL("#/keys?key=/wide/object-998", url).href),
    "object-997",
  );
  return times;
}

async function watch(page: Page, server: Server): Promise<void> {
  await page.getByRole("link", { name: "Activity" }).click();
  await page.getByText("Waiting for changes").waitFor();
  const session = await page.context().newCDPSession(page);
  const startMs = performance.now();
  let sent = 0;
  for (let sample = 1; sample <= MEMORY_SAMPLES; sample++) {
    for (; sent < (rate * seconds * sample) / MEMORY_SAMPLES; sent += BATCH) {
      await sleep(Math.max(0, startMs + (1000 * sent) / rate - performance.now()));
      await fill(server, BATCH, (i) => putOf(sent + i), BATCH);
    }
    const reached = Math.round((1000 * sent) / (performance.now() - startMs));
    await page.getByRole("option").first().waitFor();
    await session.send("HeapProfiler.collectGarbage");
    const { usedSize } = await session.send("Runtime.getHeapUsage");
    const { nodes } = await session.send("Memory.getDOMCounters");
    console.log(`after ${sent} changes at ${reached}/s: heap ${(usedSize / 1e6).toFixed(2)} MB, ${nodes} DOM nodes`);
  }
}

async function measure(name: string, command: readonly string[]): Promise<Map<string, number>> {
  const server = await start(name, command, await freePort());
  await fill(server, keys, putOf);
  const running = await spawnConsole([join(cli, "etcdctl.js"), "console", `--endpoints=127.0.0.1:${server.port}`]);
  try {
    const page = await browser.newPage();
    const times = await browse(page, running.url);
    if (name === "etcd-ts") await watch(page, server);
    await page.close();
    return times;
  } finally {
    await running.stop();
    await killAll();
  }
}

const assets = loadBundle(pathToFileURL(join(cli, "console-assets.cjs"))).run() as Assets;
const bytes = [...assets.values()].reduce((sum, { gzipBase64 }) => sum + Buffer.byteLength(gzipBase64, "base64"), 0);
console.log(`compressed assets: ${Math.round(bytes / 1000)} kB`);
const browser = await launchBrowser();
try {
  const stock = await measure("etcd", [REAL_ETCD]);
  const ours = await measure("etcd-ts", [process.execPath, join(cli, "etcd.js")]);
  console.log(`with ${keys} keys:`);
  for (const [title, ms] of ours) {
    const stockMs = stock.get(title)!;
    console.log(
      `  ${title}: ${ms.toFixed(0)} ms on etcd-ts, ${stockMs.toFixed(0)} ms on etcd (${(ms / stockMs).toFixed(2)})`,
    );
  }
} finally {
  await browser.close();
  rmSync(work, { recursive: true, force: true });
}
