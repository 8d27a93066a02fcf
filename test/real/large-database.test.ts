/**
 * A large database may need more heap than Node's default. The program then restarts itself with a larger heap, under
 * the same process ID.
 */
import assert from "node:assert/strict";
import { readFileSync, truncateSync } from "node:fs";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { SERVER_PROGRAM } from "../support/server-program.ts";
import { ProcessCluster } from "./process-cluster.ts";
import { run } from "./reference.ts";

const skip = totalmem() < 6e9 && "Node takes all it may by itself";

test("a member with a large database gets half of the machine's memory as its heap, unless a size is configured", {
  skip,
  timeout: 120_000,
}, async () => {
  for (const [options, heap] of [
    [[], /--max-old-space-size=\d+/],
    [["--max-old-space-size=900"], /--max-old-space-size=900\0(?!--max-old)/],
  ] as const) {
    const cluster = await ProcessCluster.start(["ours"], { ours: [process.execPath, ...options, SERVER_PROGRAM] });
    try {
      const [member] = cluster.members;
      const commandLine = (): string => readFileSync(`/proc/${member!.process!.pid}/cmdline`, "utf8");
      assert.equal(commandLine().includes("max-old"), options.length > 0, "the database is small yet");
      await cluster.stop(member!, "SIGTERM");
      // Extends the file to the size of about ten million keys. The added part is a hole, and holds no database
      // pages.
      truncateSync(`${member!.dataDir}/member/snap/db`, 2 ** 32);
      await cluster.restart(member!, "SIGTERM");
      assert.match(commandLine(), heap);
      assert.match(commandLine(), /etcd\.js\0--name=m0\0/);
    } finally {
      await cluster.close();
    }
  }
});

test("etcdutl gets the larger heap too when it holds all keys of a large file, and its output is unchanged", {
  skip,
  timeout: 120_000,
}, async (t) => {
  const cluster = await ProcessCluster.start(["ours"]);
  t.after(() => cluster.close());
  const [member] = cluster.members;
  await cluster.stop(member!, "SIGTERM");
  const path = `${member!.dataDir}/member/snap/db`;
  const tell = 'process.on("exit", () => console.error(process.execArgv.slice(1).join()))';
  const etcdutl = [`--import=data:text/javascript,${tell}`, join(dirname(SERVER_PROGRAM), "etcdutl.js")];
  const runAll = () =>
    [["hashkv"], ["snapshot", "status"]].map((words) => run([process.execPath, ...etcdutl, ...words, path]));
  const small = runAll();
  for (const { code, stderr } of small) assert.deepEqual([code, stderr], [0, "\n"]);
  truncateSync(path, 2 ** 32);
  for (const [i, { stdout, stderr }] of runAll().entries()) {
    assert.match(stderr, /^--max-old-space-size=\d+\n$/);
    assert.equal(stdout, small[i]!.stdout);
  }
});
