/** Profiles and metrics over time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { startEtcd } from "../src/server/index.ts";
import { http1, metric } from "./support/http-client.ts";
import { until } from "./support/until.ts";

test("a profile ends when its client goes away, and the next one can be taken", async () => {
  await using etcd = await startEtcd({ config: { enablePprof: true } });
  for (const name of ["profile", "heap"]) {
    const url = `${etcd.clientUrl}/debug/pprof/${name}`;
    await assert.rejects(fetch(`${url}?seconds=30`, { signal: AbortSignal.timeout(300) }), { name: "TimeoutError" });
    await until(async () => (await http1(`${url}?seconds=0.01`)).status === 200);
  }
});

test("the lag of the event loop is that since the last scrape", async () => {
  await using etcd = await startEtcd();
  const lagSeconds = (): Promise<number> => metric(etcd, "nodejs_eventloop_lag_p99_seconds");
  await lagSeconds();
  await delay(50);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1000);
  await delay(50);
  const stalledSeconds = await lagSeconds();
  assert.ok(stalledSeconds > 0.9, `${stalledSeconds} s`);
  await delay(50);
  assert.ok((await lagSeconds()) < stalledSeconds);
});
