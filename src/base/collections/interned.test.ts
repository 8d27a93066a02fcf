import assert from "node:assert/strict";
import { test } from "node:test";
import { Interned } from "./interned.ts";

test("Interned returns one item for equal keys, and holds at most 1024 items", () => {
  const interned = new Interned<{ key: string }>();
  let made = 0;
  const get = (key: string): { key: string } =>
    interned.get(key, () => {
      made++;
      return { key };
    });
  for (let i = 0; i < 1024; i++) assert.equal(get(`${i}`), get(`${i}`));
  assert.equal(made, 1024);
  get("one more");
  assert.equal(get("0").key, "0");
  assert.equal(made, 1026);
  const long = "x".repeat(3000);
  assert.notEqual(get(long), get(long));
});
