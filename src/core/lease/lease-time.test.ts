import assert from "node:assert/strict";
import test from "node:test";
import { cpuMs } from "../../../test/support/cpu-time.ts";
import { wholeJob } from "../../../test/support/whole-job.ts";
import { latin1Bytes } from "../../base/bytes.ts";
import { LeaseInternalResponse } from "../../proto/generated/lease.ts";
import { LeaseTimeToLiveResponse, ResponseHeader } from "../../proto/generated/rpc.ts";
import {
  decodeInternalLeaseTime,
  decodeLeaseKeys,
  encodeInternalLeaseTime,
  encodeLeaseKeys,
  encodeLeaseTime,
} from "./lease-time.ts";

/** Out of order, with bytes above 0x7f and lengths of one and two bytes. */
const KEYS = Array.from({ length: 20_000 }, (_, i) => `${(i * 7919) % 20_000}\xff`.padEnd(i % 200, "x"));

for (const keys of [[], ["a"], KEYS])
  test(`a time to live with ${keys.length} keys made in slices is what the message's own codec writes, keys in byte order`, () => {
    const time = { id: -3n, ttl: -1, grantedTTL: 60 };
    const message = { ...time, keys: [...keys].sort().map(latin1Bytes) };
    const header = ResponseHeader.create({ clusterId: 1n, revision: 300 });
    const told = { ...time, keys: wholeJob(encodeLeaseKeys(new Set(keys))) };
    assert.deepEqual(encodeLeaseTime(told, header), LeaseTimeToLiveResponse.encode({ ...message, header }));
    const internal = encodeInternalLeaseTime(told);
    assert.deepEqual(internal, LeaseInternalResponse.encode({ leaseTimeToLiveResponse: { ...message, header: {} } }));
    assert.deepEqual(decodeInternalLeaseTime(internal), told);
    assert.deepEqual([...decodeLeaseKeys(told.keys)], [...keys].sort());
  });

test("long keys that differ in the middle take no longer than others", () => {
  const same = "s".repeat(30_000);
  const startMs = cpuMs();
  const keys = encodeLeaseKeys([`${same}${"b".repeat(30_000)}`, `${same}${"a".repeat(30_000)}`]).next();
  assert.equal(keys.done, true);
  assert.ok(cpuMs() - startMs < 3000, "quadratic work");
});

test("an answer of a peer without a lease inside is none", () => {
  assert.equal(decodeInternalLeaseTime(new Uint8Array(0)), undefined);
});
