import assert from "node:assert/strict";
import { test } from "node:test";
import { requireEmpty } from "./check-load.ts";

test("etcdctl check advises deleting keys only under its own prefix", async () => {
  const occupied = { call: () => Promise.resolve({ kvs: [{}] }) } as never;
  await assert.rejects(
    requireEmpty(occupied, "/etcdctl-check-perf/", "'"),
    /Delete with 'etcdctl del --prefix \/etcdctl-check-perf\/' first/,
  );
  for (const prefix of ["/registry/", "/", ""])
    await assert.rejects(requireEmpty(occupied, prefix, "'"), /has keys\. Choose an unused --prefix$/);
});
