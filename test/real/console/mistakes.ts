/** Steps of the every-day scenario in which a user's mistake could lose work, show a secret, or look like a success. */
import assert from "node:assert/strict";
import type { Steps } from "./every-day.ts";

/** These steps depend on how the server treats a request, so they run on stock etcd too. */
export const ACCESS_MISTAKES: readonly ((steps: Steps) => Promise<void>)[] = [passwordForNone, narrowedPermission];
export const KEY_MISTAKES: readonly ((steps: Steps) => Promise<void>)[] = [
  movedSecret,
  leaveEditor,
  saveAfterOthers,
  doubleClicks,
  deleteChanged,
  revokeChanged,
  lineEnds,
  revertToDeletion,
  spacesInNames,
];

async function passwordForNone({ ui, root }: Steps): Promise<void> {
  await root.auth.addUser("certified");
  await ui.view("Access");
  await ui.button("Refresh").click();
  await ui.button("Change the password of certified").click();
  for (const label of ["Password", "Repeat password"]) await ui.labelled(label).fill("new");
  await ui.button("Change password").click();
  await ui.sees("this user was added without a password", "Password of certified");
  await ui.discard();
  await ui.button("Delete user certified").click();
  await ui.confirm("Delete");
}

async function narrowedPermission({ ui, root, audit }: Steps): Promise<void> {
  await root.auth.addRole("team");
  for (const keys of ["/team/", { prefix: "/team/" }]) await root.auth.grantPermission("team", "readwrite", keys);
  await ui.button("Refresh").click();
  await ui.sees("prefix /team/", "Roles");
  await ui.button("Grant a permission to team").click();
  await ui.labelled("Prefix").fill("/team/");
  await ui.sees(/keeps these permissions.*: readwrite on key \/team\//, "New permission for team");
  await audit("access-overlap");
  await ui.confirm("Grant permission");
  const held = await root.auth.permissionsOfRole("team");
  assert.deepEqual(
    held.map(({ access, rangeEndBytes }) => `${access} ${Buffer.from(rangeEndBytes).toString()}`),
    ["readwrite ", "read /team0"],
  );
  await ui.button("Delete role team").click();
  await ui.confirm("Delete");
}

async function movedSecret({ ui, root }: Steps): Promise<void> {
  await root.put("/secrets/db", "hidden-new");
  await root.put("/bak/db", "hidden-old");
  await ui.view("Keys");
  await ui.button("Export").click();
  await ui.labelled("Prefix to export").fill("/secrest/");
  await ui.button("Download").click();
  await ui.sees('No file was saved: no key starts with "/secrest/"', "Export");
  await ui.labelled("Prefix to export").fill("/secrets/");
  const [download] = await Promise.all([ui.page.waitForEvent("download"), ui.confirm("Download")]);
  await ui.button("Import").click();
  await ui.labelled("File").setInputFiles(await download.path());
  await ui.labelled("Prefix in the cluster").fill("/bak/");
  await ui.sees("•••••••• (changed)", "Diff");
  await ui.sees("1 secret value(s) will no longer be masked", "Import");
  assert.doesNotMatch(await ui.page.content(), /hidden-/);
  await ui.button("Reveal").click();
  await ui.sees(/hidden-old.*hidden-new/, "Diff");
  await ui.confirm("Cancel");
}

/** Stores a value, and opens it in the editor. */
async function edit({ ui, root }: Pick<Steps, "ui" | "root">, key: string, value: string): Promise<void> {
  const { revision } = (await root.put(key, value)).header;
  await ui.go(`keys?key=${key}`);
  await ui.sees(`Modifiedrev ${revision}`, "Selected key");
  await ui.button("Edit").click();
}

async function press({ ui }: Pick<Steps, "ui">, keys: string): Promise<void> {
  for (const key of keys.split(" ")) await ui.labelled("New value").press(key);
}

async function leaveEditor({ ui, root }: Steps): Promise<void> {
  await ui.view("Access");
  await edit({ ui, root }, "/draft", "a");
  await press({ ui }, "End b");
  await ui.sees("ab", "New value");
  // The second click lands on Discard.
  await ui.button("Cancel").dblclick();
  await ui.button("Keep editing").click();
  const [question] = await Promise.all([
    ui.page.waitForEvent("dialog").then(async (dialog) => dialog.dismiss().then(() => dialog.type())),
    ui.page.evaluate("location.reload()"),
  ]);
  assert.equal(question, "beforeunload");
  await ui.page.evaluate("history.back()");
  await ui.button("Keep editing").click();
  await ui.sees("ab", "New value");
  assert.match(await ui.page.evaluate("location.hash"), /key=\/draft$/);
  await ui.page.evaluate("history.back()");
  await ui.button("Discard").click();
  await ui.page.getByRole("heading", { level: 1, name: "Access" }).waitFor();
}

async function saveAfterOthers({ ui, root, audit }: Steps): Promise<void> {
  await edit({ ui, root }, "/shared", "a");
  await press({ ui }, "End b");
  let button = "Save";
  for (const theirs of ["second", "third"]) {
    const { revision } = (await root.put("/shared", theirs)).header;
    await ui.button(button).click();
    await ui.sees(theirs, "Stored value");
    await ui.sees("ab", "New value");
    assert.equal((await root.get("/shared"))!.value, theirs);
    button = `Save over revision ${revision}`;
  }
  await audit("edit-both-versions");
  await root.delete("/shared");
  await ui.button(button).click();
  await ui.sees("The key was deleted", "Stored version");
  await ui.confirm("Save as a new key");
  assert.equal((await root.get("/shared"))!.value, "ab");
}

async function doubleClicks({ ui, root }: Steps): Promise<void> {
  await edit({ ui, root }, "/twice", "same\nold");
  await press({ ui }, "Control+End !");
  const { revision } = (await root.put("/twice", "same\ntheirs")).header;
  await ui.button("Save").click();
  const overwrite = ui.button(`Save over revision ${revision}`);
  // However late the second click of a double click comes, it does nothing.
  await overwrite.click({ trial: true });
  await overwrite.dispatchEvent("click", { detail: 2 });
  const marked = (kind: string) => ui.labelled("Stored value").locator(kind).allTextContents();
  assert.deepEqual([await marked(".cm-deletedLine"), await marked(".cm-changedLine")], [["theirs"], ["old!"]]);
  await ui.discard();
  assert.equal((await root.get("/twice"))!.modRevision, revision);
}

async function deleteChanged({ ui, root, audit }: Steps): Promise<void> {
  await root.put("/stale", "first");
  await ui.go("keys?key=/stale");
  await ui.button("Refresh").click();
  await ui.sees("first", "Value");
  await root.put("/stale", "second");
  await ui.page.getByRole("treeitem", { name: "stale" }).click();
  await ui.sees("second", "Value");
  await root.put("/stale", "third");
  await ui.button("Delete").click();
  await ui.sees(/has changed since the page showed it.*third/, "Delete key?");
  await audit("delete-key");
  await root.put("/stale", "fourth");
  await ui.button("Delete 1 key").dblclick({ delay: 100 });
  await ui.sees("fourth", "Current value");
  assert.equal((await root.get("/stale"))?.value, "fourth");
  await ui.confirm("Delete 1 key");
  assert.equal(await root.get("/stale"), undefined);
}

async function revokeChanged({ ui, root }: Steps): Promise<void> {
  const { id: lease } = await root.lease(600);
  await root.put("/held/old", "", { lease });
  await ui.view("Access");
  await ui.sees("/held/old", "Leases");
  await root.delete("/held/old");
  await root.put("/held/new", "", { lease });
  await ui.button(`Revoke ${lease.toString(16)}`).click();
  await ui.sees("/held/new", `Revoke lease ${lease.toString(16)}?`);
  await ui.confirm("Revoke lease");
}

async function lineEnds({ ui, root }: Steps): Promise<void> {
  await edit({ ui, root }, "/lines", "a\r\nb\nc\r\nd\re\r\n");
  await ui.sees("CRLF and LF", "Edit value");
  await press({ ui }, "Control+Home End 1 Enter 2 ArrowDown End 3 Enter 4");
  await ui.confirm("Save");
  assert.equal((await root.get("/lines"))!.value, "a1\r\n2\r\nb3\n4\nc\r\nd\re\r\n");

  await ui.button("New key").click();
  await ui.labelled("Key").fill("/pasted");
  await ui.page.evaluate(String.raw`navigator.clipboard.writeText("a\r\nb\r\n")`);
  await press({ ui }, "Control+v");
  await ui.sees("CRLF", "New key");
  await press({ ui }, "c");
  await ui.confirm("Save");
  assert.equal((await root.get("/pasted"))!.value, "a\r\nb\r\nc");
}

async function revertToDeletion({ ui, root }: Steps): Promise<void> {
  await root.put("/again", "first");
  await root.delete("/again");
  await root.put("/again", "second");
  await ui.go("keys?key=/again&tab=history");
  await ui.page.getByRole("option", { name: "deleted" }).click();
  await ui.sees(/Deleted; this was its value.*first/, "Selected key");
  await ui.button("Revert to this").click();
  await ui.confirm("Revert 1 key");
  assert.equal((await root.get("/again"))?.value, "first");
}

async function spacesInNames({ ui, root }: Steps): Promise<void> {
  await root.put("/team /a ", "");
  await root.auth.addRole("app ");
  await root.auth.grantPermission("app ", "read", " a");
  await ui.go("keys?key=/team%20/a%20");
  await ui.button("Refresh").click();
  await ui.sees(/team\\x20\/.*a\\x20/, "Keys");
  await ui.sees(String.raw`/team\x20/a\x20`, "Selected key");
  assert.equal(await ui.copied("Copy key"), "/team /a ");
  await ui.view("Access");
  await ui.sees(String.raw`app\x20key \x20a`, "Roles");
  await ui.button(String.raw`Delete role app\x20`).click();
  await ui.confirm("Delete");
}
