/** Tests the log lines for changes of users, roles and permissions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type LogFields, type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { EtcdClient } from "../../../client/index.ts";
import { startEtcd } from "../../../start/index.ts";

test("each change of users, roles and permissions is logged with etcd's message, and requests that change nothing are not logged", async () => {
  const said: string[] = [];
  const info = (message: string, fields: LogFields = {}): void => {
    if (/user|role|permission|authentication/.test(message)) said.push(`${message} ${JSON.stringify(fields)}`);
  };
  const logger: Logger = { ...SILENT_LOGGER, info, with: () => logger };
  await using etcd = await startEtcd({ logger, config: { bcryptCost: 4 } });
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "secret" } });
  const { auth } = client;
  for (const name of ["root", "ann"]) await auth.addUser(name, "secret");
  for (const name of ["root", "b", "a"]) await auth.addRole(name);
  await auth.grantPermission("a", "read", "k");
  await auth.revokePermission("a", "k");
  await auth.grantRole("root", "root");
  for (const role of ["b", "a", "a"]) await auth.grantRole("ann", role);
  for (let times = 0; times < 2; times++) await auth.enable();
  await auth.changePassword("ann", "other");
  await auth.revokeRole("ann", "a");
  await auth.deleteRole("b");
  await auth.deleteUser("ann");
  await auth.disable();
  assert.deepEqual(said, [
    'added a user {"user-name":"root"}',
    'added a user {"user-name":"ann"}',
    'created a role {"role-name":"root"}',
    'created a role {"role-name":"b"}',
    'created a role {"role-name":"a"}',
    'granted/updated a permission to a user {"user-name":"a","permission-name":"READ","key":"k","range-end":""}',
    'revoked a permission on range {"role-name":"a","key":"k","range-end":""}',
    'granted a role to a user {"user-name":"root","user-roles":["root"],"added-role-name":"root"}',
    'granted a role to a user {"user-name":"ann","user-roles":["b"],"added-role-name":"b"}',
    'granted a role to a user {"user-name":"ann","user-roles":["a","b"],"added-role-name":"a"}',
    "enabled authentication {}",
    'changed a password of a user {"user-name":"ann","user-roles":["a","b"]}',
    'revoked a role from a user {"user-name":"ann","old-user-roles":["a","b"],"new-user-roles":["b"],"revoked-role-name":"a"}',
    'deleted a role {"role-name":"b"}',
    'deleted a user {"user-name":"ann"}',
    "disabled authentication {}",
  ]);
});
