/** Tests closing a client while calls wait between attempts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../../../test/support/free-port.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import type { EtcdError } from "../errors.ts";
import { EtcdClient } from "../etcd-client.ts";

test("close() ends the delays between attempts", async () => {
  const client = new EtcdClient({ endpoints: `127.0.0.1:${await freePort()}`, retryDelayMs: 20_000 });
  const calls = [client.get("key"), client.entries({ prefix: "" }).next(), client.leases.keepAliveOnce(1n)];
  const kinds = calls.map((call) => call.catch((error: EtcdError) => error.kind));
  await delay(200);
  await client.close();
  const late = delay(5000, "waits", { ref: false });
  assert.deepEqual(
    await Promise.all(kinds.map((kind) => Promise.race([kind, late]))),
    calls.map(() => "ClientClosed"),
  );
});

test("close() from a watch's disconnect listener leaves no timer", async (t) => {
  const client = new EtcdClient({ endpoints: `127.0.0.1:${await freePort()}` });
  const watcher = client.watch("key").on("error", () => undefined);
  const setTimer = t.mock.method(NodeClock.prototype, "setTimer");
  await new Promise<void>((resolve) =>
    watcher.once("disconnected", () => {
      resolve(client.close());
      setTimer.mock.resetCalls();
    }),
  );
  assert.equal(setTimer.mock.callCount(), 0);
});
