/** Writes docs/images/console.png: the overview of `etcd dev --demo`. Build first, and use an idle machine. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { launchBrowser } from "../test/real/console/browser.ts";
import { spawnConsole } from "../test/support/console-process.ts";
import { repository } from "../test/support/repository.ts";
import { SERVER_PROGRAM } from "../test/support/server-program.ts";

const CHART_MS = 45_000;

const browser = await launchBrowser();
const dev = await spawnConsole([SERVER_PROGRAM, "dev", "--demo", "--allow-writes", "--base-port=12379"]);
try {
  const page = await browser.newPage({ viewport: { width: 1360, height: 950 }, deviceScaleFactor: 1.5 });
  await page.goto(dev.url);
  await delay(CHART_MS);
  await page.screenshot({ path: join(repository, "docs/images/console.png") });
} finally {
  await Promise.all([browser.close(), dev.stop()]);
}
