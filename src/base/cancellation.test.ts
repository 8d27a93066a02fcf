import assert from "node:assert/strict";
import { test } from "node:test";
import { FakeCall } from "../../test/support/fake-call.ts";
import { earlyIfCancelled, whenCancelled } from "./cancellation.ts";

test("cancellation listeners run in order after the existing callback, unless they were removed", () => {
  const call = new FakeCall();
  const notified: string[] = [];
  call.onCancel = () => notified.push("own");
  whenCancelled(call, () => notified.push("first"));
  const forget = whenCancelled(call, () => notified.push("removed"));
  whenCancelled(call, () => notified.push("last"));
  forget();
  call.cancel();
  assert.deepEqual(notified, ["own", "first", "last"]);
});

test("a stream that waits a hundred thousand times does not pile up callbacks", () => {
  const call = new FakeCall();
  let notified = 0;
  for (let i = 0; i < 100_000; i++) whenCancelled(call, () => notified++)();
  call.cancel();
  assert.equal(notified, 0);
});

test("earlyIfCancelled() runs its step once, at its turn or on cancellation, whichever is first", () => {
  for (const isCancelledFirst of [true, false]) {
    const call = new FakeCall();
    let done = 0;
    const events = [earlyIfCancelled(call, () => done++), () => call.cancel()];
    for (const event of isCancelledFirst ? events.reverse() : events) {
      event();
      assert.equal(done, 1);
    }
  }
});
