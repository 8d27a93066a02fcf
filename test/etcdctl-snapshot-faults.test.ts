/** `etcdctl snapshot save` on a file system that fails as those of a network do. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { startEtcd } from "../src/server/index.ts";
import { repository } from "./support/repository.ts";
import { SKIP_WITHOUT_PROGRAM } from "./support/server-program.ts";

const STAT_FAILS = `data:text/javascript,${encodeURIComponent(`
  import fs from "node:fs/promises";
  import { syncBuiltinESMExports } from "node:module";
  fs.stat = () => Promise.reject(Object.assign(new Error("stale"), { code: "ESTALE" }));
  syncBuiltinESMExports();
`)}`;

test("a backup ends with the error when the name of its file cannot be looked up", {
  skip: SKIP_WITHOUT_PROGRAM,
}, async (t) => {
  const etcd = await startEtcd();
  t.after(() => etcd.close());
  const path = join(etcd.dataDir, "saved.db");
  const program = ["--import", STAT_FAILS, join(repository, "dist/cli/etcdctl.js")];
  const args = [...program, `--endpoints=127.0.0.1:${etcd.port}`, "snapshot", "save", path];
  await assert.rejects(promisify(execFile)(process.execPath, args, { timeout: 15_000 }), {
    code: 5,
    stderr: `Error: could not open ${path}.part (open ${path}.part: stale file handle)\n`,
  });
});
