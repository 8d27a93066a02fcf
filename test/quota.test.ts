/** What --quota-backend-bytes keeps out of the log, and the alarm that follows. A disk that is full: `full-disk.test.ts`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../src/server/index.ts";
import { json, text64 } from "./support/gateway-client.ts";
import { until } from "./support/until.ts";

const requestPut = { key: text64("k"), value: text64("v") };

for (const [name, path, request] of [
  ["a put", "/v3/kv/put", requestPut],
  ["a transaction with a put", "/v3/kv/txn", { success: [{ requestPut }] }],
  ["a transaction with a put in the branch that is not taken", "/v3/kv/txn", { failure: [{ requestPut }] }],
  ["a transaction with a nested put", "/v3/kv/txn", { success: [{ requestTxn: { success: [{ requestPut }] } }] }],
  ["a lease", "/v3/lease/grant", { TTL: 100 }],
] as const)
  test(`${name} beyond the quota changes nothing, and raises the alarm`, async () => {
    await using etcd = await startEtcd({ config: { quotaBackendBytes: 1 } });
    assert.equal((await json(etcd, path, request)).message, "etcdserver: mvcc: database space exceeded");
    await until(async () => (await json(etcd, "/v3/maintenance/alarm", {})).alarms?.[0].alarm === "NOSPACE");
    const { header, leases } = await json(etcd, "/v3/lease/leases", {});
    assert.deepEqual([header.revision, leases], ["1", undefined]);
  });
