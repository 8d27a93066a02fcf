import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import { EventType, KeyValue } from "../../../base/proto/generated/kv.ts";
import { WatchResponse } from "../../../base/proto/generated/rpc.ts";
import { EventBytes } from "./event-bytes.ts";

for (const length of [10, 9000])
  test(`an encoded event equals the generated codec's message, with values of ${length} bytes`, () => {
    const history = new EventHistory();
    const [first] = history.write([{ key: "k", value: "a".repeat(length) }]);
    const [second] = history.write([{ key: "k", value: "b".repeat(length) }]);
    const [third] = history.write([{ key: "k", value: undefined }]);
    const decoded = [first!, second!, third!].map((event) => {
      const { parts, bytes } = new EventBytes(event).withPrev(history);
      const whole = Buffer.concat(parts);
      assert.equal(whole.length, bytes);
      return WatchResponse.decode(whole).events[0];
    });
    const [a, b, gone] = [first!, second!, third!].map(({ kv }) => KeyValue.decode(kv));
    assert.deepEqual(decoded, [
      { type: EventType.PUT, kv: a, prevKv: undefined },
      { type: EventType.PUT, kv: b, prevKv: a },
      { type: EventType.DELETE, kv: gone, prevKv: b },
    ]);
  });
