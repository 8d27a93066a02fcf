/** A member with --initial-cluster-state=auto whose peers are stock etcd, which reports no token. */
import assert from "node:assert/strict";
import { renameSync, rmSync } from "node:fs";
import { test } from "node:test";
import { AUTO, OperatedCluster } from "../support/operated-cluster.ts";
import { missing } from "./reference.ts";

test("a member that lists only itself rejoins stock etcd, empty and with a late volume", {
  skip: missing("etcd"),
}, async (t) => {
  const operator = new OperatedCluster(t);
  const { cluster } = operator;
  const token = "--initial-cluster-token=production";
  const members = await operator.plan(3);
  const [a, b, c] = members;
  for (const member of [b, c]) member.kind = "real";
  for (const member of members) operator.start(member, [token]);
  await operator.serving(...members);
  await operator.client(b).put("key", "value");

  await cluster.stop(a, "SIGTERM");
  renameSync(a.dataDir, `${a.dataDir}.volume`);
  operator.start(a, [token, AUTO], [a]);
  await operator.serving(a);
  assert.equal((await operator.client(a).get("key"))?.value, "value");

  await cluster.stop(a, "SIGTERM");
  rmSync(a.dataDir, { recursive: true });
  renameSync(`${a.dataDir}.volume`, a.dataDir);
  operator.start(a, [token, AUTO], [a]);
  await operator.logged(a, "set this member's data aside");
  await operator.serving(a);
  assert.equal((await operator.client(a).get("key"))?.value, "value");
});
