/** Scenario: every view of `etcd dev --demo` while its leader is down, then repair, loss of quorum, and Ctrl-C. */

import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { untilArchived } from "../../support/archived-revision.ts";
import { type ConsoleProcess, callConsole } from "../../support/console-process.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import type { ConsolePage } from "./browser.ts";
import {
  completeActivity,
  enableAuthentication,
  leaveCharts,
  namesWithoutQuorum,
  rootClient,
  seesMembers,
} from "./live-views.ts";
import type { Scenario } from "./scenario.ts";

const MEMBERS = ["dev-1", "dev-2", "dev-3"];

export async function devCluster(scenario: Scenario): Promise<void> {
  const { ui, running } = await scenario.open("etcd", [
    "dev",
    "--demo",
    "--allow-writes",
    `--base-port=${await freePort()}`,
  ]);
  await ui.sees("Sample data and traffic");
  await ui.sees("1 failure", "Can still take");
  await ui.sees(/\d ms/, "Disk syncs");
  await ui.audit("overview");
  const { revision } = await callConsole(running.url, "count", {});
  await until(
    async () =>
      (await callConsole(running.url, "backups", {})).histories.some(({ periods }) =>
        periods.some(({ to }) => to.revision >= revision),
      ),
    "the sample data is backed up",
    60_000,
  );

  const returnToCharts = await leaveCharts(scenario, running);
  const leader = await killLeader(ui);
  await browse(ui);
  await watch(ui);
  await undeleteFromBackup(ui, scenario);
  await revertFromBackup(ui, running);
  await until(
    async () => (await callConsole(running.url, "count", { key: "/registry/namespaces/staging" })).count === 0,
  );
  await undeleteNamespace(ui);
  await returnToCharts();
  const client = rootClient(scenario, running);
  await completeActivity(ui, client);
  await enableAuthentication(client);
  await wipeAndRejoin(ui, leader);
  await seesMembers(ui, MEMBERS);
  // Nobody can log in without a quorum. So the console logs in now, and the survivor is not the wiped member, which
  // lacks the tokens from before its snapshot.
  await callConsole(running.url, "count", {});
  const survivorAt = MEMBERS.findIndex((name) => name !== leader);
  await loseQuorum(ui, MEMBERS.toSpliced(survivorAt, 1), () =>
    namesWithoutQuorum(scenario, running.printed("Endpoints").split(",")[survivorAt]!),
  );

  assert.equal(await running.stop(), 0);
  await ui.sees("The console process does not respond");
  for (const endpoint of running.printed("Endpoints").split(",")) await assert.rejects(fetch(`${endpoint}/version`));
  assert.equal(existsSync(new URL(".", running.printed("Backups"))), false);
}

async function killLeader(ui: ConsolePage): Promise<string> {
  const leader = await ui.labelled("Leader").getByText(/^dev-/).textContent();
  await ui.button(`Stop ${leader}`).click();
  await ui.sees(new RegExp(`(?!${leader})dev-\\d`), "Leader");
  await ui.sees("0 failures", "Can still take");
  await ui.sees("it rejoins by itself", "Doctor");
  await ui.sees("became the leader", "Events");
  await ui.audit("overview-member-down");
  return leader!;
}

async function browse(ui: ConsolePage): Promise<void> {
  await ui.view("Keys");
  for (const name of ["/registry/", "deployments/", "payments/", "ledger"])
    await ui.page.getByRole("treeitem", { name }).click();
  await ui.sees("kind: Deployment", "Value");
  await ui.labelled("Value").locator(".tok-propertyName").first().waitFor();
  await ui.audit("keys-value");

  await ui.view("Space");
  await ui.labelled("Usage").getByText("pods/", { exact: true }).waitFor();
  await ui.audit("space-prefix");
  await ui.labelled("Largest groups").getByRole("link", { name: "/registry/pods/" }).click();
  await ui.sees("shop/", "Usage");
  await ui.view("Space");
  await ui.button("Resource and namespace").click();
  await ui.sees("pods/shop", "Usage");
  await ui.sees("/registry/configmaps/monitoring/panels", "Largest keys");
  await ui.sees("Free pages", "Database file");
  await ui.sees("/registry/pods/", "History and growth");
  await ui.audit("space");

  await ui.view("Access");
  await ui.sees("sample-auditor", "Users");
  await ui.sees("prefix /registry/events/", "Roles");
  await ui.sees("/registry/events/", "Leases");
  await ui.audit("access");

  await ui.view("Clients");
  await ui.sees("in the last 5 s");
  await ui.audit("clients");
}

async function watch(ui: ConsolePage): Promise<void> {
  await ui.view("Activity");
  await ui.sees("/registry/leases/", "Hottest keys");
  await ui.button("Pause").click();
  await ui.sees("Paused");
  const paused = await ui.page.getByRole("option").first().textContent();
  await ui.audit("activity");
  assert.equal(await ui.page.getByRole("option").first().textContent(), paused);
  await ui.button("Resume").click();
  await ui.labelled("Filter by key").fill("DEPLOYMENTS");
  await ui
    .labelled("Changes")
    .filter({ hasNotText: "leases" })
    .getByRole("option", { name: "deployments" })
    .first()
    .click();
  await ui.sees("observedGeneration", "Diff");
  await ui.audit("activity-diff");
  await ui.page.keyboard.press("Escape");
}

