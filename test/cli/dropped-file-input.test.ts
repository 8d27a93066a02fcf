/** `etcdutl` refuses input that it would drop before it writes, and fails on files that it cannot use (ADR 0071). */
import assert from "node:assert/strict";
import { readdirSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { EtcdClient } from "../../src/client/index.ts";
import { startEtcd } from "../../src/start/index.ts";
import { etcdutl } from "../support/etcdutl.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const RESTORE = "snapshot restore s.db --data-dir=new";
const RECOVER = "recover old --data-dir=new --name=m --initial-advertise-peer-urls=http://127.0.0.1:1 --yes";

const REFUSALS: Readonly<Record<string, readonly (readonly [line: string, code: number, message: RegExp])[]>> = {
  "surplus arguments": [
    ["defrag --data-dir=old other", 128, /takes none/],
    ["migrate --data-dir=old --target-version=3.6 --force false", 128, /takes none/],
    [`${RESTORE} --skip-hash-check false`, 128, /exactly one argument/],
    ["verify old s.db", 128, /exactly one/],
  ],
  "an empty value, as from an unset shell variable": [
    ["snapshot restore s.db --data-dir=", 128, /--data-dir is empty/],
    ["snapshot restore s.db --member=default --data-dir=", 128, /--data-dir is empty/],
    ["backup restore . --data-dir=", 128, /--data-dir is empty/],
    ["recover old --member=default --data-dir= --yes", 128, /--data-dir is empty/],
    ["backup restore . --data-dir=new --history=", 128, /--history is empty/],
    ["backup verify . --history=", 128, /--history is empty/],
  ],
  "a second value that reads as a list": [
    [`${RESTORE} --initial-cluster=b=http://b:1 --initial-cluster=default=http://localhost:2380`, 1, /given twice/],
    [`${RESTORE} --member=other --member=default`, 1, /given twice/],
    ["defrag --data-dir=other --data-dir=old", 1, /given twice/],
    ["backup prune . --history=a --history=b --yes", 1, /given twice/],
    [`${RECOVER} --backup-url=a --backup-url=`, 1, /given twice/],
  ],
  "a flag that would have no effect": [
    [`${RESTORE} --mark-compacted=false`, 128, /--mark-compacted=false would have no effect/],
    [`${RESTORE} --member=default --bump-revision=0 --mark-compacted`, 128, /=true would have no effect/],
    ["backup restore . --output=new.db --initial-cluster=a=http://a:1", 128, /cannot be combined/],
    ["backup check . --identity=key", 128, /does not use --identity/],
    [`${RECOVER} --identity=key`, 128, /--identity needs --backup-url/],
    [`${RESTORE} --member=default -w json`, 4, /unsupported output format/],
    [`${RECOVER} -w json`, 4, /unsupported output format/],
    ["verify old -w json", 4, /unsupported output format/],
    ["hashkv s.db --rev=-1", 128, /must not be negative/],
  ],
};

test("etcdutl refuses input that it would drop, and writes nothing", async (t) => {
  const before = process.cwd();
  t.after(() => process.chdir(before));
  process.chdir(scratchFolder(t));
  {
    await using etcd = await startEtcd({ dataDir: "old" });
    await using client = new EtcdClient({ endpoints: etcd.clientUrl });
    const chunks: Uint8Array[] = [];
    for await (const chunk of client.maintenance.snapshot()) chunks.push(chunk);
    writeFileSync("s.db", Buffer.concat(chunks));
  }
  for (const [kind, refusals] of Object.entries(REFUSALS))
    await t.test(kind, async () => {
      for (const [line, exitCode, message] of refusals) {
        const { code, stdout, stderr } = await etcdutl(...line.split(" "));
        assert.match(stderr, message, line);
        assert.deepEqual([code, stdout, readdirSync(".").sort()], [exitCode, "", ["old", "s.db"]], line);
      }
    });

  await t.test("a wrapper may pass defaults, repeat a value, or override the output directory", async () => {
    const defaults = "--wal-dir= --bump-revision=0 --mark-compacted=false -w json";
    const cluster = "--initial-cluster=default=http://localhost:2380";
    const line = `${RESTORE} ${defaults} ${cluster} ${cluster} --data-dir=last`;
    assert.equal((await etcdutl(...line.split(" "))).code, 0);
    assert.deepEqual(readdirSync(".").sort(), ["last", "old", "s.db"]);
  });

  await t.test("verify fails on the directory of an unfinished restore", async () => {
    assert.equal((await etcdutl("verify", "last")).code, 0);
    writeFileSync("last/restore.unfinished", "set-aside/restore-1\n");
    const { code, stdout } = await etcdutl("verify", "last");
    assert.match(stdout, /a restore has failed here/);
    assert.equal(code, 1);
  });

  await t.test("defrag and migrate fail on an emptied database, and create no new one", async () => {
    truncateSync("old/member/snap/db");
    for (const command of [["defrag"], ["migrate", "--target-version=3.6"]]) {
      const { code, stderr } = await etcdutl(...command, "--data-dir=old");
      assert.match(stderr, /holds no data/);
      assert.deepEqual([code, statSync("old/member/snap/db").size], [1, 0]);
    }
  });
});
