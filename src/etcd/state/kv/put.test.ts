import assert from "node:assert/strict";
import test from "node:test";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { PutRequest } from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import { applyPut } from "./put.ts";

test("a put with ignore_lease on a key whose lease is gone leaves the key without a lease", () => {
  const leases = new MapLeases();
  const store = new Store({ backend: new MemoryBackend(), leases, crc32c });
  leases.keys.set(7n, new Set());
  const key = utf8("k");
  applyPut(store, PutRequest.create({ key, lease: 7n }), undefined);
  // Simulate a restart from a database that lost the lease but kept its key.
  leases.keys.delete(7n);
  leases.forget("k");
  applyPut(store, PutRequest.create({ key, value: key, ignoreLease: true }), undefined);
  const { lease, value } = KeyValue.decode(store.get("k", store.revision)!);
  assert.deepEqual({ lease, value }, { lease: 0n, value: key });
});
