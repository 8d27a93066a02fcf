/** The inspection sources on stock etcd: with and without RangeStream, on its files, and as a restricted user. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { keyHistory } from "../../src/apps/inspect/history.ts";
import { applyImport, planImport } from "../../src/apps/inspect/rewind/import.ts";
import { ClusterSource } from "../../src/apps/inspect/source/cluster-source.ts";
import { openSource } from "../../src/apps/inspect/source/open-source.ts";
import { spaceUsage } from "../../src/apps/inspect/space-usage.ts";
import { exportKeys } from "../../src/apps/inspect/transfer/export.ts";
import { ImportFile } from "../../src/apps/inspect/transfer/import-file.ts";
import { withClosing } from "../../src/base/io/closing.ts";
import { processContext } from "../../src/cli/etcdutl/process-context.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { checkSource, collect, writeHistory } from "../support/source-contract.ts";
import { missing, reference, startMember, temporaryFolder } from "./reference.ts";

/** Long enough for the pages of etcd 3.6 to have windows. */
async function checkLongTransfer(client: EtcdClient): Promise<void> {
  const lines = Array.from({ length: 12_000 }, (_, i) => `{"key":"long/${i}","value":"${i}"}`).sort();
  const file = await ImportFile.read([Buffer.from(lines.join("\n"))]);
  await withClosing(file, async () => applyImport(client, await planImport(new ClusterSource(client), file)));
  const { chunks } = await exportKeys(new ClusterSource(client), { prefix: Buffer.from("long/"), format: "json" });
  assert.deepEqual((await collect(chunks)).join("").split("\n").slice(1, -2), lines);
}

for (const program of ["etcd", "etcd-3.6"] as const) {
  test(`${program} and its data directory are sources`, { skip: missing(program) }, async (t) => {
    const folder = temporaryFolder("inspect");
    const options = { command: [reference(program)!], dataDir: join(folder.path, "data") };
    let member = await startMember(options);
    const client = new EtcdClient({ endpoints: member.endpoint });
    t.after(async () => {
      await client.close();
      await member.stop("SIGKILL");
      folder.remove();
    });
    const history = await writeHistory(client);
    await checkSource(new ClusterSource(client), history);
    await member.stop("SIGKILL");
    const stopped = await openSource(processContext().environment, options.dataDir);
    await withClosing(stopped, () => checkSource(stopped, history));

    member = await startMember(options);
    client.setEndpoints(member.endpoint);
    // More than etcd sends to a lagging watch at once.
    await Promise.all(Array.from({ length: 2500 }, () => client.put("/a/hot", "x")));
    await checkLongTransfer(client);
    const readable = await client.count({ prefix: "/a/" });
    for (const name of ["root", "reader"]) {
      await client.auth.addUser(name, "secret");
      await client.auth.grantRole(name, name);
    }
    await client.put("other", "the newest revision is not the key's");
    await client.auth.enable();
    const login = { endpoints: member.endpoint, auth: { username: "reader", password: "secret" } };
    const restricted = new ClusterSource(new EtcdClient(login), login);
    await withClosing(restricted.client, async () => {
      const { isPartial, total } = await spaceUsage(restricted);
      assert.deepEqual([isPartial, total.keys], [true, readable]);
      assert.equal((await keyHistory(restricted, Buffer.from("/a/hot"))).versions.length, 2500);
      await assert.rejects(keyHistory(restricted, Buffer.from("/c")), { kind: "PermissionDenied" });
    });
  });
}
