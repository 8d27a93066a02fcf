import assert from "node:assert/strict";
import { test } from "node:test";
import { servedClient } from "../../../test/support/served-client.ts";
import { EtcdClient } from "../etcd-client.ts";

const { etcd, client } = await servedClient();
const { auth } = client;

test("a user loses a role that is revoked or deleted", async () => {
  await auth.addUser("ann");
  for (const role of ["a", "b", "c"]) {
    await auth.addRole(role);
    await auth.grantRole("ann", role);
  }
  await auth.revokeRole("ann", "a");
  assert.deepEqual(await auth.rolesOfUser("ann"), ["b", "c"]);
  await auth.deleteRole("b");
  assert.deepEqual(await auth.rolesOfUser("ann"), ["c"]);
  assert.deepEqual(await auth.roles(), ["a", "c"]);
  await auth.deleteUser("ann");
  await assert.rejects(auth.rolesOfUser("ann"), { kind: "UserNotFound" });
  await assert.rejects(auth.deleteUser("ann"), { kind: "UserNotFound" });
});

test("a permission change with an invalid key selector rejects instead of throwing", async () => {
  await assert.rejects(auth.grantPermission("role", "read", 7 as never), TypeError);
  await assert.rejects(auth.revokePermission("role", 7 as never), TypeError);
});

test("root can disable authentication and keep using the same client", async (t) => {
  const root = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "secret" } });
  t.after(() => root.close());
  await auth.addUser("root", "secret");
  await auth.grantRole("root", "root");
  await auth.enable();
  assert.equal((await root.auth.status()).enabled, true);
  await assert.rejects(auth.disable(), { kind: "UserEmpty" });
  await root.auth.disable();
  assert.equal((await root.auth.status()).enabled, false);
  await client.put("key", "value");
  assert.equal((await root.get("key"))?.value, "value");
});
