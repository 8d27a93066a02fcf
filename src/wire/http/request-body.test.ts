import assert from "node:assert/strict";
import { test } from "node:test";
import { RequestBody } from "./request-body.ts";

test("a body buffered as single bytes is read quickly, complete and in order", async () => {
  let taken = 0;
  const body = new RequestBody((bytes) => {
    taken += bytes;
  });
  const sent = Uint8Array.from({ length: 200_000 }, (_, i) => i % 251);
  for (let i = 0; i < sent.length; i++) body.push(sent.slice(i, i + 1));
  body.push(sent.slice(0, 20_000));
  body.push(sent.slice(0, 5));
  body.end();
  let chunks = 0;
  const read: Uint8Array[] = [];
  for await (const piece of body.stream()) {
    read.push(piece);
    chunks++;
  }
  assert.deepEqual(Buffer.concat(read), Buffer.concat([sent, sent.subarray(0, 20_000), sent.subarray(0, 5)]));
  assert.equal(taken, 220_005);
  assert.ok(chunks < 50, `${chunks} pieces`);
});
