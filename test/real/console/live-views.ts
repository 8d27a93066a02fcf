/** Steps for Activity and Overview under `etcd dev`. All but the last reuse the cluster of dev-cluster.ts. */
import assert from "node:assert/strict";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { type ConsoleProcess, callConsole } from "../../support/console-process.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import type { ConsolePage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const ROOT = { username: "root", password: "root's password" };

export function rootClient({ defer }: Scenario, { printed }: ConsoleProcess): EtcdClient {
  const client = new EtcdClient({ endpoints: printed("Endpoints").split(","), auth: ROOT, timeoutMs: 60_000 });
  defer(() => client.close());
  return client;
}

/** Activity lists every change, or marks a gap, whatever interrupts its stream. */
export async function completeActivity(ui: ConsolePage, client: EtcdClient): Promise<void> {
  const lists = (...names: string[]): Promise<void> => ui.sees(new RegExp(names.join(".*")), "Changes");
  await ui.go("activity?filter=/seen/a");
  await ui.sees("Waiting for changes");
  await client.put("/seen/b", "");
  await client.put("/seen/a", "");
  await lists("/seen/a");
  await ui.button("Pause").click();
  await ui.labelled("Filter by key").fill("/seen/");
  await lists("/seen/a", "/seen/b");

  await Promise.all([ui.button("Refresh").click(), client.put("/seen/c", "")]);
  await lists("/seen/c", "/seen/a", "/seen/b");
  await ui.view("Space");
  await client.put("/seen/d", "");
  await ui.page.goBack();
  await lists("/seen/d", "/seen/c", "/seen/a", "/seen/b");
  await ui.load();
  await lists("/seen/d", "/seen/c", "/seen/a", "/seen/b");
  assert.equal(await ui.page.getByRole("option").count(), 4);

  // The console may notice late that the page has left. It then still receives the change, so try again.
  await until(
    async () => {
      await ui.view("Space");
      await client.put("/seen/compacted", "");
      const { header } = await client.put("/seen/compacted", "");
      await client.compact(header.revision);
      await client.put(`/seen/after-${header.revision}`, "");
      await ui.page.goBack();
      await lists(`/seen/after-${header.revision}`);
      return (await ui.labelled("Changes").textContent())!.includes("Changes may be missing here");
    },
    "a compaction leaves a gap",
    120_000,
  );
  await ui.audit("activity-gap");

  await client.put("/past/brief", "");
  await client.delete("/past/brief");
  await ui.go("activity?filter=/past/");
  await ui.button("10 min").click();
  await ui.sees(/deleted.*\/past\/brief.*created.*\/past\/brief/, "Past changes");
  await ui.audit("activity-past");
}

/** Enables authentication as etcd's manual does. */
export async function enableAuthentication({ auth }: EtcdClient): Promise<void> {
  await auth.addUser(ROOT.username, ROOT.password);
  await auth.addRole("root");
  await auth.grantRole(ROOT.username, "root");
  await auth.enable();
}

export async function seesMembers(ui: ConsolePage, names: readonly string[]): Promise<void> {
  const cells = ui.labelled("Members").locator("td .member");
  await until(async () => (await cells.allTextContents()).join() === names.join(), names.join(), 120_000);
}

/** Opens a second console, which cannot log in and knows only one endpoint. */
export async function namesWithoutQuorum({ open }: Scenario, endpoint: string): Promise<void> {
  const login = `--user=${ROOT.username}:${ROOT.password}`;
  const { ui, running } = await open("etcdctl", ["console", `--endpoints=${endpoint}`, login]);
  await ui.sees("No quorum", "Status");
  await seesMembers(ui, ["dev-1", "dev-2", "dev-3"]);
  await ui.audit("overview-users-no-quorum");
  await ui.page.goto("about:blank");
  await running.stop();
}

/**
 * Opens a second console and leaves it. The returned step goes back to it once its charts have a period without
 * measurements, so that other steps can run meanwhile.
 */
