import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { until } from "../../../test/support/until.ts";
import { Inflater } from "./inflater.ts";

test("only a few large messages are inflated at a time, and those cancelled while queued are never inflated", async () => {
  const inflater = new Inflater(1 << 20);
  const bomb = gzipSync(new Uint8Array(1_000_000));
  const inflated: number[] = [];
  const messages = Array.from({ length: 100 }, (_, i) => () => void inflated.push(i));
  for (const done of messages) inflater.inflate(bomb, done);
  for (const done of messages.slice(0, -1)) inflater.cancel(done);
  await until(() => inflated.length >= 9);
  assert.deepEqual(
    inflated.sort((a, b) => a - b),
    [0, 1, 2, 3, 4, 5, 6, 7, 99],
  );
});

test("a small message is inflated synchronously, unless it expands to many times its size", async () => {
  const inflater = new Inflater(1 << 20);
  const sizes: number[] = [];
  for (const message of [new Uint8Array(60_000), new Uint8Array(1000), randomBytes(8000)])
    inflater.inflate(gzipSync(message), (result) => void sizes.push(result.ok ? result.message.length : -1));
  assert.deepEqual(sizes, [1000, 8000]);
  await until(() => sizes.length === 3);
  assert.equal(sizes[2], 60_000);
});

test("synchronous inflation respects the message size limit and the 64 KiB limit", async () => {
  const results: boolean[] = [];
  new Inflater(500).inflate(gzipSync(new Uint8Array(501)), ({ ok }) => void results.push(ok));
  // The output is less than sixteen times the compressed size.
  const large = gzipSync(Buffer.concat([randomBytes(7000)], 70_000));
  new Inflater(1 << 20).inflate(large, ({ ok }) => void results.push(ok));
  assert.deepEqual(results, [false]);
  await until(() => results.length === 2);
});
