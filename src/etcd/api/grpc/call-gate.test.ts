import assert from "node:assert/strict";
import { test } from "node:test";
import { ClientVersions } from "./call-gate.ts";

test("calls are counted by type and client version", () => {
  const versions = new ClientVersions();
  versions.count("unary", "3.7.1");
  versions.count("unary", "3.7.1");
  versions.count("stream", "3.7.1");
  versions.count("stream", "unknown");
  assert.deepEqual(
    [...versions],
    [
      { version: "3.7.1", type: "unary", calls: 2 },
      { version: "3.7.1", type: "stream", calls: 1 },
      { version: "unknown", type: "stream", calls: 1 },
    ],
  );
});

test("the number of counted versions is bounded if a client sends a new one with every call", () => {
  const versions = new ClientVersions();
  for (let i = 0; i < 10_000; i++) versions.count("unary", `v${i}`);
  const counted = [...versions];
  assert.equal(counted.length, 101);
  assert.deepEqual(counted.at(-1), { version: "other", type: "unary", calls: 9900 });
});

test("a megabyte-long client version does not become a metric label", () => {
  const versions = new ClientVersions();
  versions.count("unary", "v".repeat(1 << 20));
  assert.deepEqual([...versions], [{ version: "other", type: "unary", calls: 1 }]);
});
