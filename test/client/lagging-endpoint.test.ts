/** One of two endpoints lags far behind, and serves serializable reads from its stale data. */
import { type TestContext, test } from "node:test";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { startLocalProxy } from "../support/local-proxy.ts";
import { until } from "../support/until.ts";

/** Two clusters stand for two members: the first has had one write, the second three. */
async function endpoints(t: TestContext): Promise<string[]> {
  const clusters = await Promise.all([LocalCluster.start(1, {}), LocalCluster.start(1, {})]);
  t.after(() => Promise.all(clusters.map((cluster) => cluster.close())));
  const urls = clusters.map(({ members }) => members[0]!.clientUrl);
  for (const [at, keys] of ["a", "abc"].entries()) {
    const client = new EtcdClient({ endpoints: urls[at]! });
    for (const key of keys) await client.put(key, "");
    await client.close();
  }
  return urls;
}

async function untilBothAnswer(client: EtcdClient): Promise<void> {
  const seen = new Set<bigint>();
  await until(async () => seen.add((await client.maintenance.status()).header!.memberId).size === 2, "both answer");
}

test("a proxy with serializable ordering finds the up-to-date member for each of many concurrent reads", async (t) => {
  const proxy = await startLocalProxy(await endpoints(t), { keepsOrder: true });
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}` });
  t.after(() => Promise.all([client.close(), proxy.close()]));
  await untilBothAnswer(client);
  await until(async () => (await client.get("c")) !== undefined, "the newest revision was given");
  const read = async (reader: number): Promise<void> => {
    for (let at = 0; at < 100; at++) await client.get(`${reader}/${at}`, { serializable: true });
  };
  await Promise.all(Array.from({ length: 16 }, (_, reader) => read(reader)));
});
