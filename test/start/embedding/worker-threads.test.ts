/** Members in worker threads, as in test runners that give each file a thread. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../../support/repository.ts";
import { scratchFolder } from "../../support/scratch-folder.ts";

test("the process survives the exit of the only threads that have locked a data directory", (t) => {
  const member = `
    const { startEtcd } = require(${JSON.stringify(join(repository, "dist/server/index.js"))});
    startEtcd({ dataDir: ${JSON.stringify(scratchFolder(t))} }).then((etcd) => etcd.close());`;
  const script = `
    const run = (then) => new worker_threads.Worker(${JSON.stringify(member)}, { eval: true }).on("exit", then);
    run(() => run((code) => console.log("exited with", String(code))));`;
  const { stdout, stderr, signal } = spawnSync(process.execPath, ["-e", script], { encoding: "utf8" });
  assert.deepEqual([stdout, signal], ["exited with 0\n", null], stderr);
});
