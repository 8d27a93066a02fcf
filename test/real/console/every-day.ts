/** Scenario, on a member with users: revert, export, import, rename, and the management of access and leases. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { untilArchived } from "../../support/archived-revision.ts";
import { startMember } from "../reference.ts";
import type { ConsolePage } from "./browser.ts";
import { ACCESS_MISTAKES, KEY_MISTAKES } from "./mistakes.ts";
import type { Scenario } from "./scenario.ts";
import { UNDELETES } from "./undeleting.ts";

export interface Steps {
  readonly ui: ConsolePage;
  readonly root: EtcdClient;
  readonly signIn: (username: string) => EtcdClient;
  readonly audit: (name: string) => Promise<void>;
  readonly untilBackedUp: (revision: number) => Promise<void>;
}

const PASSWORD = "pa ss:é";
const CONFIG = '{"ttl":30,"id":9007199254740993,"ratio":1.10,"url":"a&b"}';
const BINARY = Buffer.from([0, 0xff, 0x0d]);

/** The page looks the same on stock etcd, so it is audited only on ours. */
export async function everyDay({ folder, bin, open, defer }: Scenario, stockEtcd?: string): Promise<void> {
  const command = stockEtcd === undefined ? [process.execPath, bin("etcd")] : [stockEtcd];
  const backupUrl = `file://${folder}/backup`;
  const args = ["--bcrypt-cost=4", ...(stockEtcd === undefined ? [`--backup-url=${backupUrl}`] : [])];
  const member = await startMember({ command, dataDir: join(folder, "data"), args });
  defer(() => member.stop("SIGKILL"));
  const untilBackedUp = (revision: number): Promise<void> => untilArchived(backupUrl, revision);
  // The backup must begin before the deletions that it is to undo.
  if (stockEtcd === undefined) await untilBackedUp(1);
  const signIn = (username: string): EtcdClient => {
    const client = new EtcdClient({ endpoints: member.endpoint, auth: { username, password: PASSWORD } });
    defer(() => client.close());
    return client;
  };
  const root = signIn("root");
  for (const name of ["root", "admin"]) {
    await root.auth.addUser(name, PASSWORD);
    await root.auth.grantRole(name, "root");
  }
  const login = ["--user=admin", `--password=${PASSWORD}`, "--command-timeout=1m"];
  const { ui } = await open("etcdctl", ["console", `--endpoints=${member.endpoint}`, ...login, "--allow-writes"]);
  const audit = async (name: string): Promise<void> => {
    if (stockEtcd === undefined) await ui.audit(name);
  };
  const mistakes = [...(stockEtcd === undefined ? [...KEY_MISTAKES, ...UNDELETES] : []), ...ACCESS_MISTAKES];
  for (const step of [grantAccess, editAndRevert, exportAndImport, rename, leases, ...mistakes, revokeAccess])
    await step({ ui, root, signIn, audit, untilBackedUp });
}

async function grantAccess({ ui, signIn, audit }: Steps): Promise<void> {
  await ui.view("Access");
  await ui.button("Enable").click();
  await ui.confirm("Enable authentication");
  await ui.sees("Signed in as admin");
  await ui.button("New role").click();
  await ui.labelled("Name").fill("app");
  await ui.page.keyboard.press("Enter");
  await ui.button("Grant a permission to app").click();
  await ui.button("Read and write").click();
  await ui.labelled("Prefix").fill("/app/");
  await audit("access-permission");
  await ui.confirm("Grant permission");
  await ui.button("New user").click();
  await ui.labelled("Name").fill("service");
  for (const label of ["Password", "Repeat password"]) await ui.labelled(label).fill(PASSWORD);
  await audit("access-user");
  await ui.confirm("Add user");
  await ui.button("Grant a role to service").click();
  await ui.labelled("Role").selectOption("app");
  await ui.confirm("Grant role");
  await ui.sees("prefix /app/");
  const clipped = await ui.page.evaluate(
    `[...document.querySelectorAll(".access td *")].filter((e) => getComputedStyle(e).textOverflow === "ellipsis").length`,
  );
  assert.equal(clipped, 0, "names and permissions wrap, and are never cut off");
  const service = signIn("service");
  await service.put("/app/config", CONFIG);
  await assert.rejects(service.put("/app0", ""), { kind: "PermissionDenied" });
}

