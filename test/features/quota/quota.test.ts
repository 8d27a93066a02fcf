/**
 * What --quota-backend-bytes keeps out of the log, and the alarm that follows. A disk that is full:
 * `full-disk.test.ts`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { AlarmType } from "../../../src/base/proto/generated/rpc.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { recordingLogger } from "../../support/collected-log.ts";
import { json, text64 } from "../../support/gateway-client.ts";
import { LocalCluster } from "../../support/local-cluster.ts";
import { until } from "../../support/until.ts";

const requestPut = { key: text64("k"), value: text64("v") };

const KINDS = [
  ["a put", "/v3/kv/put", requestPut],
  ["a transaction with a put", "/v3/kv/txn", { success: [{ requestPut }] }],
  ["a lease", "/v3/lease/grant", { TTL: 100 }],
] as const;

for (const [name, path, request] of [
  ...KINDS,
  ["a transaction with a put in the branch that is not taken", "/v3/kv/txn", { failure: [{ requestPut }] }],
  ["a transaction with a nested put", "/v3/kv/txn", { success: [{ requestTxn: { success: [{ requestPut }] } }] }],
] as const)
  test(`${name} beyond the quota changes nothing, and raises the alarm`, async () => {
    await using etcd = await startEtcd({ config: { quotaBackendBytes: 1 } });
    assert.equal((await json(etcd, path, request)).message, "etcdserver: mvcc: database space exceeded");
    await until(async () => (await json(etcd, "/v3/maintenance/alarm", {})).alarms?.[0].alarm === "NOSPACE");
    const { header, leases } = await json(etcd, "/v3/lease/leases", {});
    assert.deepEqual([header.revision, leases], ["1", undefined]);
  });

for (const [name, path, request] of KINDS)
  test(`${name} beyond the quota is refused only when the alarm is raised: /health must agree with the refusal`, async (t) => {
    const cluster = await LocalCluster.start(2, { quotaBackendBytes: 1 });
    t.after(() => cluster.close());
    const { server, clientUrl } = cluster.members[0]!;
    const { member } = server!.running;
    await json({ clientUrl }, path, request);
    assert.ok(member.state.alarms.isRaised(AlarmType.NOSPACE));
    // Nor does each further refusal cost an entry of the log.
    const propose = t.mock.method(member.proposer, "propose");
    assert.equal((await json({ clientUrl }, path, request)).message, "etcdserver: mvcc: database space exceeded");
    assert.equal(propose.mock.callCount(), 0);
  });

test("the refusal that raises the alarm logs why the quota guard is off", async () => {
  const reasons: unknown[] = [];
  const logger = recordingLogger((message, fields) => {
    if (message === "the quota guard is off, so all writes are refused") reasons.push(fields?.reason);
  });
  await using etcd = await startEtcd({ config: { quotaBackendBytes: 1, quotaGuard: "never" }, logger });
  for (let i = 0; i < 2; i++) await json(etcd, "/v3/kv/put", requestPut);
  assert.deepEqual(reasons, ["--quota-guard is never; set it to kubernetes or always"]);
});
