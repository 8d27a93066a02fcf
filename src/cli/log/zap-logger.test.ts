import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { fileSink, type LogSink } from "../../base/io/node/log-sink.ts";
import { RotatingSink } from "../../base/io/node/rotating-sink.ts";
import { createLogger, openLogger, type ServerLogger } from "./zap-logger.ts";

class Collected implements LogSink {
  readonly lines: string[] = [];
  flushes = 0;
  write(line: string): void {
    this.lines.push(line);
  }
  flushSync(): void {
    this.flushes++;
  }
  async close(): Promise<void> {}
}

function collecting(level: "debug" | "info" | "error" = "info", format: "json" | "console" = "json") {
  const sink = new Collected();
  const time = { nowMs: 0 };
  const logger = createLogger({ level, format, sinks: [sink], wallNow: () => time.nowMs });
  return { sink, time, logger };
}

const messages = (sink: Collected): string[] => sink.lines.map((line) => (JSON.parse(line) as { msg: string }).msg);

async function inFolder(run: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "etcd-log-"));
  try {
    await run(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

test("lines below the level are not written", () => {
  const { sink, logger } = collecting("error");
  logger.debug("d");
  logger.info("i");
  logger.warn("w");
  logger.error("e");
  assert.deepEqual(messages(sink), ["e"]);
});

test("with() adds fields, and sets caller and logger name before the message", () => {
  const { sink, logger } = collecting();
  const inner = logger.with({ caller: "raft/raft.ts", logger: "raft", a: 1 }).with({ b: 2n });
  inner.info("m", { c: undefined, d: "x" });
  const line = sink.lines[0]!.replace(/"ts":"[^"]*"/, '"ts":""');
  assert.equal(
    line,
    '{"level":"info","ts":"","logger":"raft","caller":"raft/raft.ts","msg":"m","a":1,"b":2,"d":"x"}\n',
  );
});

test("fatal() flushes before it returns", () => {
  const { sink, logger } = collecting();
  logger.fatal("end");
  assert.equal(sink.flushes, 1);
});

test("sampling logs the first 100 identical messages in a second, then every 100th", () => {
  const { sink, time, logger } = collecting();
  for (let i = 0; i < 500; i++) logger.info("same");
  assert.equal(sink.lines.length, 104);
  logger.warn("same");
  logger.info("other");
  assert.equal(sink.lines.length, 106);
  time.nowMs = 1000;
  for (let i = 0; i < 100; i++) logger.info("same");
  assert.equal(sink.lines.length, 206);
});

test("sampling keeps resetting every second after the wall clock is set back", () => {
  const { sink, time, logger } = collecting();
  time.nowMs = 3_600_000;
  logger.info("same");
  for (time.nowMs = 0; time.nowMs < 500_000; time.nowMs += 1000) logger.info("same");
  assert.equal(sink.lines.length, 501);
});

test("lines reach all outputs in order, and are appended to existing files", async () => {
  await inFolder(async (folder) => {
    const paths = [join(folder, "a.log"), join(folder, "b.log")];
    writeFileSync(paths[0]!, "old\n");
    const opened = openLogger({ level: "info", format: "console", outputs: paths, rotation: undefined });
    assert.ok(opened.ok);
    for (let i = 0; i < 50; i++) opened.logger.info(`line ${i}`, { i });
    await opened.logger.close();
    const [a, b] = paths.map((path) => readFileSync(path, "utf8"));
    assert.equal(a, `old\n${b}`);
    const numbers = b!
      .trimEnd()
      .split("\n")
      .map((line) => JSON.parse(line.split("\t")[4]!) as { i: number });
    assert.deepEqual(
      numbers.map((field) => field.i),
      Array.from({ length: 50 }, (_, i) => i),
    );
  });
});

test("flushSync() writes what is pending at once", async () => {
  await inFolder(async (folder) => {
    const path = join(folder, "a.log");
    const sink = fileSink(path);
    sink.write("one\n");
    sink.write("two\n");
    sink.flushSync();
    assert.equal(readFileSync(path, "utf8"), "one\ntwo\n");
    sink.write("three\n");
    await sink.close();
    assert.equal(readFileSync(path, "utf8"), "one\ntwo\nthree\n");
  });
});

test("an output that cannot be opened fails with Go's error message", () => {
  const opened = openLogger({ level: "info", format: "json", outputs: ["/nonexistent/x.log"], rotation: undefined });
  assert.deepEqual(opened, {
    ok: false,
    reason: 'open sink "/nonexistent/x.log": open /nonexistent/x.log: no such file or directory',
  });
});

test("an output that is a URL is parsed as in Go", async () => {
  await inFolder(async (folder) => {
    const open = (...outputs: string[]) => openLogger({ level: "info", format: "json", outputs, rotation: undefined });
    const opened = open(
      `file://${folder}/a b`,
      `file://localhost${folder}/c%20d`,
      `file:${folder}/é`,
      `${folder}/f%20`,
    );
    assert.ok(opened.ok);
    await opened.logger.close();
    assert.deepEqual(readdirSync(folder).sort(), ["a b", "c d", "f%20", "é"]);
    const remote = `file://logs${folder}/x`;
    assert.deepEqual(open(remote), {
      ok: false,
      reason: `open sink "${remote}": file URLs must leave host empty or use localhost: got ${remote}`,
    });
    assert.deepEqual(open("file:///nonexistent/x"), {
      ok: false,
      reason: 'open sink "file:///nonexistent/x": open /nonexistent/x: no such file or directory',
    });
  });
});

const MEGABYTE = 1 << 20;
const ROTATION = { maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 0, localTime: false, compress: false };

function rotating(folder: string, config: Partial<typeof ROTATION>): { logger: ServerLogger; time: { nowMs: number } } {
  const time = { nowMs: Date.UTC(2026, 0, 2, 15, 4, 5) };
  const sink = new RotatingSink(join(folder, "etcd.log"), { ...ROTATION, ...config }, () => time.nowMs++);
  return { logger: createLogger({ level: "info", format: "json", sinks: [sink], wallNow: () => 0 }), time };
}

test("a full log file is rotated under lumberjack's file name, and no line is lost or split", async () => {
  await inFolder(async (folder) => {
    const { logger } = rotating(folder, {});
    for (let i = 0; i < 30; i++) logger.info(`${i}`, { filler: "x".repeat(100_000) });
    await logger.close();
    const names = readdirSync(folder).sort();
    assert.deepEqual(names, ["etcd-2026-01-02T15-04-05.000.log", "etcd-2026-01-02T15-04-05.001.log", "etcd.log"]);
    const texts = names.map((name) => readFileSync(join(folder, name), "utf8"));
    for (const text of texts) assert.ok(text.length <= MEGABYTE);
    const lines = texts
      .join("")
      .trimEnd()
      .split("\n")
      .map((line) => Number((JSON.parse(line) as { msg: string }).msg));
    assert.deepEqual(
      lines,
      Array.from({ length: 30 }, (_, i) => i),
    );
  });
});

test("rotated files beyond the backup limit are removed, and the others are compressed", async () => {
  await inFolder(async (folder) => {
    writeFileSync(join(folder, "etcd-2020-01-01T00-00-00.000.log"), "old");
    writeFileSync(join(folder, "etcd-notes.log"), "not ours");
    const { logger } = rotating(folder, { maxBackups: 2, compress: true });
    for (let i = 0; i < 30; i++) logger.info(`${i}`, { filler: "x".repeat(100_000) });
    await logger.close();
    assert.deepEqual(readdirSync(folder).sort(), [
      "etcd-2026-01-02T15-04-05.000.log.gz",
      "etcd-2026-01-02T15-04-05.001.log.gz",
      "etcd-notes.log",
      "etcd.log",
    ]);
    const packed = gunzipSync(readFileSync(join(folder, "etcd-2026-01-02T15-04-05.000.log.gz"))).toString();
    assert.match(packed, /^\{"level":"info"/);
  });
});

test("rotated files older than the age limit are removed", async () => {
  await inFolder(async (folder) => {
    writeFileSync(join(folder, "etcd-2025-12-31T00-00-00.000.log"), "two days");
    writeFileSync(join(folder, "etcd-2026-01-02T00-00-00.000.log"), "today");
    const { logger } = rotating(folder, { maxAgeDays: 1 });
    logger.info("line");
    await logger.close();
    assert.deepEqual(readdirSync(folder).sort(), ["etcd-2026-01-02T00-00-00.000.log", "etcd.log"]);
  });
});

test("a program can exit even if its log pipe is no longer read", async () => {
  const script = `import { openLogger } from ${JSON.stringify(import.meta.url.replace(".test.", "."))};
    const { logger } = openLogger({ level: "info", format: "json", outputs: ["stdout"], rotation: undefined });
    logger.info("x".repeat(1 << 20));
    setTimeout(() => { logger.fatal("the end"); process.exit(3); }, 100);`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", script], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const late = setTimeout(() => child.kill("SIGKILL"), 10_000);
  assert.deepEqual(await once(child, "exit"), [3, null]);
  clearTimeout(late);
});

test("after settle(), a fatal line cannot overtake lines that the thread pool still has", async () => {
  const lines: string[] = [];
  let isWriting = true;
  const sink = { write: (line: string) => void lines.push(line), flushSync() {}, async close() {} };
  const sinks = [{ ...sink, isWriting: () => isWriting }];
  const logger = createLogger({ level: "info", format: "console", sinks, wallNow: () => 0 });
  setImmediate(() => {
    lines.push("earlier");
    isWriting = false;
  });
  await logger.settle();
  logger.fatal("cause");
  assert.match(lines.join(), /^earlier,.*cause\n$/);
});
