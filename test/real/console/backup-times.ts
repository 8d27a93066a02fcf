/** Scenario: typed times in Backups, on scheduled snapshots and on a continuous backup that spans a restore. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { freePort } from "../../support/free-port.ts";
import { until } from "../../support/until.ts";
import { startMember } from "../reference.ts";
import type { ConsolePage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const run = promisify(execFile);

export async function backupTimes(scenario: Scenario): Promise<void> {
  const { folder, bin, defer } = scenario;
  const log = `file://${folder}/log`;
  const ports = { clientPort: await freePort(), peerPort: await freePort() };
  const dataDir = join(folder, "data dir");
  const start = async () => {
    const args = [`--backup-url=${log}`];
    const member = await startMember({ command: [process.execPath, bin("etcd")], dataDir, ...ports, args });
    defer(() => member.stop("SIGKILL"));
    return member;
  };
  const member = await start();
  const client = new EtcdClient({ endpoints: member.endpoint });
  defer(() => client.close());
  /** Returns the end of a second at which the key had the value, and which is inside the archive's period. */
  const timeWith = async (value: string): Promise<number> => {
    const write = async (text: string) => untilArchived(log, (await client.put("key", text)).header.revision);
    await write(value);
    const timeMs = 1000 * Math.floor(Date.now() / 1000) + 999;
    await until(() => Date.now() > timeMs);
    await write("later");
    return timeMs;
  };
  await scheduledSnapshots(scenario, { client, endpoint: member.endpoint });

  const { ui } = await scenario.open("etcdctl", ["console", `--endpoints=${member.endpoint}`, `--backup-url=${log}`]);
  await untilArchived(log, 1);
  await ui.view("Backups");
  await ui.sees("Selected moment");
  await shownTimes(ui, client, log);
  const afterReadMs = await timeWith("before the restore");
  await selects(ui, afterReadMs);

  await ui.sees(/NAME is .*--name.*DATA_DIR is .*--data-dir/, "Selected moment");
  await ui.labelled("Member name").fill("default");
  await ui.labelled("Data directory").fill("~/data dir");
  await ui.sees("data dir", "Selected moment");
  const restore = await ui.copied("Copy command");
  assert.doesNotMatch(restore, /=[A-Z_]{4,}/);
  await member.stop("SIGKILL");
  await run("sh", ["-c", restore.replace("etcdutl", bin("etcdutl"))], {
    cwd: folder,
    env: { ...process.env, HOME: folder },
  });
  assert.deepEqual([existsSync(join(dataDir, "member/snap/db")), existsSync(join(folder, "~"))], [true, false]);
  await start();
  await until(async () => (await client.get("key").catch(() => undefined))?.value === "before the restore");
  const afterRestoreMs = await timeWith("after the restore");

  await ui.load();
  await selects(ui, afterReadMs);
  await ui.sees("This history does not hold the newest state");
  await ui.audit("backups-before-restore");
  await selects(ui, afterRestoreMs);
  await selects(ui, afterReadMs);
  await ui.page.getByRole("link", { name: "Browse" }).click();
  await ui.page.getByRole("treeitem", { name: "key" }).click();
  await ui.sees("before the restore", "Value");
}

/** The time that History shows for a write selects the state with that write, from which an undelete has no doubts. */
async function shownTimes(ui: ConsolePage, client: EtcdClient, log: string): Promise<void> {
  const { revision } = (await client.put("brief", "wanted")).header;
  // Writes within 10 ms share a time.
  await delay(20);
  await untilArchived(log, (await client.delete("brief")).header.revision);
  await ui.go("keys?key=brief&tab=history");
  await ui.sees(/\d:\d\d\.\d{3}created/, "Versions");
  const shown = await ui.page.getByRole("option", { name: "created" }).locator("small").textContent();
  await ui.view("Backups");
  await ui.labelled("Exact time").fill("yesterday");
  await ui.sees("Enter a time such as");
  assert.equal(await ui.labelled("Selected moment").count(), 0);
  await ui.labelled("Exact time").fill(shown!);
  await ui.sees(
    new RegExp(`${shown}, revision ${revision}Browse.*--to-time=${new Date(shown!).toISOString()}`),
    "Selected moment",
  );
  await ui.button("Undelete").click();
  await ui.labelled("Prefix to restore").fill("brief");
  await ui.sees(`Values come from revision ${revision}`, "Undelete");
  assert.equal(await ui.labelled("Undelete").locator(".notice.warn").count(), 0);
  await ui.confirm("Cancel");
}

async function scheduledSnapshots(
  { folder, bin, open }: Scenario,
  { client, endpoint }: { client: EtcdClient; endpoint: string },
): Promise<void> {
  const url = `file://${folder}/snapshots`;
  for (const value of ["first", "second"]) {
    await client.put("key", value);
    await run(bin("etcdctl"), [`--endpoints=${endpoint}`, "backup", "run", url]);
    const second = Math.floor(Date.now() / 1000);
    if (value === "first") await until(() => Date.now() >= 1000 * (second + 1));
  }
  const { stdout: listing } = await run(bin("etcdutl"), ["backup", "list", url]);
  const times = Array.from(listing.matchAll(/snapshot +(\S+Z)/g), ([, time]) => time!);
  assert.equal(times.length, 2);
  const { stdout: versions } = await run(bin("etcdctl"), ["history", "key", `--from=${url}`, `--at=${times[1]}`]);
  assert.match(versions, /second/);

  const { ui } = await open("etcdctl", ["console", `--from=${url}`]);
  await ui.view("Backups");
  for (const time of times) await selects(ui, Date.parse(time));
  await ui.page.goto("about:blank");
}

/** Types a time as the page shows it, to the second, and waits until the restore command has that moment. */
async function selects(ui: ConsolePage, timeMs: number): Promise<void> {
  const local = new Date(timeMs - 60_000 * new Date(timeMs).getTimezoneOffset()).toISOString().slice(0, 19);
  await ui.labelled("Exact time").fill(local.replace("T", " "));
  await ui.sees(`--to-time=${new Date(timeMs).toISOString()}`, "Selected moment");
  assert.doesNotMatch((await ui.page.getByRole("main").textContent())!, /last restorable moment/);
}
