import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeProcessMemory, unreclaimableBytes } from "./node-process-memory.ts";

test("the pages of files and swapped pages do not count as held", () => {
  const fields = { VmRSS: 9003, RssAnon: 1000, RssFile: 8000, RssShmem: 3, VmPTE: 20, VmSwap: 500 };
  const status = Object.entries(fields).map(([name, kibibytes]) => `${name}:\t  ${kibibytes} kB\n`);
  assert.equal(unreclaimableBytes(status.join("")), 1023 * 1024);
  assert.equal(unreclaimableBytes("VmRSS:\t9003 kB\n"), undefined);
});

test("a buffer that nobody counts is measured, also after a reclaim", () => {
  const memory = nodeProcessMemory();
  memory.reclaim();
  const before = memory.heldBytes();
  const buffer = Buffer.alloc(64 << 20, 1);
  memory.reclaim();
  assert.ok(memory.heldBytes() - before > buffer.length / 2);
});
