import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "./etcd-error.ts";

test("etcdError() captures no stack trace, and later errors still do", () => {
  assert.doesNotMatch(etcdError("Compacted").stack!, /\n\s+at /);
  assert.match(new Error("other").stack!, /\n\s+at /);
});

test("etcdError() works when Error is frozen, as with --frozen-intrinsics", (t) => {
  Object.defineProperty(Error, "stackTraceLimit", { writable: false });
  t.after(() => Object.defineProperty(Error, "stackTraceLimit", { writable: true }));
  assert.equal(etcdError("Compacted").kind, "Compacted");
});
