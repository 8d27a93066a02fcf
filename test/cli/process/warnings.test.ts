/** Warnings of Node and of libraries, from any thread, are lines of the JSON log. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM as skip } from "../../support/server-program.ts";
import { until } from "../../support/until.ts";

const folder = scratchFolder();

const IN_WORKER = 'process.emitWarning("worker", "ExperimentalWarning"); console.warn("%s console", "worker");';
const preload = join(folder, "preload.cjs");
writeFileSync(
  preload,
  `const threads = require("node:worker_threads");
  threads.Worker = class extends threads.Worker {
    constructor(source, options) { super(source + ${JSON.stringify(IN_WORKER)}, options); }
  };
  if (threads.isMainThread) process.emitWarning("main", { code: "TEST1" });`,
);

function member(name: string): string[] {
  return [
    ...[`--data-dir=${folder}/${name}`, `--backup-url=file://${folder}/${name}-backup`],
    ...["--listen-client-urls=http://127.0.0.1:0", "--advertise-client-urls=http://127.0.0.1:1"],
    "--listen-peer-urls=http://127.0.0.1:0",
  ];
}

/** Runs the program until its log matches `last`. Every line must be JSON. */
async function warningsOf(args: readonly string[], last: RegExp, nodeOptions: string = ""): Promise<string[]> {
  const child = spawn(process.execPath, ["--require", preload, SERVER_PROGRAM, ...args], {
    env: { PATH: process.env["PATH"], NODE_OPTIONS: nodeOptions },
  });
  const closed = once(child, "close");
  let log = "";
  child.stderr.on("data", (chunk) => {
    log += chunk;
  });
  await until(() => last.test(log), String(last), 60_000).finally(() => child.kill());
  await closed;
  return log
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, string>)
    .filter(({ msg }) => msg === "Node.js warning")
    .map(({ level, type, warning }) => `${level} ${type}: ${warning}`);
}

test("a member logs the warnings of its main thread and of its backup worker", { skip }, async () => {
  assert.deepEqual(await warningsOf(member("all"), /worker console/), [
    "warn Warning: main",
    "warn ExperimentalWarning: worker",
    "warn Warning: worker console",
  ]);
});

test("Node's options that turn warnings off apply to both threads", { skip }, async () => {
  const some = "--disable-warning=ExperimentalWarning --disable-warning TEST1";
  assert.deepEqual(await warningsOf(member("some"), /worker console/, some), ["warn Warning: worker console"]);
  assert.deepEqual(await warningsOf(member("none"), /ready to serve/, "--no-warnings"), []);
});

for (const proxy of ["gateway", "grpc-proxy"]) {
  test(`${proxy} logs warnings`, { skip }, async () => {
    const args = [proxy, "start", "--listen-addr=127.0.0.1:0", "--endpoints=127.0.0.1:1"];
    assert.deepEqual(await warningsOf(args, /TEST1/), ["warn Warning: main"]);
  });
}
