import assert from "node:assert/strict";
import test from "node:test";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { latin1Bytes } from "../../../base/bytes.ts";
import { LeaseInternalResponse } from "../../../base/proto/generated/lease.ts";
import { LeaseTimeToLiveResponse, ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import {
  decodeInternalLeaseTime,
  decodeLeaseKeys,
  encodeInternalLeaseTime,
  encodeLeaseKeys,
  encodeLeaseTime,
  measureLeaseKeys,
} from "./lease-time.ts";

/** Keys with bytes above 0x7f, and with length prefixes of one and two bytes. */
const KEYS = Array.from({ length: 20_000 }, (_, i) => `${(i * 7919) % 20_000}\xff`.padEnd(i % 200, "x"));

for (const keys of [[], ["a"], KEYS])
  test(`a time-to-live response with ${keys.length} keys encoded in slices equals the generated codec's output`, () => {
    const time = { id: -3n, ttl: -1, grantedTTL: 60 };
    const message = { ...time, keys: keys.map(latin1Bytes) };
    const header = ResponseHeader.create({ clusterId: 1n, revision: 300 });
    const size = wholeJob(measureLeaseKeys(keys, Number.POSITIVE_INFINITY));
    const told = { ...time, keys: wholeJob(encodeLeaseKeys(keys, size)) };
    assert.deepEqual(encodeLeaseTime(told, header), LeaseTimeToLiveResponse.encode({ ...message, header }));
    const internal = encodeInternalLeaseTime(told);
    assert.deepEqual(internal, LeaseInternalResponse.encode({ leaseTimeToLiveResponse: { ...message, header: {} } }));
    assert.deepEqual(decodeInternalLeaseTime(internal), told);
    assert.deepEqual([...decodeLeaseKeys(told.keys)], keys);
  });

test("measureLeaseKeys() stops at the first key beyond the limit", () => {
  assert.equal(wholeJob(measureLeaseKeys(["aa", "bb", "cc", "dd"], 8)), 12);
});

test("a peer's response without a LeaseTimeToLiveResponse decodes to undefined", () => {
  assert.equal(decodeInternalLeaseTime(new Uint8Array(0)), undefined);
});
