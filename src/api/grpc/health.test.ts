import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall, OpenGate } from "../../../test/support/fake-call.ts";
import { etcdError } from "../../base/errors/etcd-error.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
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
