/** The inspection sources on stock etcd: with and without RangeStream, on its files, and as a restricted user. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { processSurroundings } from "../../src/cli/etcdutl/process-surroundings.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { keyHistory } from "../../src/inspect/history.ts";
import { ClusterSource } from "../../src/inspect/source/cluster-source.ts";
import { openSource } from "../../src/inspect/source/open-source.ts";
import { spaceUsage } from "../../src/inspect/space-usage.ts";
import { withClosing } from "../../src/io/closing.ts";
import { checkSource, writeHistory } from "../support/source-contract.ts";
import { missing, reference, startMember, temporaryFolder } from "./reference.ts";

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
    const stopped = await openSource(processSurroundings().environment, options.dataDir);
    await withClosing(stopped, () => checkSource(stopped, history));

    member = await startMember(options);
    client.setEndpoints(member.endpoint);
    // More than etcd sends to a lagging watch at once.
    await Promise.all(Array.from({ length: 2500 }, () => client.put("/a/hot", "x")));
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
