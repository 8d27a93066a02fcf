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

/** Counts the writes that it served, and gives memory that lies so many bytes behind the beginning of a page. */
class WatchedMemory extends AlignedMemory {
  served = 0;
  shift = 0;

  override lend(parts: readonly Uint8Array[], length: number): Uint8Array | undefined {
    const lent = super.lend([new Uint8Array(this.shift), ...parts], this.shift + length);
    if (lent !== undefined) this.served++;
    return lent?.subarray(this.shift);
  }
}

/** Whether direct writes work in the folder, and only from aligned memory. */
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
  it("whole blocks go past the cache, and replace what a reader has left there", async (t) => {
    const { memory, file, holds } = await created(t);
    const [old, first, second] = [blocks(3), blocks(2), blocks(1)];
    await file.writevDurable([old], 0);
    assert.ok(holds(old));
    await file.writevDurable([first.subarray(0, 7), new Uint8Array(0), first.subarray(7)], 0);
    assert.equal(file.writevDurableSync([second], 2 * BLOCK_BYTES), true);
    assert.ok(holds(first, second));
    assert.equal(memory.served, 3);
  });

  it("parts of blocks and very long writes go through the cache", async (t) => {
    const { memory, file, holds } = await created(t);
    const [head, block, long] = [randomBytes(100), blocks(1), blocks(ALIGNED_BYTES_MAX / BLOCK_BYTES + 1)];
    await file.writevDurable([long], 0);
    await file.writevDurable([head], 0);
    assert.equal(file.writevDurableSync([block], 100), true);
    assert.ok(holds(head, block, long.subarray(100 + BLOCK_BYTES)));
    assert.equal(memory.served, 0);
  });

  it("two writes at once do not share the memory", async (t) => {
    const { memory, file, holds } = await created(t);
    const parts = [blocks(64), blocks(64)];
    await Promise.all(parts.map((part, i) => file.writevDurable([part], i * part.length)));
    assert.ok(holds(...parts));
    assert.equal(memory.served, 1);
  });

  it("a direct write that the system refuses goes through the cache, and so do all later ones", async (t) => {
    const { memory, file, holds } = await created(t);
    memory.shift = 1;
    const [first, second] = [blocks(2), blocks(1)];
    await file.writevDurable([first], 0);
    assert.equal(file.writevDurableSync([second], first.length), true);
    assert.ok(holds(first, second));
    assert.equal(memory.served, 1);
  });

  it("one that holds the loop says so when it is refused", async (t) => {
    const { memory, file } = await created(t);
    await file.writevDurable([blocks(1)], 0);
    memory.shift = 1;
    assert.equal(file.writevDurableSync([blocks(1)], 0), false);
    assert.equal(file.writevDurableSync([blocks(1)], 0), true);
  });
});
