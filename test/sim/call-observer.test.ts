/** The observer reports each call once, with its real outcome, also when the client does not wait for it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import { KVService } from "../../src/base/proto/generated/rpc.ts";
import type { FinishedCall } from "../../src/etcd/api/observer/finished-call.ts";
import { observeCalls } from "../../src/etcd/api/observer/observe-calls.ts";
import type { UnaryMethod } from "../../src/wire/grpc/server-call.ts";
import { FakeCall } from "../support/fake-call.ts";
import { clusterOf } from "./serving-cluster.ts";

async function cancelledPut(outcomeWaitMs: number): Promise<FinishedCall[]> {
  const { cluster, leader } = await clusterOf(1, 1, {}, { busy: false });
  const { methods, member } = leader.running!;
  const seen: FinishedCall[] = [];
  const observer = (call: FinishedCall): void => void seen.push(call);
  const observed = observeCalls(methods, { observer, clock: member.clock, txnOpsMax: 128, outcomeWaitMs });
  const call = new FakeCall();
  Object.assign(call.connection, { tls: { authorized: true, peerCommonName: "app" } });
  leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 500 });
  const { path, request } = KVService.put;
  (observed.methods.get(path) as UnaryMethod).handle(call, request.encode({ key: utf8("k") }));
  await cluster.run(50);
  assert.equal(seen.length, 0);
  call.cancelled = true;
  call.onCancel?.();
  await cluster.run(3000);
  observed.stop();
  return seen;
}

test("a write that commits after its client has left is reported with its revision", async () => {
  const seen = await cancelledPut(1000);
  assert.deepEqual(
    seen.map(({ code, revision, certificate }) => [code, revision, certificate]),
    [[GrpcCode.OK, 2, "app"]],
  );
  assert.ok(seen[0]!.durationMs >= 500);
});

test("a cancelled write without a timely outcome is reported as cancelled, with its key", async () => {
  const seen = await cancelledPut(100);
  assert.deepEqual(
    seen.map(({ code, keys }) => [code, keys[0]?.key]),
    [[GrpcCode.Canceled, "k"]],
  );
});
