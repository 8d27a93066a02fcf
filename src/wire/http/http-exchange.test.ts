import assert from "node:assert/strict";
import { test } from "node:test";
import { splitTarget } from "./http-exchange.ts";

test("splitTarget decodes the path and leaves the query as it is", () => {
  assert.deepEqual(splitTarget("/v%33/kv/range?a=%62"), { path: "/v3/kv/range", query: "a=%62" });
  assert.deepEqual(splitTarget("/%c3%a4/%zz"), { path: "/ä/%zz", query: "" });
  assert.deepEqual(splitTarget("*"), { path: "*", query: "" });
});

test("splitTarget extracts the path from an absolute-form target", () => {
  assert.deepEqual(splitTarget("http://127.0.0.1:2379/version?x"), { path: "/version", query: "x" });
  assert.deepEqual(splitTarget("/http://a/b"), { path: "/http://a/b", query: "" });
});
