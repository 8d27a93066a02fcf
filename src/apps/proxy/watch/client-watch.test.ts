import assert from "node:assert/strict";
import { test } from "node:test";
import { Event, KeyValue } from "../../../base/proto/generated/kv.ts";
import { encodedEvents } from "./client-watch.ts";

test("encoded events do not retain the encoder's slab", () => {
  const bytes = encodedEvents([Event.create({ kv: KeyValue.create({ value: new Uint8Array(100) }) })], false);
  assert.equal(bytes.buffer.byteLength, bytes.length);
});
