import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { cpSync } from "node:fs";
import { test } from "node:test";
import { etcdutl } from "../../../test/support/etcdutl.ts";
import { scratchFolder } from "../../../test/support/scratch-folder.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import { isVouched, requestVouch } from "../../recovery/markers/vouch.ts";
import { startEtcd } from "../../start/index.ts";

test("vouch fails unless a member has asked for it in that very directory", async (t) => {
  const folder = scratchFolder(t);
  const [asking, copy] = ["asking", "copy"].map((name) => ({
    fileSystem: new NodeFileSystem(),
    dirs: { root: `${folder}/${name}` },
  }));
  await (await startEtcd({ dataDir: `${folder}/asking` })).close();
  assert.match((await etcdutl("vouch", `${folder}/asking`)).stderr, /no member has asked/);

  await requestVouch(asking!);
  cpSync(`${folder}/asking`, `${folder}/copy`, { recursive: true });
  assert.equal(await isVouched(asking!), false);
  assert.match((await etcdutl("vouch", `${folder}/copy`)).stderr, /no member has asked/);
  assert.equal((await etcdutl("vouch", `${folder}/asking`)).code, 0);
  await requestVouch(asking!);
  assert.deepEqual([await isVouched(asking!), await isVouched(copy!)], [true, false]);
});

test("under sudo, vouch and defrag leave no file that the member cannot read", {
  skip: process.getuid?.() !== 0 && "needs root",
}, async (t) => {
  const root = `${scratchFolder(t)}/data`;
  await (await startEtcd({ dataDir: root })).close();
  await requestVouch({ fileSystem: new NodeFileSystem(), dirs: { root } });
  execFileSync("chown", ["-R", "1234:1234", root]);
  for (const command of [["defrag", "--data-dir"], ["vouch"]]) {
    assert.equal((await etcdutl(...command, root)).code, 0);
    assert.equal(execFileSync("find", [root, "!", "-uid", "1234"], { encoding: "utf8" }), "", command[0]);
  }
});
