import assert from "node:assert/strict";
import { test } from "node:test";
import { FrameMemory } from "./frame-memory.ts";

test("every frame has memory of its own, also beyond the first buffer", () => {
  const pageSize = 64 << 10;
  const memory = new FrameMemory((8 << 20) / pageSize + 3, pageSize);
  for (let frame = 0; frame < memory.count; frame++) {
    const { words, at, length } = memory.frame(frame);
    words.fill(frame + 1, at / 4, (at + length) / 4);
  }
  const buffers = new Set<ArrayBufferLike>();
  for (let frame = 0; frame < memory.count; frame++) {
    const { bytes, words, at, length } = memory.frame(frame);
    buffers.add(bytes.buffer);
    assert.ok(
      words.subarray(at / 4, (at + length) / 4).every((word) => word === frame + 1),
      `frame ${frame}`,
    );
  }
  assert.equal(buffers.size, 2);
});

test("a small database does not need the second buffer", () => {
  const memory = new FrameMemory((192 << 20) / 4096, 4096);
  const first = memory.frame(0).bytes;
  assert.equal(first.length, 8 << 20);
  assert.equal(memory.frame(first.length / 4096 - 1).bytes, first);
});

test("the second buffer is allocated in advance only for a database that needs it", () => {
  const memory = new FrameMemory((192 << 20) / 4096, 4096);
  const reservedBy = (frames: number): number => {
    const before = process.memoryUsage().arrayBuffers;
    memory.expect(frames);
    return process.memoryUsage().arrayBuffers - before;
  };
  assert.ok(reservedBy(2048) < 1 << 20);
  assert.ok(reservedBy(2049) > 100 << 20);
  assert.ok(reservedBy(1_000_000) < 1 << 20);
});
