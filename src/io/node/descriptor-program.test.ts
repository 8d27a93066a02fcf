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
  test(`an exit status, a missing program and a killed one are told apart: ${where}`, async () => {
    const ends = await Promise.all([
      run(...exitWith(7)),
      run("no-such-program-anywhere", [], 2),
      run(process.execPath, ["-e", "process.kill(process.pid, 'SIGKILL')"], 2),
    ]);
    assert.deepEqual(ends, [{ kind: "exit", status: 7 }, { kind: "missing" }, { kind: "failed", cause: "SIGKILL" }]);
  });

  // The error of a search is that of its last place, and PATH may end with what is no folder.
  test(`a program below a file is missing: ${where}`, async () => {
    assert.deepEqual(await run(join(process.execPath, "flock"), [], 2), { kind: "missing" });
  });

  // Node throws this one, as it does ENOMEM, and tells of others by an event.
  test(`a program that the system does not start has failed, and nothing is thrown: ${where}`, async () => {
    const end = await run(process.execPath, ["x".repeat(4 << 20)], 2);
    assert.equal(end.kind === "failed" && (end.cause as NodeJS.ErrnoException).code, "E2BIG");
  });
}

/** The workers that this process starts from now on, until the test ends. */
function startedWorkers(t: { after(undo: () => void): void }): Worker[] {
  const workers: Worker[] = [];
  const note = (worker: Worker): void => void workers.push(worker);
  process.on("worker", note);
  t.after(() => process.off("worker", note));
  return workers;
}

test("programs that follow each other share a thread, and a thread that was lost is replaced", async (t) => {
  const workers = startedWorkers(t);
  const shared = new ProgramThread(600_000);
  for (const status of [1, 2, 3]) assert.deepEqual(await shared.run(...exitWith(status)), { kind: "exit", status });
  assert.equal(workers.length, 1);
  await workers[0]!.terminate();
  assert.deepEqual(await shared.run(...exitWith(4)), { kind: "exit", status: 4 });
  assert.equal(workers.length, 2);
});

test("a large heap needs no thread, large buffers do", async (t) => {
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

test("an idle thread ends, but not under a program that comes just then", async (t) => {
  const workers = startedWorkers(t);
  const brief = new ProgramThread(0);
  for (const status of [1, 2, 3]) {
    assert.deepEqual(await brief.run(...exitWith(status)), { kind: "exit", status });
    // Meanwhile it says that it is idle.
    if (status < 3) spawnSync(process.execPath, ["-e", ""]);
  }
  assert.equal(workers.length, 1);
  workers[0]!.ref();
  await once(workers[0]!, "exit");
});

// A service that was started in the folder of a release, which a later deployment has removed.
test("a program runs though no thread can start, as in a working directory that is gone", async (t) => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "etcd-ts-gone-"));
  process.chdir(folder);
  t.after(() => process.chdir(before));
  rmdirSync(folder);
  assert.deepEqual(await new ProgramThread().run("sh", ["-c", "exit 5"], 2), { kind: "exit", status: 5 });
});
