/** Scenario: markup and binary bytes stay text. Also editing, secrets, the keyboard, and the states without data. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { op } from "../../../src/client/kv/operation.ts";
import { freePort } from "../../support/free-port.ts";
import { jsonValue } from "../../support/kubernetes-values.ts";
import { startMember } from "../reference.ts";
import type { ConsolePage } from "./browser.ts";
import type { Scenario } from "./scenario.ts";

const MARKUP = '<img src=x onerror="alert(1)"><b>&amp;';
const MEMBER_NAME = "<b>one</b>";
const BINARY_KEY = Buffer.from("bin\xff\x00\n%41&#?", "latin1");

export async function oddData({ folder, bin, open, defer }: Scenario): Promise<void> {
  const [clientPort, peerPort] = [await freePort(), await freePort()];
  const args = [`--name=${MEMBER_NAME}`, `--initial-cluster=${MEMBER_NAME}=http://127.0.0.1:${peerPort}`];
  const options = {
    command: [process.execPath, bin("etcd")],
    dataDir: join(folder, "data"),
    clientPort,
    peerPort,
    args,
  };
  let member = await startMember(options);
  defer(() => member.stop("SIGKILL"));
  const client = new EtcdClient({ endpoints: member.endpoint });
  defer(() => client.close());
  const { ui } = await open("etcdctl", ["console", `--endpoints=${member.endpoint}`, "--allow-writes"]);
  await ui.view("Keys");
  await ui.sees("The store is empty");
  await ui.view("Backups");
  await ui.sees("No backup archive");

  await markup(ui, client);
  await keyboardAndLinks(ui, client);
  await edit(ui, client);
  await secrets(ui, client);
  await past(ui, client);

  await member.stop("SIGKILL");
  await ui.view("Space");
  await ui.sees("No member responds");
  await ui.sees("Cluster unavailable");
  await ui.audit("unreachable");
  member = await startMember(options);
  await ui.sees(MARKUP, "Largest keys");

  await ui.page.context().setOffline(true);
  await ui.view("Keys");
  await ui.sees("The console process does not respond");
  await ui.page.context().setOffline(false);
  await ui.sees(MARKUP, "Keys");

  await ui.page.evaluate("localStorage.clear()");
  await ui.sees("Access token needed");
  await ui.audit("no-token");
}

async function markup(ui: ConsolePage, client: EtcdClient): Promise<void> {
  await ui.view("Activity");
  await ui.sees("Waiting for changes");
  await client.put(`${MARKUP}/${MARKUP}`, MARKUP, { lease: (await client.lease(3600)).id });
  await client.auth.addUser(MARKUP);
  for (const [view, label, text] of [
    ["Activity", "Changes", MARKUP],
    ["Overview", "Members", MEMBER_NAME],
    ["Space", "Usage", MARKUP],
    ["Access", "Users", MARKUP],
    ["Access", "Leases", MARKUP],
  ] as const) {
    await ui.view(view);
    await ui.sees(text, label);
    assert.equal(await ui.page.locator("main img, main b").count(), 0);
  }
  await ui.labelled("Leases").getByRole("link").click();
  await ui.sees(MARKUP, "Value");
  assert.equal(await ui.page.locator("main img, main b").count(), 0);
}

async function keyboardAndLinks(ui: ConsolePage, client: EtcdClient): Promise<void> {
  await client.put(BINARY_KEY, Uint8Array.of(0, 0xff, 0x1b));
  await ui.button("Refresh").press("Enter");
  await ui.sees(String.raw`bin\xff\x00\n%41&#?`, "Keys");
  await ui.page.getByRole("treeitem", { level: 2, selected: true }).waitFor();
  for (const key of ["Home", "ArrowLeft", "ArrowDown", "Enter"]) await ui.labelled("Keys").press(key);
  await ui.sees("00ff1b", "Value");
  assert.equal(await ui.button("Edit").count(), 0);
  await ui.audit("binary");
  const link = await ui.copied("Copy link");
  assert.doesNotMatch(link, /token/);
  await ui.page.goto("about:blank");
  await ui.page.goto(link);
  await ui.sees("00ff1b", "Value");

  for (let first = 1000; first < 2000; first += 100)
    await client
      .txn()
      .then(...Array.from({ length: 100 }, (_, i) => op.put(`many/${first + i}`, "")))
      .commit();
  await ui.go("keys?prefix=many/");
  await ui.button("Refresh").click();
  await ui.sees("1000", "Keys");
  await ui.labelled("Keys").press("End");
  await ui.sees("1200", "Keys");
  assert.ok((await ui.page.getByRole("treeitem").count()) < 60);
  await ui.go("keys?key=many/1900");
  await ui.page.reload();
  await ui.page.getByRole("treeitem", { name: "1900", selected: true }).waitFor();
  // The selected key's neighbours are rendered only if it was scrolled into view.
  await ui.sees("1899", "Keys");
}

async function edit(ui: ConsolePage, client: EtcdClient): Promise<void> {
  const append = async (text: string): Promise<void> => {
    await ui.labelled("New value").press("Control+End");
    await ui.page.keyboard.type(text);
    await ui.button("Save").click();
  };
  await ui.button("New key").click();
  await ui.labelled("Key").fill("config");
  await append("first");
  await ui.sees("first", "Value");

  await ui.button("Edit").click();
  await client.put("config", "\ufefftheirs\r\n");
  await append(" mine");
  await ui.sees("nothing was written");
  await ui.sees("first mine", "New value");
  await ui.discard();

  await ui.sees("theirs", "Value");
  await ui.button("Edit").click();
  await append("mine");
  await ui.sees("mine", "Value");
  assert.deepEqual(Buffer.from((await client.get("config"))!.valueBytes), Buffer.from("\ufefftheirs\r\nmine"));
}

async function secrets(ui: ConsolePage, client: EtcdClient): Promise<void> {
  await ui.view("Activity");
  for (const pin of ["hidden-old", "hidden-new"])
    await client.put("/registry/secrets/a/b", jsonValue("Secret/b", {}, { data: { pin } }));
  await ui.page.getByRole("option", { name: /changed.*\/registry\/secrets\// }).click();
  await ui.sees("pin: •••••••• (changed)", "Diff");
  assert.doesNotMatch(await ui.page.content(), /hidden-/);
  await ui.button("Reveal").click();
  await ui.sees(/hidden-old.*hidden-new/, "Diff");
  await ui.page.getByRole("dialog").getByRole("link").click();
  await ui.sees("pin: ••••••••", "Value");
  await ui.button("History").click();
  await ui.sees("(changed)", "Diff");
  await ui.audit("keys-history");
}

async function past(ui: ConsolePage, client: EtcdClient): Promise<void> {
  const { createRevision, modRevision } = (await client.get("config"))!;
  await client.delete("config");
  await ui.button("Deleted").click();
  await ui.page.getByRole("option", { name: "config" }).click();
  await ui.sees("mine", "Diff");
  await ui.audit("keys-deleted");
  await ui.button("Undelete").click();
  await ui.button("Restore 1 key").click();
  await ui.sees("No deleted keys");

  await ui.go("keys?key=config");
  await ui.labelled("At revision").fill(String(createRevision));
  await ui.page.keyboard.press("Enter");
  await ui.sees("first", "Value");
  await client.compact(modRevision);
  await ui.button("Refresh").click();
  await ui.sees("Revision compacted", "Selected key");
  await ui.audit("compacted");
  await ui.button("Back to latest").click();
  await ui.sees("mine", "Value");

  await client.delete("config");
  await client.compact((await client.put("later", "")).header.revision);
  await ui.button("Refresh").click();
  await ui.button("Undelete").click();
  await ui.sees(/History before revision \d+ was compacted.*start the console with --backup-url/, "Undelete");
  await ui.audit("undelete-compacted");
  await ui.confirm("Cancel");
}
