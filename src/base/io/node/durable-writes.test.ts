import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { closeSync, constants, mkdtempSync, openSync, readFileSync, rmSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, it, type TestContext } from "node:test";
import { BLOCK_BYTES } from "../file-system.ts";
import { ALIGNED_BYTES_MAX, AlignedMemory } from "./aligned-memory.ts";
import { NodeFileSystem } from "./file-system.ts";

const folder = mkdtempSync(join(tmpdir(), "etcd-ts-direct-"));
after(() => rmSync(folder, { recursive: true, force: true }));

/** Counts the writes that it served, and lends memory that starts `shift` bytes after a page boundary. */
class WatchedMemory extends AlignedMemory {
  served = 0;
  shift = 0;

  override lend(parts: readonly Uint8Array[], length: number): Uint8Array | undefined {
    const lent = super.lend([new Uint8Array(this.shift), ...parts], this.shift + length);
    if (lent !== undefined) this.served++;
    return lent?.subarray(this.shift);
  }
}

/** Whether O_DIRECT writes work in the directory, and require aligned memory. */
function wantsAlignedMemory(): boolean {
  if (process.platform !== "linux") return false;
  let fd: number | undefined;
  try {
    fd = openSync(join(folder, "probe"), constants.O_CREAT | constants.O_RDWR | constants.O_DIRECT);
    writeSync(fd, new Uint8Array(BLOCK_BYTES + 1).subarray(1));
    return false;
  } catch {
    return fd !== undefined;
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}

async function created(t: TestContext) {
  const memory = new WatchedMemory();
  const path = join(mkdtempSync(join(folder, "case-")), "file");
  const file = await new NodeFileSystem({ alignedMemory: memory }).open(path, "create");
  t.after(() => file.close());
  return { memory, file, holds: (...parts: Uint8Array[]) => readFileSync(path).equals(Buffer.concat(parts)) };
}

const blocks = (count: number): Buffer => randomBytes(count * BLOCK_BYTES);

describe("durable writes", { skip: wantsAlignedMemory() ? false : "needs a file system with O_DIRECT" }, () => {
  it("whole blocks bypass the page cache, and later reads do not see stale cached data", async (t) => {
    const { memory, file, holds } = await created(t);
    const [old, first, second] = [blocks(3), blocks(2), blocks(1)];
    await file.writevDurable([old], 0);
    assert.ok(holds(old));
    await file.writevDurable([first.subarray(0, 7), new Uint8Array(0), first.subarray(7)], 0);
    assert.equal(file.writevDurableSync([second], 2 * BLOCK_BYTES), true);
    assert.ok(holds(first, second));
    assert.equal(memory.served, 3);
  });

  it("partial blocks and very long writes go through the page cache", async (t) => {
    const { memory, file, holds } = await created(t);
    const [head, block, long] = [randomBytes(100), blocks(1), blocks(ALIGNED_BYTES_MAX / BLOCK_BYTES + 1)];
    await file.writevDurable([long], 0);
    await file.writevDurable([head], 0);
    assert.equal(file.writevDurableSync([block], 100), true);
    assert.ok(holds(head, block, long.subarray(100 + BLOCK_BYTES)));
    assert.equal(memory.served, 0);
  });

  it("two concurrent writes do not share the aligned buffer", async (t) => {
    const { memory, file, holds } = await created(t);
    const parts = [blocks(64), blocks(64)];
    await Promise.all(parts.map((part, i) => file.writevDurable([part], i * part.length)));
    assert.ok(holds(...parts));
    assert.equal(memory.served, 1);
  });

  it("a rejected direct write is repeated through the page cache, which all later writes use too", async (t) => {
    const { memory, file, holds } = await created(t);
    memory.shift = 1;
    const [first, second] = [blocks(2), blocks(1)];
    await file.writevDurable([first], 0);
    assert.equal(file.writevDurableSync([second], first.length), true);
    assert.ok(holds(first, second));
    assert.equal(memory.served, 1);
  });

  it("a synchronous direct write returns false if it is rejected", async (t) => {
    const { memory, file } = await created(t);
    await file.writevDurable([blocks(1)], 0);
    memory.shift = 1;
    assert.equal(file.writevDurableSync([blocks(1)], 0), false);
    assert.equal(file.writevDurableSync([blocks(1)], 0), true);
  });
});
