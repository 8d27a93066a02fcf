import assert from "node:assert/strict";
import { closeSync, openSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.ts";
import { callCSync } from "./c-library.ts";
import { takeLock } from "./file-lock.ts";

const skip = process.platform !== "linux" && "OFD locks are Linux's";

/** The exclusive locks of etcd's programs. Each returns whether it was granted. */
const FOREIGN_LOCKS = {
  "bbolt's flock": (fd: number) => callCSync("flock", fd, 6).value === 0,
  "etcd's OFD lock": (fd: number) => callCSync("fcntl", fd, 37, Buffer.alloc(32).fill(1, 0, 1)).value === 0,
};

/** Returns a function that opens one file again and again. */
function opener(t: TestContext): () => { fd: number; path: string } {
  const path = join(scratchFolder(t), "file");
  return () => ({ fd: openSync(path, "a+"), path });
}

for (const [kind, lock] of Object.entries(FOREIGN_LOCKS))
  for (const shared of [false, true])
    test(`${kind} and our ${shared ? "shared" : "exclusive"} lock exclude each other`, { skip }, async (t) => {
      const open = opener(t);
      const [ours, before, after] = [open(), open(), open()];
      assert.ok(lock(before.fd));
      assert.equal(await takeLock(ours, shared), false);
      closeSync(before.fd);
      const probe = open();
      assert.ok(await takeLock(probe), "the refused attempt left a lock");
      closeSync(probe.fd);
      assert.equal(await takeLock(ours, shared), true);
      assert.equal(lock(after.fd), false);
      closeSync(ours.fd);
      assert.ok(lock(after.fd));
      closeSync(after.fd);
    });

test("a failure other than a conflict rejects with its errno", async () => {
  await assert.rejects(takeLock({ fd: 2 ** 31 - 1, path: "db" }), { operation: "lock", code: "EBADF" });
});

test("on SMB, where a descriptor's own OFD lock conflicts with its flock, flock is held", { skip }, async (t) => {
  const open = opener(t);
  const [file, other] = [open(), open()];
  assert.ok(FOREIGN_LOCKS["etcd's OFD lock"](other.fd));
  closeSync(other.fd);
  const { cache } = createRequire(import.meta.url);
  const addOn = Object.values(cache).find((each) => /ffi-rs.*\.node$/.test(each!.filename))!.exports;
  const { load } = addOn;
  let hasOfdLock = false;
  t.mock.method(addOn, "load", (call: { funcName: string; paramsValue: [number, number, Buffer] }) => {
    if (call.funcName === "fcntl") hasOfdLock = call.paramsValue[2][0] !== 2;
    return call.funcName === "flock" && hasOfdLock ? { value: -1, errnoCode: 13 } : load(call);
  });
  assert.equal(await takeLock(file), true);
  assert.equal(hasOfdLock, false);
  const second = open();
  assert.equal(await takeLock(second), false);
  for (const { fd } of [file, second]) closeSync(fd);
});
