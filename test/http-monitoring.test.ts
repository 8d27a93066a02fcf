/** Profiles and metrics over time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startEtcd } from "../src/server/index.ts";
import { http1 } from "./support/http-client.ts";
import { until } from "./support/until.ts";

test("a profile ends when its client goes away, and the next one can be taken", async () => {
  await using etcd = await startEtcd({ config: { enablePprof: true } });
  for (const name of ["profile", "heap"]) {
    const url = `${etcd.clientUrl}/debug/pprof/${name}`;
    await assert.rejects(fetch(`${url}?seconds=30`, { signal: AbortSignal.timeout(300) }), { name: "TimeoutError" });
    await until(async () => (await http1(`${url}?seconds=0.01`)).status === 200);
  }
});
