import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep, setImmediate as turn } from "node:timers/promises";
import { RotatingSink } from "./rotating-sink.ts";

const CONFIG = { maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 0, localTime: false, compress: false };

test("RotatingSink.flushSync() writes every line exactly once, at any stage of an asynchronous write", async () => {
  for (let turns = 0; turns < 12; turns++) {
    const dir = mkdtempSync(join(tmpdir(), "etcd-ts-rotating-"));
    const path = join(dir, "etcd.log");
    const sink = new RotatingSink(path, CONFIG, () => Date.now());
    sink.write("first\n");
    for (let i = 0; i < turns; i++) await turn();
    sink.write("second\n");
    sink.flushSync();
    assert.equal(readFileSync(path, "utf8"), "first\nsecond\n", `after ${turns} turns`);
    await sink.close();
    assert.deepEqual(
      readdirSync(dir)
        .map((name) => readFileSync(join(dir, name), "utf8"))
        .join(""),
      "first\nsecond\n",
      `after ${turns} turns, closed`,
    );
    rmSync(dir, { recursive: true });
  }
});

test("RotatingSink keeps working if a rotated file cannot be compressed", async () => {
  const dir = mkdtempSync(join(tmpdir(), "etcd-ts-rotating-"));
  const old = join(dir, "etcd-2026-01-02T15-04-05.000.log");
  writeFileSync(old, "old\n");
  mkdirSync(`${old}.gz`);
  const sink = new RotatingSink(join(dir, "etcd.log"), { ...CONFIG, compress: true }, () => Date.now());
  sink.write("first\n");
  await sink.close();
  assert.equal(readFileSync(old, "utf8"), "old\n");
  assert.equal(readFileSync(join(dir, "etcd.log"), "utf8"), "first\n");
  rmSync(dir, { recursive: true });
});

test("RotatingSink keeps only one file open on a full disk, and flushing on exit does not throw", {
  skip: process.platform !== "linux" && "needs /dev/full and /proc",
}, async () => {
  const sink = new RotatingSink("/dev/full", CONFIG, () => Date.now());
  const openFiles = (): number => readdirSync("/proc/self/fd").length;
  const before = openFiles();
  for (let i = 0; i < 5; i++) {
    sink.write("lost\n");
    await sleep(5);
  }
  assert.ok(openFiles() <= before + 1, `${before} files were open, and now ${openFiles()} are`);
  sink.write("lost too\n");
  sink.flushSync();
  await sink.close();
});
