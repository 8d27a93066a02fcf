import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP_SETS, PROGRAMS } from "../../test/real/programs.ts";
import { readRepositoryFile } from "../../test/support/repository.ts";
import { describeFile, QUICK_SECONDS_MAX, select, testFiles } from "./catalog.ts";
import { readDurations } from "./durations.ts";
import { SUITE_NAMES, suitesOf } from "./suites.ts";

const files = testFiles();

test("a file's path, duration and header decide which command runs it", () => {
  const samples = [
    describeFile("src/new.test.ts", "", 0),
    describeFile("src/slow.test.ts", "", QUICK_SECONDS_MAX + 1),
    describeFile("test/real/new.test.ts", "", 0),
    describeFile("test/go.test.ts", "/**\n * Programs: etcd\n */", 0),
    describeFile("test/real/new-drill.test.ts", "", 0),
    describeFile("test/upgrade/new.test.ts", "", 0),
  ];
  const chosen = (isGate: boolean, ...words: string[]): number[] =>
    select(samples, words, isGate).map((file) => samples.indexOf(file));
  assert.deepEqual(chosen(false), [0]);
  assert.deepEqual(chosen(true), [0, 1, 2, 3]);
  assert.deepEqual(chosen(false, "new", "slow"), [0, 1]);
  assert.deepEqual(chosen(true, "new"), [0, 2]);
  assert.deepEqual(chosen(false, "test/real/new-drill.test.ts"), [4]);
  assert.throws(() => chosen(false, "new", "typo"), /matches "typo"/);
});

test("every file is in the gate or in a suite of the extended run, and no suite is empty", () => {
  const suites = suitesOf(files);
  assert.deepEqual(
    suites.filter(({ rows }) => rows.length > 0).map(({ name }) => name),
    SUITE_NAMES,
  );
  const run = new Set([
    ...select(files, [], true),
    ...suites.flatMap(({ rows }) => (typeof rows === "string" ? [] : rows)),
  ]);
  assert.deepEqual(
    files.filter((file) => !run.has(file)),
    [],
  );
});

test("the extended run finds the files whose variants are declared in a module that they import", () => {
  const { rows } = suitesOf(files).find(({ name }) => name === "variants")!;
  const paths = (rows as typeof files).map(({ path }) => path);
  assert.ok(paths.includes("test/real/procedures.test.ts"), paths.join());
  assert.ok(!paths.includes("test/real/parity.test.ts"), paths.join());
});

test("every recorded duration belongs to a test file", () => {
  assert.deepEqual(
    [...readDurations().keys()].filter((recorded) => !files.some(({ path }) => path === recorded)),
    [],
    "change or remove these lines of test/durations.txt",
  );
});

test("headers name only groups of programs that exist", () => {
  const groups = files.flatMap(({ programs }) => programs);
  assert.deepEqual(
    groups.filter((name) => !Object.hasOwn(PROGRAMS, name) && !GROUP_SETS.has(name)),
    [],
  );
});

test("no test that runs in the background has a deadline, or needs the build", () => {
  const background = files.filter(({ isBackground }) => isBackground).map(({ path }) => path);
  assert.notEqual(background.length, 0);
  const FORBIDDEN = /\btimeout: |\b(performance|Date)\.now\(|\bNodeClock\b|node:child_process|\bdist\/|server-program/;
  assert.deepEqual(
    background.filter((path) => FORBIDDEN.test(readRepositoryFile(path))),
    [],
  );
});
