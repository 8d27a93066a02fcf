/**
 * Writes that touch a few keys with large values run in steps, like those with many keys, and have the same result as
 * in one step.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { CountingBackend } from "../../../../test/support/memory-backend.ts";
import { MapTokenKeeper } from "../../../../test/support/token-keeper.ts";
import { equalBytes, utf8 } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { DeleteRangeRequest, LeaseRevokeRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { AlarmStore } from "../alarm/alarm-store.ts";
import { AuthStore } from "../auth/auth-store.ts";
import { EncodedChunks, inOneBuffer } from "../kv/encoded-chunks.ts";
import { ResponseHeaderEncoder } from "../kv/response-header.ts";
import { Lessor } from "../lease/lessor.ts";
import { RaftCluster } from "../membership/cluster.ts";
import { Store } from "../mvcc/store.ts";
import { Applier } from "./applier.ts";
import { BackendQuota } from "./quota-cost.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "./raft-request.ts";

const KEYS = Array.from({ length: 40 }, (_, i) => `k${10 + i}`);
const VALUE_BYTES = 300_000;
/** Four values make a megabyte. The last chunk of a range shares its step with the first slice of a deletion. */
const VALUES_PER_STEP = 4 + 1;
const ALL = { key: utf8("k"), rangeEnd: utf8("l") };
const LEASE = 7n;

/**
 * `valuesMax` is the largest number of values that one step read, or of events that it passed to the watch hub, which
 * may read their previous values.
 */
function applied(payload: Uint8Array, keysPerStep: number) {
  const backend = new CountingBackend();
  const lessor = new Lessor({ backend, minTtlSeconds: 2, checkpointIntervalMs: 1000 });
  const store = new Store({ backend, leases: lessor, crc32c });
  const applier = new Applier({
    store,
    lessor,
    auth: new AuthStore(backend, new MapTokenKeeper()),
    alarms: new AlarmStore(backend),
    cluster: new RaftCluster({ localId: 1n, clusterId: 1n, backend }),
    quota: new BackendQuota(-1),
    keysPerStep,
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }),
  });
  lessor.grant(LEASE, 60, 0);
  store.beginWrite();
  for (const [i, key] of KEYS.entries()) store.put(key, utf8(key), new Uint8Array(VALUE_BYTES).fill(i), LEASE);
  store.endWrite();
  const request = new RaftRequestReader();
  request.read(payload);
  for (let valuesMax = 0, told = 0; ;) {
    backend.reads = 0;
    const { isUnfinished, events, response } = applier.apply(request, payload, true, { index: 1, nowMs: 0 });
    valuesMax = Math.max(valuesMax, backend.reads, isUnfinished ? events.length : events.length - told);
    told += events.length;
    if (!isUnfinished)
      return { valuesMax, response: response!, changes: itemsOf(events).map(({ kv }) => kv), counts: store.counts };
  }
}

type Ops = NonNullable<Parameters<typeof TxnRequest.encode>[0]["success"]>;
const txn = (success: Ops): [RequestField, Uint8Array] => [RequestField.Txn, TxnRequest.encode({ success })];
const put = (key: string) => ({ requestPut: { key: utf8(key), value: utf8("new") } });
const get = (key: string, more = {}) => ({ requestRange: { key: utf8(key), ...more } });
const gets = KEYS.map((key) => get(key));

const WRITES: Readonly<Record<string, [RequestField, Uint8Array]>> = {
  "a deletion": [RequestField.DeleteRange, DeleteRangeRequest.encode(ALL)],
  "a deletion with old values": [RequestField.DeleteRange, DeleteRangeRequest.encode({ ...ALL, prevKv: true })],
  "the end of a lease": [RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id: LEASE })],
  "a list between puts": txn([put("x"), { requestRange: ALL }, put("y")]),
  "gets, also of keys that were just written": txn([
    put("k11"),
    { requestDeleteRange: { key: utf8("k12") } },
    ...gets,
    get("none"),
    put("k13"),
  ]),
  "gets with options": txn([
    put("k11"),
    ...gets,
    ...[{ countOnly: true }, { keysOnly: true }, { limit: 1 }, { minModRevision: 9 }, { revision: 1 }].map((more) =>
      get("k10", more),
    ),
    get("k11", { revision: 2 }),
  ]),
  "nested transactions": txn([
    { requestTxn: { success: [{ requestRange: ALL }, { requestTxn: {} }] } },
    {
      requestTxn: {
        compare: [{ key: utf8("none"), version: 1 }],
        failure: [{ requestDeleteRange: { ...ALL, prevKv: true } }, put("x")],
      },
    },
  ]),
};

for (const [name, [field, body]] of Object.entries(WRITES))
  test(`a step handles about a megabyte of values: ${name}`, () => {
    const payload = encodeRaftRequest(field, body, 1n);
    const atOnce = applied(payload, Number.POSITIVE_INFINITY);
    const { valuesMax, response, changes, counts } = applied(payload, 500);
    assert.ok(atOnce.valuesMax > 30 && valuesMax <= VALUES_PER_STEP, `${atOnce.valuesMax} and ${valuesMax}`);
    const chunks = response instanceof EncodedChunks ? response.chunks : [response];
    for (const { length } of chunks.filter((chunk) => chunk instanceof Uint8Array))
      assert.ok(length < VALUES_PER_STEP * VALUE_BYTES, "nothing was joined");
    assert.equal(response.length, atOnce.response.length);
    assert.ok(equalBytes(inOneBuffer(response), inOneBuffer(atOnce.response)));
    assert.deepEqual(changes, atOnce.changes);
    assert.deepEqual(counts, atOnce.counts);
  });
