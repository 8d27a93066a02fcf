/**
 * Every RPC by every kind of caller gives what a real etcd 3.7.5 gave (test/golden/permission-matrix.golden.json,
 * recorded by test/real/record-permission-matrix.ts): the code and the text.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { type Etcd, startEtcd } from "../../src/start/index.ts";
import { metric } from "../support/http-client.ts";
import { type PermissionMatrix, permissionMatrix } from "../support/permission-matrix.ts";
import { until } from "../support/until.ts";

test("each caller is allowed and denied the same calls as in etcd", async () => {
  const path = join(import.meta.dirname, "../golden/permission-matrix.golden.json");
  const golden = JSON.parse(readFileSync(path, "utf8")) as { matrix: PermissionMatrix };
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  const matrix = await permissionMatrix(`127.0.0.1:${etcd.port}`);
  assert.deepEqual(Object.keys(matrix), Object.keys(golden.matrix));
  const differences: string[] = [];
  for (const [name, row] of Object.entries(golden.matrix)) {
    for (const [caller, expected] of Object.entries(row)) {
      const actual = matrix[name]?.[caller];
      if (actual !== expected) differences.push(`${name} by ${caller}: ${actual}, etcd: ${expected}`);
    }
  }
  assert.deepEqual(differences, []);
});

async function addRoot(etcd: Etcd): Promise<EtcdClient> {
  const auth = { username: "root", password: "secret" };
  const root = new EtcdClient({ endpoints: etcd.clientUrl, auth });
  await root.auth.addUser(auth.username, auth.password);
  await root.auth.grantRole("root", "root");
  return root;
}

test("an anonymous watch gets no more events once authentication is enabled", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await using root = await addRoot(etcd);
  await using nobody = new EtcdClient({ endpoints: etcd.clientUrl });
  const watcher = nobody.watch("k");
  await watcher.established;
  await root.auth.enable();
  await root.put("k", "a secret");
  await assert.rejects(watcher.next(), /user name is empty/);
});

test("a client with a password keeps its watch and its queue position when authentication is enabled", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await using root = await addRoot(etcd);
  await using client = new EtcdClient({ endpoints: etcd.clientUrl, auth: { username: "root", password: "secret" } });
  const held = await root.lock("lock");
  const waiting = client.lock("lock");
  await until(async () => (await metric(etcd, "etcd_debugging_mvcc_watcher_total")) > 0);
  const watcher = client.watch("k");
  await watcher.established;
  await root.put("other", "1");
  await root.compact((await root.put("other", "2")).header.revision);
  await root.auth.enable();
  await root.put("k", "after");
  assert.equal((await watcher.next()).value?.kv.value, "after");
  await held.release();
  await (await waiting).release();
});

test("an anonymous client cannot create a lease through a lock or an election", async () => {
  await using etcd = await startEtcd({ config: { bcryptCost: 4 } });
  await using root = await addRoot(etcd);
  await root.auth.enable();
  for (const path of ["lock/lock", "election/campaign", "election/proclaim", "election/resign"]) {
    const response = await fetch(`${etcd.clientUrl}/v3/${path}`, {
      method: "POST",
      body: '{"name":"YQ==","leader":{}}',
    });
    assert.match(await response.text(), /user name is empty/, path);
  }
  assert.deepEqual(await root.leases.list(), []);
});
