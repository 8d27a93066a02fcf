/** The console's plans, leases and changes of access on a real member, without a browser. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { lockOutWarning } from "../../../src/apps/console/data/lock-out.ts";
import type { Preview } from "../../../src/apps/console/protocol.ts";
import { startConsole } from "../../../src/apps/console/start-console.ts";
import { processContext } from "../../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { authorization, callConsole as call } from "../../support/console-process.ts";
import { jsonValue } from "../../support/kubernetes-values.ts";
import { until } from "../../support/until.ts";

const etcd = await startEtcd();
const cluster = { endpoints: [etcd.clientUrl] };
const client = new EtcdClient(cluster);
const options = { environment: processContext().environment, target: { cluster }, port: 0, assets: new Map() };
const reader = await startConsole({ ...options, allowWrites: false });
const writer = await startConsole({ ...options, allowWrites: true });
const { url } = writer;
after(async () => {
  for (const each of [reader, writer, client, etcd]) await each.close();
});

async function apply({ id }: Preview): Promise<number> {
  return (await call(url, "applyPlan", { id })).written;
}

async function importPlan(key: string): Promise<Preview> {
  const body = JSON.stringify({ key, value: "HIDDEN" });
  const response = await fetch(new URL("/api/upload", url), { method: "POST", headers: authorization(url), body });
  return await call(url, "importPlan", { id: JSON.parse(await response.text()).result.id });
}

test("without --allow-writes a plan can be seen, but plans, access and leases cannot be written", async () => {
  await client.put("kept", "");
  const { id } = await call(reader.url, "copyPlan", { key: "kept", to: "moved", action: "rename" });
  const params = { id, action: "addRole", role: "a", ttlSeconds: 60, count: 0 };
  for (const name of ["applyPlan", "changeAccess", "grantLease", "renewLease", "revokeLease"] as const)
    await assert.rejects(call(reader.url, name, params), { kind: "forbidden" }, name);
});

test("a plan masks secrets, and is not written after its key was changed or deleted", async () => {
  const key = "db/password";
  const { revision } = (await client.put(key, "HIDDEN first")).header;
  const planners = [
    () => importPlan(key),
    () => call(url, "revertPlan", { key, revision }),
    () => call(url, "copyPlan", { key, to: "db/other", action: "rename" }),
  ];
  for (const planner of planners) {
    for (const interfere of [() => client.put(key, "theirs"), () => client.delete(key)]) {
      await client.put(key, "HIDDEN second");
      const plan = await planner();
      const params = { id: plan.id, key: plan.items[0]!.key, raw: true };
      assert.doesNotMatch(JSON.stringify([plan, await call(url, "planDiff", params)]), /HIDDEN/);
      assert.match((await call(url, "planDiff", { ...params, reveal: true })).after!.text, /HIDDEN/);
      const { header } = await interfere();
      await assert.rejects(apply(plan), { kind: "conflict" });
      assert.equal((await call(url, "count", {})).revision, header.revision);
    }
  }
});

test("a rename overwrites nothing, loses nothing when it stops, and can be continued", async () => {
  const { id: lease } = await client.lease(600);
  const names = Array.from({ length: 150 }, (_, i) => String(100 + i));
  await Promise.all(names.map((name) => client.put(`old/${name}`, name, { lease })));
  const plan = (to = "new/"): Promise<Preview> => call(url, "copyPlan", { prefix: "old/", to, action: "rename" });
  for (const to of ["old/", "old/a/", "o"]) await assert.rejects(plan(to), /neither prefix/);
  const first = await plan();
  await client.put("new/200", "theirs");
  await assert.rejects(apply(first), /63 key\(s\) are confirmed written/);
  await assert.rejects(apply(await plan()), /refused/);
  assert.equal((await client.delete("new/200", { prevKv: true })).prevKvs[0]?.value, "theirs");
  assert.equal(await apply(await plan()), 87);
  const { kvs } = await client.range({ from: "new/", to: "old0" });
  assert.deepEqual(
    kvs.map((kv) => [kv.key, kv.value, kv.lease]),
    names.map((name) => [`new/${name}`, name, lease]),
  );
});

test("a copy keeps the originals, fits large values into requests, and refuses Kubernetes objects", async () => {
  for (const name of "ab") await client.put(`big/${name}`, Buffer.alloc(1_200_000, name));
  const plan = (): Promise<Preview> => call(url, "copyPlan", { prefix: "big/", to: "big2/", action: "copy" });
  assert.equal(await apply(await plan()), 2);
  await client.put("big/pod", jsonValue("Pod/a"));
  assert.deepEqual((await plan()).counts, { refuse: 1, delete: 0, change: 0, add: 0, skip: 2 });
});

test("a key with a TTL expires, and a lease is revoked only with the keys that were counted", async () => {
  await call(url, "put", { key: "brief", value: "", revision: 0, ttlSeconds: 5 });
  const id = await call(url, "grantLease", { ttlSeconds: 600 });
  await call(url, "put", { key: "leased", value: "", revision: 0, id });
  await assert.rejects(call(url, "revokeLease", { id, count: 0 }), { kind: "conflict" });
  await assert.rejects(call(url, "revokeLease", { id: "xyz", count: 0 }), { kind: "invalid" });
  await call(url, "revokeLease", { id, count: 1 });
  assert.equal(await client.get("leased"), undefined);
  await until(async () => (await client.get("brief")) === undefined, "the key expires", 60_000);
});

test("every kind of permission is revoked as it was listed", async () => {
  const change = { role: "r", access: "read" };
  await call(url, "changeAccess", { ...change, action: "addRole" });
  const grant = ([from, to]: string): Promise<null> =>
    call(url, "changeAccess", { ...change, action: "grantPermission", from, to });
  for (const range of ["\0\0", "a", "bc", "cx", "\udcff\0"]) await grant(range);
  for (const range of ["", "ba"]) await assert.rejects(grant(range), { kind: "invalid" });
  const { permissions } = (await call(url, "access", {})).roles[0]!;
  assert.deepEqual(
    permissions.map(({ keys }) => keys),
    ["all keys", "key a", "prefix b", "[c, x)", "from \\xff"],
  );
  for (const { from, to } of permissions)
    await call(url, "changeAccess", { ...change, action: "revokePermission", from, to });
  assert.deepEqual(await client.auth.permissionsOfRole("r"), []);
});

test("a grant leaves one permission for its range, whatever else starts at the same key", async () => {
  await client.auth.addRole("g");
  for (const keys of ["a", { prefix: "a" }, { prefix: "a" }]) await client.auth.grantPermission("g", "readwrite", keys);
  for (const access of ["readwrite", "read", "read", "write"]) {
    await call(url, "changeAccess", { action: "grantPermission", role: "g", access, from: "a", to: "b" });
    const held = await client.auth.permissionsOfRole("g");
    assert.deepEqual(
      held.map((each) => each.access),
      ["readwrite", access],
    );
  }
});

test("a password is changed only for a user who has one, also while authentication is off", async () => {
  const change = (user: string): Promise<null> =>
    call(url, "changeAccess", { action: "changePassword", user, password: "new" });
  await client.auth.addUser("certified");
  await assert.rejects(change("certified"), /added without a password/);
  await assert.rejects(change("nobody"), /user name not found/);
  await client.auth.addUser("usual", "old");
  const { authRevision } = await client.auth.status();
  await change("usual");
  assert.equal(Number((await client.auth.status()).authRevision), Number(authRevision) + 1);
});

test("the copy of a secret is masked on both sides of its plan", async () => {
  for (const key of ["token/a", "plain/a"]) await client.put(key, "HIDDEN");
  const plan = (to: string): Promise<Preview> => call(url, "copyPlan", { prefix: "token/", to, action: "copy" });
  const { id } = await plan("plain/");
  assert.doesNotMatch(JSON.stringify(await call(url, "planDiff", { id, key: "plain/a" })), /HIDDEN/);
  assert.match((await plan("open/")).warnings.join(), /1 secret value\(s\) will no longer be masked/);
  assert.deepEqual((await plan("token2/")).warnings, []);
});

test("only changes that would lock out the console's user are blocked", async () => {
  await assert.rejects(call(url, "changeAccess", { action: "enable" }), { kind: "lock-out" });
  for (const [change, own, warns] of [
    [{ action: "enable" }, {}, false],
    [{ action: "enable" }, { roles: undefined }, true],
    [{ action: "enable" }, { roles: ["app"] }, true],
    [{ action: "deleteUser", user: "me" }, {}, true],
    [{ action: "deleteUser", user: "other" }, {}, false],
    [{ action: "changePassword", user: "me" }, {}, true],
    [{ action: "changePassword", user: "me" }, { usesPassword: false }, false],
    [{ action: "revokeRole", user: "me", role: "root" }, {}, true],
    [{ action: "revokeRole", user: "me", role: "app" }, {}, false],
    [{ action: "revokeRole", user: "other", role: "root" }, {}, false],
    [{ action: "deleteRole", role: "root" }, {}, true],
  ] as const) {
    const warning = lockOutWarning(change, { name: "me", usesPassword: true, roles: ["root", "app"], ...own });
    assert.equal(warning !== undefined, warns, JSON.stringify([change, own]));
  }
});
