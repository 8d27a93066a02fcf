/** A data directory that etcd wrote is damaged, and etcd serves what is rebuilt or salvaged from it. */
import assert from "node:assert/strict";
import { cpSync, rmSync } from "node:fs";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { freePort } from "../support/free-port.ts";
import { editFile, PAGE, spoilBranches, spoilPages } from "../support/salvage.ts";
import { missing, mustRun, reference, startMember, temporaryFolder } from "./reference.ts";

test("etcd opens a rebuilt and a salvaged database", { skip: missing("etcd", "bbolt") }, async (t) => {
  const { path, remove } = temporaryFolder("salvage");
  t.after(remove);
  const peerPort = await freePort();
  const peerUrl = `http://127.0.0.1:${peerPort}`;
  async function serve<T>(dataDir: string, use: (client: EtcdClient) => Promise<T>): Promise<T> {
    const member = await startMember({ command: [reference("etcd")!], dataDir, peerPort });
    const client = new EtcdClient({ endpoints: `127.0.0.1:${member.clientPort}`, timeoutMs: 60_000 });
    try {
      return await use(client);
    } finally {
      await client.close();
      await member.stop();
    }
  }
  const written = (at: number): string => `value-${at}-`.padEnd(500, "x");
  const all = Array.from({ length: 100 }, (_, at) => at);
  const keysServedFrom = (dataDir: string): Promise<number> => {
    assert.match(mustRun("bbolt", "check", `${dataDir}/member/snap/db`), /OK/);
    return serve(dataDir, async (client) => {
      await client.put("later", "write");
      const found = await Promise.all(all.map((at) => client.get(`/k/${at}`)));
      for (const at of all) assert.equal(found[at]?.value ?? written(at), written(at));
      return found.filter(Boolean).length;
    });
  };
  await serve(`${path}/old`, async (client) => {
    for (const at of all) await client.put(`/k/${at}`, written(at));
  });
  const database = `${path}/old/member/snap/db`;
  spoilPages(database, "value-50-");
  spoilBranches(database);
  cpSync(database, `${path}/only.db`);
  const member = ["--name=default", `--initial-advertise-peer-urls=${peerUrl}`];

  assert.equal((await etcdutl("recover", `${path}/old`, `--data-dir=${path}/rebuilt`, ...member, "--yes")).stderr, "");
  assert.equal(await keysServedFrom(`${path}/rebuilt`), 100);

  const restore = [`--data-dir=${path}/salvaged`, ...member, `--initial-cluster=default=${peerUrl}`, "--salvage"];
  for (const hasRoot of [true, false]) {
    if (!hasRoot) {
      editFile(`${path}/only.db`, (bytes) => bytes.fill(0, 0, 2 * PAGE));
      spoilPages(`${path}/only.db`, "authUsers");
    }
    rmSync(`${path}/salvaged`, { recursive: true, force: true });
    const { stderr } = await etcdutl("snapshot", "restore", `${path}/only.db`, ...restore);
    const [, from, to = from] = /Lost revisions, [^:]*: (\d+)(?: to (\d+))?/.exec(stderr) ?? assert.fail(stderr);
    assert.ok(Number(to) - Number(from) < 8, stderr);
    assert.equal(await keysServedFrom(`${path}/salvaged`), 99 - (Number(to) - Number(from)));
  }
});
