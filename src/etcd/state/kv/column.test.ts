import assert from "node:assert/strict";
import { test } from "node:test";
import { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { Column } from "./column.ts";

test("a Column returns the values that were pushed and set, across chunks", () => {
  const memory = new SpareMemory();
  const column = new Column(64, memory);
  const narrow = new Column(32, memory);
  const numbers: number[] = [];
  for (let i = 0; i < 50_000; i++) {
    const value = i % 3 === 0 ? -1 : i * 2 ** 33;
    column.push(value);
    narrow.push(i % 2 === 0 ? -i : 2 ** 31 - 1 - i);
    numbers.push(value);
    assert.equal(column.length, i + 1);
  }
  for (let i = 0; i < numbers.length; i += 7) {
    column.set(i, i);
    numbers[i] = i;
  }
  for (let i = 0; i < numbers.length; i++) {
    assert.equal(column.get(i), numbers[i]);
    assert.equal(narrow.get(i), i % 2 === 0 ? 0 - i : 2 ** 31 - 1 - i);
  }
});

test("a cleared Column's memory is reused once by a column of either width, and the cleared Column cannot read it", (t) => {
  const make = t.mock.fn((length: number) => new Uint8Array(length));
  const memory = new SpareMemory(make);
  const first = new Column(64, memory);
  for (let i = 0; i < 20_000; i++) first.push(0.5);
  assert.equal(make.mock.callCount(), 3);
  first.clear();
  first.clear();
  const second = new Column(32, memory);
  for (let i = 0; i < 60_000; i++) second.push(i);
  assert.equal(make.mock.callCount(), 4);
  for (let i = 0; i < 60_000; i++) assert.equal(second.get(i), i);
  assert.throws(() => first.get(0));
});
