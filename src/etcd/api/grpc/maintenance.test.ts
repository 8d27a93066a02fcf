import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeCall, OpenGate } from "../../../../test/support/fake-call.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { type MaintenanceServer, maintenanceMethods } from "./maintenance.ts";

test("Snapshot stops reading once its call has failed, as when the client requires a leader", async () => {
  let piecesRead = 0;
  let failWhen = (_pieces: number): void => undefined;
  const closed = new Promise<void>((resolve) => {
    const server: Partial<MaintenanceServer> = {
      snapshot: async () => ({
        totalBytes: 1000,
        storageVersion: "3.7.0",
        chunks: (async function* () {
          while (piecesRead < 1000) {
            failWhen(++piecesRead);
            yield new Uint8Array(1);
          }
        })(),
        digest: () => new Uint8Array(32),
        close: resolve,
      }),
    };
    const method = maintenanceMethods(new OpenGate(), server as MaintenanceServer).get(
      "/etcdserverpb.Maintenance/Snapshot",
    )!;
    assert.ok(method.kind === "stream");
    const call = new FakeCall();
    failWhen = (chunks) => {
      if (chunks === 3) call.fail(etcdError("NoLeader"));
    };
    method.open(call);
    call.onHalfClose!();
  });
  await closed;
  assert.equal(piecesRead, 3);
});

test("a learner serves Status and Defragment", () => {
  class LearnerGate extends OpenGate {
    override admitUnary(_call?: unknown, learnerMay = false) {
      return learnerMay ? undefined : etcdError("NotSupportedForLearner");
    }
  }
  const served: string[] = [];
  for (const [path, method] of maintenanceMethods(new LearnerGate(), {} as MaintenanceServer)) {
    if (method.kind !== "unary") continue;
    const call = new FakeCall();
    method.handle(call, new Uint8Array(0));
    if (call.error === undefined) served.push(path);
  }
  assert.deepEqual(served, ["/etcdserverpb.Maintenance/Status", "/etcdserverpb.Maintenance/Defragment"]);
});

for (const [name, atOnce] of [
  ["Hash", 2],
  ["HashKV", 2],
  ["Snapshot", 4],
] as const) {
  test(`at most ${atOnce} calls of ${name} run concurrently, and those cancelled in the queue never start`, async () => {
    const ends: (() => void)[] = [];
    const work = (): Promise<never> => new Promise((_resolve, reject) => ends.push(() => reject(new Error("done"))));
    const chunks = { [Symbol.asyncIterator]: () => ({ next: work }) };
    const snapshot = async () => ({ storageVersion: "", chunks, close: () => undefined });
    const server = { hash: work, hashKv: work, snapshot } as unknown as MaintenanceServer;
    const method = maintenanceMethods(new OpenGate(), server).get(`/etcdserverpb.Maintenance/${name}`)!;
    const calls = Array.from({ length: 20 }, () => new FakeCall());
    for (const call of calls) {
      if (method.kind === "unary") method.handle(call, new Uint8Array(0));
      else method.open(call);
      call.onHalfClose?.();
    }
    await nextTurn();
    assert.equal(ends.length, atOnce);
    for (const call of calls.slice(0, -1)) call.cancel();
    for (const end of ends) {
      end();
      await nextTurn();
    }
    assert.equal(ends.length, atOnce + 1);
    assert.equal(calls.at(-1)!.error?.message, "done");
  });
}
