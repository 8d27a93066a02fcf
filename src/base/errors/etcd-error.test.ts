import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "./etcd-error.ts";

test("a refusal has no stack, and errors after it have theirs", () => {
  assert.doesNotMatch(etcdError("Compacted").stack!, /\n\s+at /);
  assert.match(new Error("other").stack!, /\n\s+at /);
});

test("a refusal is made also where Error is frozen, as with --frozen-intrinsics", (t) => {
  Object.defineProperty(Error, "stackTraceLimit", { writable: false });
  t.after(() => Object.defineProperty(Error, "stackTraceLimit", { writable: true }));
  assert.equal(etcdError("Compacted").kind, "Compacted");
});
