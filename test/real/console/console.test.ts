/** The console of the installed package in Chromium, with axe-core on every view. */

import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Browser } from "playwright-core";
import { spawnConsole } from "../../support/console-process.ts";
import { SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";
import { absent, missing, reference, repository, temporaryFolder } from "../reference.ts";
import { backupTimes } from "./backup-times.ts";
import { CHROMIUM, ConsolePage, launchBrowser } from "./browser.ts";
import { devCluster } from "./dev-cluster.ts";
import { everyDay } from "./every-day.ts";
import { kubernetesSnapshot } from "./kubernetes-snapshot.ts";
import { readOnlyDev } from "./live-views.ts";
import { oddData } from "./odd-data.ts";
import { portForward } from "./port-forward.ts";
import { restrictedUser } from "./restricted-user.ts";
import type { Scenario } from "./scenario.ts";

describe("the installed console", { skip: SKIP_WITHOUT_PROGRAM || absent(CHROMIUM) }, () => {
  const root = temporaryFolder("console");
  const bin = (program: string): string => join(root.path, "node_modules/.bin", program);
  let browser: Browser;

  before(async () => {
    execFileSync("npm", ["pack", "--ignore-scripts", "--pack-destination", root.path], {
      cwd: repository,
      stdio: "pipe",
    });
    const [packed] = readdirSync(root.path);
    writeFileSync(join(root.path, "package.json"), '{ "private": true }');
    execFileSync("npm", ["install", "--prefer-offline", "--no-audit", "--no-fund", `./${packed}`], {
      cwd: root.path,
      stdio: "pipe",
    });
    browser = await launchBrowser();
  });

  after(async () => {
    await browser?.close();
    root.remove();
  });

  async function play(scenario: (context: Scenario) => Promise<void>): Promise<void> {
    const closers: (() => Promise<unknown>)[] = [];
    const defer: Scenario["defer"] = (close) => void closers.unshift(close);
    const open: Scenario["open"] = async (program, args) => {
      const running = await spawnConsole([bin(program), ...args]);
      defer(running.stop);
      const ui = await ConsolePage.open(browser, running.url);
      defer(() => ui.close());
      return { ui, running };
    };
    const errors: Error[] = [];
    await scenario({ folder: mkdtempSync(join(root.path, "scenario-")), bin, open, defer }).catch((error) =>
      errors.push(error),
    );
    for (const close of closers) await close().catch((error) => errors.push(error));
    if (errors.length > 0) throw new Error(errors.map(({ stack }) => stack).join("\n"));
  }

  test("on three members while the leader dies", () => play(devCluster));
  test("without --allow-writes, etcd dev wipes no member", () => play(readOnlyDev));
  test("selects typed times in snapshots, and across a restore", () => play(backupTimes));
  test("with markup and binary bytes in keys, values and names", () => play(oddData));
  test("through a port-forward, with a forked archive", () => play(portForward));
  test("reverts, exports, imports and manages access", () => play(everyDay));
  test("reverts, exports, imports and manages access on stock etcd", { skip: missing("etcd") }, () =>
    play((scenario) => everyDay(scenario, reference("etcd"))),
  );
  test("on stock etcd with mutual TLS and a restricted user", { skip: missing("etcd-3.6") }, () =>
    play(restrictedUser),
  );
  test(
    "on a snapshot of a Kubernetes control plane",
    { skip: missing("etcd", "etcdctl") || absent("kube-apiserver", "kube-controller-manager", "kubectl") },
    () => play(kubernetesSnapshot),
  );
});