async function undeleteFromBackup(ui: ConsolePage, { folder, bin }: Scenario): Promise<void> {
  await ui.view("Backups");
  await ui.labelled("Exact time").fill("2001-01-01T00:00");
  await ui.sees("is not in a restorable period");
  await ui.labelled("Moment").press("End");
  const restore = (await ui.copied("Copy command")).replace("=NAME", "=dev-1").replace("=DATA_DIR", "=restored.etcd");
  execSync(restore.replace("etcdutl", bin("etcdutl")), { cwd: folder, stdio: "pipe" });
  assert.ok(existsSync(join(folder, "restored.etcd/member/snap/db")));

  await ui.go("keys?prefix=/registry/secrets/shop/");
  await ui.button("Delete").click();
  await ui.sees("This deletes 4 keys");
  await ui.audit("delete");
  await ui.button("Delete 4 keys").click();
  await ui.page.getByRole("status").getByText("Deleted").waitFor();

  await ui.view("Backups");
  await ui.page.getByRole("link", { name: "Browse" }).click();
  await ui.sees("Viewing the backup of");
  await ui.labelled("Search all keys").fill("secrets/shop");
  await ui.sees("/registry/secrets/shop/cart", "Keys");
  await ui.view("Backups");
  await ui.audit("backups");
  await ui.button("Compare with now").click();
  await ui.labelled("Limit to a prefix").fill("/registry/secrets/shop/");
  await ui.sees("password: ••••••••", "Diff");
  await ui.sees("4 removed");
  await ui.audit("backups-compare");

  await ui.labelled("Selected moment").getByRole("button", { name: "Undelete" }).click();
  await ui.labelled("Prefix to restore").fill("/registry/secrets/shop/");
  await ui.button("Restore 4 keys").click();
  await ui.sees("0 removed0 changed0 added");
}

async function revertFromBackup(ui: ConsolePage, { url, printed }: ConsoleProcess): Promise<void> {
  const key = "/sample-data/about";
  await callConsole(url, "put", {
    key,
    value: "a mistake",
    revision: (await callConsole(url, "value", { key }))!.modRevision,
  });
  await ui.labelled("Limit to a prefix").fill(key);
  await ui.sees("a mistake", "Diff");
  await ui.button("Revert").click();
  await ui.confirm("Revert 1 key");
  await untilArchived(printed("Backups"), (await callConsole(url, "count", {})).revision);
  await ui.go(`keys?key=${key}&tab=history`);
  await ui.sees(/\d\d:\d\d:\d\d/, "Versions");
  await ui.page.getByRole("option").nth(1).click();
  await ui.button("Revert to this").waitFor();
  await ui.audit("history-times");
}

async function undeleteNamespace(ui: ConsolePage): Promise<void> {
  await ui.go("keys?show=deleted&search=staging");
  await ui.page.getByRole("option", { name: "deployments" }).click();
  await ui.button("Undelete").click();
  await ui.sees("the plan restores the namespace staging", "Undelete");
  assert.doesNotMatch((await ui.page.getByRole("dialog").textContent())!, /cannot be restored|refuse/);
  await ui.sees("/registry/secrets/staging/preview", "Undelete");
  await ui.audit("undelete");
  await ui.button(/^Restore \d keys/).click();
  await ui.sees(/created.*deleted/, "Versions");
}

async function wipeAndRejoin(ui: ConsolePage, name: string): Promise<void> {
  await ui.view("Overview");
  await ui.button(`Wipe ${name}`).click();
  await ui.button("Wipe member").click();
  await ui.sees("wiped", "Members");
  await ui.button(`Start ${name}`).click();
  await ui.sees(`${name} is joining`, "Members");
  await ui.sees("it is a learner", "Doctor");
  const advice = await ui.labelled("Doctor").textContent();
  assert.doesNotMatch(advice!, /firewall|third member|member remove|--join-replace/);
  await ui.audit("overview-rejoin");
  await ui.sees("3 of 3 voters serving");
  await ui.sees(`${name} rejoined the cluster`, "Events");
  await ui.sees(/(etcd-ts \d+\.\d+.*){3}/, "Members");
}

async function loseQuorum(ui: ConsolePage, stopped: readonly string[], meanwhile: () => Promise<void>): Promise<void> {
  for (const name of stopped) await ui.button(`Stop ${name}`).click();
  await ui.sees("No quorum", "Status");
  await ui.sees("The leader was lost", "Events");
  await ui.labelled("Events").scrollIntoViewIfNeeded();
  await ui.audit("overview-no-quorum");
  await ui.go("keys?key=/sample-data/about");
  await ui.sees("Generated by etcd dev", "Value");
  await meanwhile();
  await ui.view("Overview");
  await ui.button(`Start ${stopped[0]}`).click();
  await ui.sees(/dev-\d/, "Leader");
}
