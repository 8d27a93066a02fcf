/** Tests open files on file systems that behave differently from a local disk. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { NodeFileSystem } from "./file-system.ts";

test("a read that a signal interrupts is retried", async (t) => {
  const folder = fs.mkdtempSync(join(tmpdir(), "etcd-ts-file-"));
  fs.writeFileSync(join(folder, "db"), "page");
  const file = await new NodeFileSystem().open(join(folder, "db"), "read");
  t.after(async () => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    await file.close();
    fs.rmSync(folder, { recursive: true });
  });
  const interrupted = Object.assign(new Error("interrupted system call"), { code: "EINTR" });
  const refuse = (...args: unknown[]): void => void setImmediate(args.at(-1) as (error: Error) => void, interrupted);
  t.mock.method(fs, "read").mock.mockImplementationOnce(refuse as typeof fs.read);
  t.mock.method(fs, "readSync").mock.mockImplementationOnce(() => assert.fail(interrupted));
  syncBuiltinESMExports();
  const [held, awaited] = [Buffer.alloc(4), Buffer.alloc(4)];
  assert.deepEqual([file.readSync(held, 0), await file.read(awaited, 0)], [4, 4]);
  assert.deepEqual([String(held), String(awaited)], ["page", "page"]);
});
