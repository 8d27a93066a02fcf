import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../test/support/server-program.ts";

test("the etcd launcher runs its subcommands", { skip: SKIP_WITHOUT_PROGRAM }, () => {
  const ran = spawnSync(process.execPath, [SERVER_PROGRAM, "gateway", "--help"], { encoding: "utf8" });
  assert.deepEqual([ran.status, ran.stderr], [0, ""]);
  assert.match(ran.stdout, /gateway \[command\]/);
});

test("scripts and monitors find a server by the name etcd, and by its command line", {
  skip: SKIP_WITHOUT_PROGRAM || (process.platform !== "linux" && "reads /proc"),
}, async () => {
  const flags = ["gateway", "start", "--endpoints=127.0.0.1:1", "--listen-addr=127.0.0.1:0"];
  const server = spawn(process.execPath, [SERVER_PROGRAM, ...flags], { stdio: ["ignore", "ignore", "pipe"] });
  try {
    await once(server.stderr, "data");
    const given = (what: string): string => readFileSync(`/proc/${server.pid}/${what}`, "latin1");
    assert.equal(given("comm"), "etcd\n");
    assert.equal(given("cmdline"), [process.execPath, SERVER_PROGRAM, ...flags, ""].join("\0"));
  } finally {
    server.kill("SIGKILL");
    await once(server, "exit");
  }
});
