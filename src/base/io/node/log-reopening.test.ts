import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { reopenLogFiles } from "./log-reopening.ts";
import { fileSink, type LogSink } from "./log-sink.ts";
import { RotatingSink } from "./rotating-sink.ts";

const CONFIG = { maxSizeMegabytes: 1, maxAgeDays: 0, maxBackups: 0, localTime: false, compress: false };
const SINKS: Record<string, (path: string) => Promise<LogSink>> = {
  "a plain log": async (path) => fileSink(path),
  "a rotating log": async (path) => {
    const sink = new RotatingSink(path, CONFIG, () => 0);
    await sink.open();
    return sink;
  },
};

for (const [name, open] of Object.entries(SINKS)) {
  test(`${name} switches to the reopened file without losing or repeating lines, and keeps the old file if reopening fails`, async (t) => {
    const dir = mkdtempSync(join(tmpdir(), "etcd-ts-reopen-"));
    t.after(() => rmSync(dir, { recursive: true }));
    const [path, first, second] = [join(dir, "log"), join(dir, "log.1"), join(dir, "log.2")];
    const reopen = async (): Promise<string[]> => (await reopenLogFiles()).map(({ status }) => status);
    const sink = await open(path);
    sink.write("a\n");
    await turn();
    renameSync(path, first);
    assert.deepEqual(await reopen(), ["fulfilled"]);
    sink.write("b\n");
    renameSync(path, second);
    mkdirSync(path);
    assert.deepEqual(await reopen(), ["rejected"]);
    sink.write("c\n");
    await sink.close();
    assert.equal(readFileSync(first, "utf8") + readFileSync(second, "utf8"), "a\nb\nc\n");
    assert.match(readFileSync(second, "utf8"), /b\nc\n$/);
    assert.deepEqual(await reopen(), []);
  });
}
