import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import { OutcomeHistograms } from "../metrics/outcome-histograms.ts";
import { type PendingRequest, PendingRequests } from "./pending-requests.ts";
import { RequestIdGenerator } from "./request-id.ts";

test("expire() fails the oldest requests first, and keeps those that have not timed out", () => {
  const pending = new PendingRequests(100, new OutcomeHistograms([1]));
  const log: string[] = [];
  for (const [suffix, start] of [
    [1, 0],
    [2, 50],
    [3, 90],
  ] as const) {
    pending.add(suffix, start, { settle: (_response, error) => log.push(`${suffix}:${error?.kind}`) });
  }
  assert.equal(
    pending.expire(150, () => etcdError("Timeout")),
    2,
  );
  assert.deepEqual(log, ["1:Timeout", "2:Timeout"]);
  assert.equal(pending.take(1), undefined);
  pending.take(3)?.request.settle(new Uint8Array(1), undefined);
  assert.deepEqual(log, ["1:Timeout", "2:Timeout", "3:undefined"]);
  assert.equal(pending.size, 0);
});

test("failed requests are recorded in the metrics with the time that their callers waited", () => {
  const seconds = new OutcomeHistograms<string>([1, 10]);
  const pending = new PendingRequests(7000, seconds);
  const request: PendingRequest = { settle: () => undefined };
  pending.add(1, 0, request, RequestField.Put);
  pending.add(2, 0, request);
  assert.equal(
    pending.expire(7000, () => etcdError("Timeout")),
    2,
  );
  const observed = [...seconds].map(({ kind, success, histogram }) => [kind, success, histogram.sum]);
  assert.deepEqual(observed, [["Put", false, 7]]);
});

test("the table never settles a request that was removed with take()", () => {
  const pending = new PendingRequests(100, new OutcomeHistograms([1]));
  pending.add(1, 0, { settle: () => assert.fail("settled") });
  assert.equal(pending.take(1)?.id, 1);
  pending.close(etcdError("Stopped"));
});

test("close() fails both pending requests and those added later", () => {
  const pending = new PendingRequests(100, new OutcomeHistograms([1]));
  const log: string[] = [];
  const request = (name: string): PendingRequest => ({
    settle: (_response, error) => log.push(`${name}:${error?.kind}`),
  });
  pending.add(1, 0, request("before"));
  pending.close(etcdError("Stopped"));
  pending.add(2, 0, request("after"));
  assert.deepEqual(log, ["before:Stopped", "after:Stopped"]);
  assert.equal(pending.size, 0);
});

test("a request ID holds the member's low 16 bits and counts upward", () => {
  const ids = new RequestIdGenerator(0x8e9e05c52164694dn, 1_700_000_000_000);
  const suffix = ids.next();
  const a = ids.id(suffix);
  const b = ids.id(ids.next());
  assert.equal(a >> 48n, 0x694dn);
  assert.equal(b, a + 1n);
  assert.equal(Number(a & 0xffffffffffffn), suffix);
});

test("a member that restarts a millisecond later reuses none of the first 256 request IDs of its previous run", () => {
  const before = new RequestIdGenerator(1n, 1_700_000_000_000);
  const last = Math.max(...Array.from({ length: 256 }, () => before.next()));
  assert.ok(new RequestIdGenerator(1n, 1_700_000_000_001).next() > last);
});
