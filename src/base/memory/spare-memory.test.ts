import assert from "node:assert/strict";
import { test } from "node:test";
import { SpareMemory } from "./spare-memory.ts";

test("SpareMemory reuses a returned buffer once, and only if it is long enough", () => {
  const memory = new SpareMemory();
  const short = memory.take(100);
  const long = memory.take(200);
  memory.giveBack(long);
  memory.giveBack(short);
  assert.equal(memory.take(150), long);
  assert.equal(memory.take(100), short);
  const fresh = memory.take(100);
  assert.ok(fresh !== short && fresh !== long);
});

test("SpareMemory discards a buffer that is too short when it allocates a new one", () => {
  const memory = new SpareMemory();
  const short = memory.take(100);
  memory.giveBack(short);
  assert.equal(memory.take(200).length, 200);
  assert.notEqual(memory.take(100), short);
});
