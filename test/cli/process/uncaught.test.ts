import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { SERVER_PROGRAM, SKIP_WITHOUT_PROGRAM } from "../../support/server-program.ts";

/** Runs the server with `preload` until it exits. Every line of its log must be JSON. */
function lastWords(
  preload: string,
  ...flags: string[]
): { status: number | null; last: Record<string, string | undefined> } {
  const dir = mkdtempSync(join(tmpdir(), "etcd-ts-uncaught-"));
  try {
    const urls = ["--listen-client-urls", "http://127.0.0.1:0", "--advertise-client-urls", "http://127.0.0.1:1"];
    const args = ["--data-dir", dir, ...urls, "--listen-peer-urls", "http://127.0.0.1:0", ...flags];
    const module = `data:text/javascript,${encodeURIComponent(preload)}`;
    const end = spawnSync(process.execPath, ["--import", module, SERVER_PROGRAM, ...args], { encoding: "utf8" });
    const lines = end.stderr.trimEnd().split("\n");
    return { status: end.status, last: lines.map((line) => JSON.parse(line) as Record<string, string>).at(-1)! };
  } finally {
    rmSync(dir, { recursive: true, force: true });
  }
}

test("an uncaught error gives one line in the server's log and exit status 1", {
  skip: SKIP_WITHOUT_PROGRAM,
}, () => {
  // As soon as the server has begun to start.
  const { status, last } = lastWords(`
    const wait = setInterval(() => {
      if (process.listenerCount("SIGHUP") === 0) return;
      clearInterval(wait);
      throw new Error("broken");
    }, 1);`);
  assert.deepEqual([status, last.level, last.error], [1, "fatal", "broken"]);
  assert.match(last.stacktrace ?? "", /^Error: broken\n {4}at /);
});

test("a disk failure during shutdown is not treated as a program error", { skip: SKIP_WITHOUT_PROGRAM }, () => {
  // The second listener is the client one. At that point, what the start has applied is not committed to the database
  // yet.
  const { status, last } = lastWords(
    `
    import fs from "node:fs";
    import net from "node:net";
    const { listen } = net.Server.prototype;
    let listeners = 0;
    net.Server.prototype.listen = function (...args) {
      if (++listeners === 2) this.once("listening", () => setTimeout(() => {
        fs.fdatasync = (_fd, callback) => setImmediate(callback, Object.assign(new Error(), { code: "EIO" }));
        process.emit("SIGTERM", "SIGTERM");
      }));
      return listen.apply(this, args);
    };`,
    "--backend-batch-interval=1h",
  );
  assert.deepEqual(
    [status, last.level, last.msg, last.stacktrace],
    [1, "fatal", "the member failed and stops", undefined],
  );
  assert.match(last.error ?? "", /datasync .*\/db: input\/output error$/);
  assert.match(last["next-step"] ?? "", /dmesg/);
});