async function editAndRevert({ ui, root, audit }: Steps): Promise<void> {
  await ui.go("keys?key=/app/config");
  await ui.sees('"id": 9007199254740993, "ratio": 1.10', "Value");
  await ui.labelled("Raw").check();
  await ui.sees(CONFIG, "Value");
  await ui.button("Edit").click();
  await retype(ui, "{broken");
  await ui.sees("Not valid JSON");
  await retype(ui, CONFIG.replace("30", "60"));
  await ui.button("Format").click();
  await ui.sees(/Valid JSON/);
  for (let i = 0; i < 3; i++) await ui.page.keyboard.press("Escape");
  await ui.sees("Discard your changes?");
  await audit("edit-discard");
  await ui.button("Keep editing").click();
  await ui.confirm("Save");
  assert.match((await root.get("/app/config"))!.value, /60,\n {2}"id": 9007199254740993,\n {2}"ratio": 1\.10,/);

  await ui.button("History").click();
  await ui.page.getByRole("option", { name: "created" }).click();
  await ui.button("Revert to this").click();
  await ui.sees(/"ttl": 60.*"ttl": 30/, "Plan");
  await audit("revert");
  await root.put("/app/config", "theirs");
  await ui.button("Revert 1 key").click();
  await ui.sees("theirs", "Plan");
  await ui.confirm("Revert 1 key");
  assert.equal((await root.get("/app/config"))!.value, CONFIG);
}

/**
 * When text is typed over a selection, Chromium tries to keep its colour with an inline style, which the policy blocks.
 */
async function retype(ui: ConsolePage, text: string): Promise<void> {
  for (const key of ["Control+a", "Backspace"]) await ui.labelled("New value").press(key);
  await ui.page.keyboard.insertText(text);
}

async function exportAndImport({ ui, root, audit }: Steps): Promise<void> {
  await root.put("/app/binary", BINARY);
  await root.put("/copy/config", CONFIG.replace("1.10", "1.1"));
  await ui.button("Export").click();
  await audit("export");
  const [download] = await Promise.all([ui.page.waitForEvent("download"), ui.confirm("Download")]);
  const name = download.suggestedFilename();
  assert.match(name, /^etcd-app-rev\d+\.jsonl$/);
  const text = readFileSync(await download.path(), "utf8");

  await ui.button("Import").click();
  const upload = (buffer: Buffer): Promise<void> =>
    ui.labelled("File").setInputFiles({ name, mimeType: "text/plain", buffer });
  await upload(Buffer.from(text.replace("\n", "\nwrong\n")));
  await ui.sees("line 2", "Import");
  await upload(Buffer.from(`\ufeff${text.replaceAll("\n", "\r\n")}`, "utf16le"));
  await ui.sees("Nothing to write");
  await ui.labelled("Prefix in the cluster").fill("/copy/");
  await ui.sees(/1 to change.*1 to add.*"ratio": 1\.1,.*"ratio": 1\.10,/, "Plan");
  await audit("import");
  await ui.confirm("Import 2 keys");
  assert.equal((await root.get("/copy/config"))!.value, CONFIG);
}

async function rename({ ui, root, audit }: Steps): Promise<void> {
  await ui.go("keys?prefix=/copy/");
  await ui.button("Copy or rename").click();
  await ui.button("Rename").click();
  await ui.labelled("New name").fill("/app/");
  await ui.sees("a key with the new name exists");
  await audit("rename");
  await ui.labelled("New name").fill("/moved/");
  await ui.confirm("Rename 2 keys");
  assert.deepEqual(Buffer.from((await root.get("/moved/binary"))!.valueBytes), BINARY);
  assert.equal(await root.count({ prefix: "/copy/" }), 0);
}

async function leases({ ui, root, audit }: Steps): Promise<void> {
  await ui.button("New key").click();
  await ui.labelled("Key").fill("/app/session");
  await ui.labelled("TTL").fill("2h");
  await ui.labelled("New value").fill("hosts: [a, b");
  await ui.sees("Not valid YAML");
  await audit("new-key");
  await ui.confirm("Save");
  const id = (await root.get("/app/session"))!.lease.toString(16);
  await ui.view("Access");
  await ui.button(`Renew ${id}`).click();
  await ui.sees("Renewed for 2 h");
  await audit("access-manage");
  await ui.button(`Revoke ${id}`).click();
  await ui.sees("This deletes 1 key");
  await audit("lease-revoke");
  await ui.confirm("Revoke lease");
  assert.equal(await root.get("/app/session"), undefined);
  await ui.button("New lease").click();
  await ui.labelled("TTL").fill("600");
  await ui.confirm("Grant lease");
  await ui.sees("10 min", "Leases");
}

async function revokeAccess({ ui, root, audit }: Steps): Promise<void> {
  await ui.button("Revoke prefix /app/ from app").click();
  await ui.confirm("Revoke");
  assert.deepEqual(await root.auth.permissionsOfRole("app"), []);
  for (const subject of ["role app", "user service"]) {
    await ui.button(`Delete ${subject}`).click();
    await ui.confirm("Delete");
  }
  assert.deepEqual([await root.auth.roles(), await root.auth.users()], [[], ["admin", "root"]]);

  await ui.button("Revoke root from admin").click();
  await ui.button("Revoke").click();
  await ui.sees("This would lock you out");
  await audit("lock-out");
  assert.deepEqual(await root.auth.rolesOfUser("admin"), ["root"]);
  await ui.labelled("I have another way to sign in").check();
  await ui.confirm("Revoke");
  await ui.sees("Permission denied", "Users and roles");
}
