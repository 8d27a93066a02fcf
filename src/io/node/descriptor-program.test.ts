import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Worker } from "node:worker_threads";
import { ProgramThread, runOnDescriptor } from "./descriptor-program.ts";

const exitWith = (status: number) => [process.execPath, ["-e", `process.exit(${status})`], 2] as const;

const thread = new ProgramThread();
for (const [where, run] of Object.entries({ here: runOnDescriptor, "in a thread": thread.run.bind(thread) })) {
  test(`an exit status, a missing program and a killed program are distinguished: ${where}`, async () => {
    const ends = await Promise.all([
      run(...exitWith(7)),
      run("no-such-program-anywhere", [], 2),
      run(process.execPath, ["-e", "process.kill(process.pid, 'SIGKILL')"], 2),
    ]);
    assert.deepEqual(ends, [{ kind: "exit", status: 7 }, { kind: "missing" }, { kind: "failed", cause: "SIGKILL" }]);
  });

  // A PATH search reports the error of its last entry, which may not be a directory (ENOTDIR).
  test(`a program whose path leads through a regular file counts as missing: ${where}`, async () => {
    assert.deepEqual(await run(join(process.execPath, "flock"), [], 2), { kind: "missing" });
  });

  // Node throws this spawn error synchronously, like ENOMEM, but reports others as an event.
  test(`a program that cannot be spawned is reported as failed, without throwing: ${where}`, async () => {
    const end = await run(process.execPath, ["x".repeat(4 << 20)], 2);
    assert.equal(end.kind === "failed" && (end.cause as NodeJS.ErrnoException).code, "E2BIG");
  });
}

/** Records the worker threads that this process starts for the rest of the test. */
function startedWorkers(t: { after(undo: () => void): void }): Worker[] {
  const workers: Worker[] = [];
  const note = (worker: Worker): void => void workers.push(worker);
  process.on("worker", note);
  t.after(() => process.off("worker", note));
  return workers;
}

test("consecutive programs share a worker thread, and a terminated thread is replaced", async (t) => {
  const workers = startedWorkers(t);
  const shared = new ProgramThread(600_000);
  for (const status of [1, 2, 3]) assert.deepEqual(await shared.run(...exitWith(status)), { kind: "exit", status });
  assert.equal(workers.length, 1);
  await workers[0]!.terminate();
  assert.deepEqual(await shared.run(...exitWith(4)), { kind: "exit", status: 4 });
  assert.equal(workers.length, 2);
});

test("large buffers make programs start from a worker thread, but a large heap does not", async (t) => {
  const workers = startedWorkers(t);
  const spare = new ProgramThread(0);
  const numbers = Array.from({ length: 10_000 }, () => 0.5);
  const held: unknown[] = Array.from({ length: 2500 }, () => numbers.slice());
  await runOnDescriptor(...exitWith(0), spare);
  assert.equal(workers.length, 0);
  held.push(Buffer.alloc(200e6, 1));
  await runOnDescriptor(...exitWith(0), spare);
  assert.equal(workers.length, 1, `with ${held.length} things held`);
});

test("an idle thread stops, unless a program is submitted at that moment", async (t) => {
  const workers = startedWorkers(t);
  const brief = new ProgramThread(0);
  for (const status of [1, 2, 3]) {
    assert.deepEqual(await brief.run(...exitWith(status)), { kind: "exit", status });
    // While this thread is blocked, the worker posts its idle message.
    if (status < 3) spawnSync(process.execPath, ["-e", ""]);
  }
  assert.equal(workers.length, 1);
  workers[0]!.ref();
  await once(workers[0]!, "exit");
});

// For example, a service was started in a release directory that a later deployment removed.
test("a program still runs if no worker thread can start, as in a removed working directory", async (t) => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-gone-"));
  process.chdir(folder);
  t.after(() => process.chdir(before));
  rmdirSync(folder);
  assert.deepEqual(await new ProgramThread().run("sh", ["-c", "exit 5"], 2), { kind: "exit", status: 5 });
});
