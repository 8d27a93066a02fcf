import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, HandClock, OpenGate } from "../../../../test/support/fake-call.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { HealthCheckResponse, ServingStatus } from "../../../base/proto/generated/health.ts";
import { HealthService } from "./health.ts";

test("a rejected health Watch is not retained", () => {
  const service = new HealthService(SILENT_LOGGER);
  const method = service.methods(new OpenGate()).get("/grpc.health.v1.Health/Watch")!;
  assert.ok(method.kind === "stream");
  const [refused, watching] = [new FakeCall(), new FakeCall()];
  for (const call of [refused, watching]) method.open(call);
  refused.onMessage!(Uint8Array.of(0xff));
  watching.onMessage!(new Uint8Array(0));
  const { error } = refused;
  assert.ok(error);
  service.close(etcdError("Stopped"));
  assert.equal(refused.error, error);
  assert.equal(watching.error?.message, "etcdserver: server stopped");
});

test("an unfit member reports NOT_SERVING to checks and to open Watch streams, until it is fit again", () => {
  const clock = new HandClock();
  let isUnfit = false;
  const service = new HealthService(SILENT_LOGGER, { clock, isUnfit: () => isUnfit });
  const methods = service.methods(new OpenGate());
  const [check, watch] = ["Check", "Watch"].map((name) => methods.get(`/grpc.health.v1.Health/${name}`)!);
  assert.ok(check?.kind === "unary" && watch?.kind === "stream");
  const [checking, watching] = [new FakeCall(), new FakeCall()];
  const statuses = ({ sent }: FakeCall): number[] => sent.map((bytes) => HealthCheckResponse.decode(bytes).status);
  watch.open(watching);
  watching.onMessage!(new Uint8Array(0));
  isUnfit = true;
  service.setStatus(ServingStatus.SERVING);
  check.handle(checking, new Uint8Array(0));
  isUnfit = false;
  clock.advance(3000);
  assert.deepEqual(statuses(checking), [ServingStatus.NOT_SERVING]);
  assert.deepEqual(statuses(watching), [ServingStatus.SERVING, ServingStatus.NOT_SERVING, ServingStatus.SERVING]);
});

test("a member that rejects client calls, such as a learner, does not report SERVING", () => {
  const gate = new OpenGate();
  gate.refusal = etcdError("NotSupportedForLearner");
  for (const [path, method] of new HealthService(SILENT_LOGGER).methods(gate)) {
    const call = new FakeCall();
    if (method.kind === "unary") method.handle(call, new Uint8Array(0));
    else method.open(call);
    call.onMessage?.(new Uint8Array(0));
    assert.deepEqual([call.error, call.sent], [gate.refusal, []], path);
  }
});