export async function leaveCharts({ open }: Scenario, { printed }: ConsoleProcess): Promise<() => Promise<void>> {
  const { ui, running } = await open("etcdctl", ["console", `--endpoints=${printed("Endpoints")}`]);
  await ui.sees(/\d ms/, "Disk syncs");
  await ui.page.goto("about:blank");
  await callConsole(running.url, "overview", {});
  const leftMs = Date.now();
  return async () => {
    await until(() => Date.now() > leftMs + 11_000, "the console is idle", 60_000);
    await ui.load(running.url);
    const chart = ui.labelled("Database size").locator(".u-over");
    await until(
      async () => {
        const { samples } = await callConsole(running.url, "overview", {});
        const gap = samples.find(({ members }) => Object.keys(members).length === 0);
        if (gap === undefined) return false;
        const lastMs = samples.at(-1)!.timeMs;
        const { width } = (await chart.boundingBox())!;
        const x = width * (1 - (lastMs - gap.timeMs) / Math.max(30_000, lastMs - samples[0]!.timeMs));
        await chart.hover({ position: { x, y: 10 } });
        return (await ui.labelled("Database size").textContent())!.includes("not measured");
      },
      "the chart has a gap",
      120_000,
    );
    await ui.audit("overview-unmeasured");
    await ui.page.goto("about:blank");
    await running.stop();
  };
}

/** Scenario: `etcd dev` without --allow-writes. */
export async function readOnlyDev({ open }: Scenario): Promise<void> {
  const { ui, running } = await open("etcd", ["dev", "--members=1", `--base-port=${await freePort()}`]);
  await ui.button("Stop dev-1").waitFor();
  assert.equal(await ui.button(/Wipe/).count(), 0);
  await assert.rejects(callConsole(running.url, "controlMember", { id: "dev-1", action: "wipe" }), {
    kind: "forbidden",
    message: /--allow-writes/,
  });
  assert.equal((await callConsole(running.url, "overview", {})).processes![0]!.state, "running");

  await using client = new EtcdClient({ endpoints: running.printed("Endpoints"), timeoutMs: 60_000 });
  await marksStaleOverview(ui);
  await keepsScrolledListStill(ui, client);
  await client.delete("/still/0");
  await ui.go("keys?show=deleted&search=/still/0");
  await ui.page.getByRole("option").click();
  await ui.button("Undelete").click();
  await ui.sees("leave etcd dev running and open a second console", "Undelete");
  await ui.audit("undelete-dev-preview");
}

/** Holds back the overview's responses, as a survey without a quorum does. */
async function marksStaleOverview(ui: ConsolePage): Promise<void> {
  await ui.sees("1 of 1 voter serving");
  const released = Promise.withResolvers<void>();
  await ui.page.route(/\/overview\b/, (route) => released.promise.then(() => route.continue()));
  await ui.sees(/Out of date.*Last checked .* ago/, "Status");
  await ui.sees(/As of .* ago/, "Members");
  assert.doesNotMatch((await ui.page.locator("body").textContent())!, /Healthy|voter serving/);
  await ui.audit("overview-stale");
  released.resolve();
  await ui.sees("1 of 1 voter serving");
  await ui.page.unrouteAll({ behavior: "ignoreErrors" });
}

async function keepsScrolledListStill(ui: ConsolePage, client: EtcdClient): Promise<void> {
  await ui.go("activity");
  await ui.sees("Waiting for changes");
  await Promise.all(Array.from({ length: 80 }, (_, i) => client.put(`/still/${i}`, "")));
  await client.put("/still/last", "");
  await ui.sees("/still/last", "Changes");
  await ui.labelled("Changes").press("End");
  await ui.button("Show newest").waitFor();
  const rows = await ui.labelled("Changes").textContent();
  await Promise.all(Array.from({ length: 20 }, () => client.put("/still/newer", "")));
  await ui.sees("/still/newer", "Hottest keys");
  assert.equal(await ui.labelled("Changes").textContent(), rows);
  await ui.button("Show newest").click();
  await ui.sees("/still/newer", "Changes");
}
