/**
 * A proxy with --experimental-leasing-prefix has two routes to one member, and one stops responding, as a paused member
 * does.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Timer } from "../../../src/base/io/clock.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { CutProxy } from "../../support/cut-proxy.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";
import { until } from "../../support/until.ts";

/** A clock on which timers of ten seconds take one. */
class HastyClock extends NodeClock {
  override setTimer(delayMs: number, callback: () => void): Timer {
    return super.setTimer(delayMs / 10, callback);
  }
}

test("an owner whose watch is on an unresponsive endpoint still learns that its key is being revoked", async () => {
  await using etcd = await startEtcd();
  const [first, second] = [await CutProxy.start(etcd.port), await CutProxy.start(etcd.port)];
  second.refuses = true;
  const leasing = { leasingPrefix: "lk/" };
  const ways = [first, second].map((way) => `127.0.0.1:${way.port}`);
  const owner = await startLocalProxy(ways, leasing, SILENT_LOGGER, new HastyClock());
  const other = await startLocalProxy([etcd.clientUrl], leasing);
  const reader = new EtcdClient({ endpoints: `127.0.0.1:${owner.port}` });
  const writer = new EtcdClient({ endpoints: `127.0.0.1:${other.port}` });
  try {
    await until(async () => {
      await reader.get("k");
      return (await writer.range({ prefix: "lk/" })).count === 1;
    });
    second.refuses = false;
    first.freeze();
    await writer.put("k", "new", { timeoutMs: 25_000 });
    assert.equal((await reader.get("k"))?.value, "new");
  } finally {
    for (const each of [reader, writer, owner, other, first, second]) await each.close();
  }
});
