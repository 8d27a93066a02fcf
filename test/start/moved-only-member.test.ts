/** The only member raises its revision on a copy of its directory. Its watchers and its standby go on. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { until } from "../support/until.ts";

test("after a move, the key history can be read, and a watcher and a standby get the next write", async (t) => {
  const [folder, port] = [scratchFolder(t), await freePort()];
  let source = await startEtcd({ port, dataDir: `${folder}/old` });
  t.after(() => source.close());
  await using client = new EtcdClient({ endpoints: [source.clientUrl], timeoutMs: 60_000 });
  await client.put("a", "1");
  await client.put("a", "2");
  await using standby = await startEtcd({ config: { follow: [source.clientUrl] } });
  await using copy = new EtcdClient({ endpoints: [standby.clientUrl], timeoutMs: 60_000 });
  const events: string[] = [];
  client.watch({ prefix: "" }, { startRevision: 2 }).on("put", ({ kv }) => events.push(`${kv.key}=${kv.value}`));
  await until(() => events.length === 2);

  await source.close();
  cpSync(`${folder}/old`, `${folder}/new`, { recursive: true });
  source = await startEtcd({ port, dataDir: `${folder}/new` });
  await until(
    async () => (await copy.maintenance.status()).header!.revision > 3,
    "the standby has the raised revision",
    60_000,
  );
  await client.put("b", "3");
  await until(async () => (await copy.get("b")) !== undefined, "the standby has the write", 60_000);
  await until(() => events.length > 2, "the watcher has the write", 60_000);
  assert.deepEqual(events, ["a=1", "a=2", "b=3"]);
  assert.equal((await client.get("a", { revision: 2 }))?.value, "1");
});
