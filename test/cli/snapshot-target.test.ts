/** Which member `snapshot save` asks, and which files it replaces. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { copyFileSync, linkSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { freePort } from "../support/free-port.ts";
import { LocalCluster } from "../support/local-cluster.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";
import { SKIP_WITHOUT_PROGRAM as skip } from "../support/server-program.ts";
import { until } from "../support/until.ts";

function etcdctl(cwd: string, urls: string[], command: string) {
  const args = [`${repository}/dist/cli/etcdctl.js`, ...command.split(" ")];
  return promisify(execFile)(process.execPath, args, { cwd, env: { ETCDCTL_ENDPOINTS: urls.join(), TMPDIR: cwd } });
}

test("of several endpoints, the one with the newest data is saved, and a failure replaces no file", {
  skip,
}, async (t) => {
  const cwd = scratchFolder(t);
  const cluster = await LocalCluster.start(3, {});
  t.after(() => cluster.close());
  const [a, b, c] = cluster.members.map(({ clientUrl }) => clientUrl) as [string, string, string];
  const urls = [`http://127.0.0.1:${await freePort()}`, c, a];
  const { member } = cluster.members[2]!.server!.running;
  await member.linearizableRead();
  t.mock.method(member.raft, "step", () => undefined);
  await using client = new EtcdClient({ endpoints: [a, b], timeoutMs: 60_000 });
  await until(() => client.put("k", "newest").then(Boolean, () => false), "the other two commit", 60_000);
  await cluster.members[0]!.server!.running.member.linearizableRead();
  const valueIn = async (file: string) => (await etcdctl(cwd, urls, `get k --from=${file}`)).stdout;

  assert.match((await etcdctl(cwd, urls, "snapshot save backup.db")).stdout, /^Snapshot saved at backup.db/);
  assert.equal(await valueIn("backup.db"), "k\nnewest\n");
  const confirmed = readFileSync(`${cwd}/backup.db`);

  await cluster.stopMember(1);
  writeFileSync(`${cwd}/empty.db`, "");
  const failure = (place: string) => ({ code: 1, stderr: new RegExp(`written to ${place}, but may lack`) });
  await Promise.all([
    assert.rejects(etcdctl(cwd, urls, "snapshot save backup.db"), failure("backup.db.unconfirmed-\\d+")),
    // As mktemp leaves it.
    assert.rejects(etcdctl(cwd, urls, "snapshot save empty.db"), failure("empty.db")),
  ]);
  assert.deepEqual(readFileSync(`${cwd}/backup.db`), confirmed);
  assert.equal(await valueIn(readdirSync(cwd).find((name) => name.includes("unconfirmed"))!), "k\nnewest\n");
});

test("a member's own files are not replaced, whatever they are called, but a copy of one is", { skip }, async (t) => {
  const cwd = scratchFolder(t);
  await (await startEtcd({ dataDir: `${cwd}/stopped` })).close();
  await using etcd = await startEtcd({ dataDir: `${cwd}/running` });
  symlinkSync("stopped/member/snap", `${cwd}/link`);
  // As a bind mount shows it in a container.
  linkSync(`${cwd}/running/member/snap/db`, `${cwd}/mounted`);
  const before = readFileSync(`${cwd}/stopped/member/snap/db`);
  const segment = `stopped/member/wal/${readdirSync(`${cwd}/stopped/member/wal`).find((name) => name.endsWith(".wal"))}`;
  for (const path of ["stopped/member/snap/db", "link/db", "mounted", segment])
    await assert.rejects(etcdctl(cwd, [etcd.clientUrl], `snapshot save ${path}`), {
      code: 5,
      stderr: /holds a member's data/,
    });
  assert.deepEqual(readFileSync(`${cwd}/stopped/member/snap/db`), before);

  copyFileSync(`${cwd}/stopped/member/snap/db`, `${cwd}/copy.db`);
  for (const path of ["copy.db", "running/snapshot.db"])
    assert.match((await etcdctl(cwd, [etcd.clientUrl], `snapshot save ${path}`)).stdout, /^Snapshot saved/);
});
