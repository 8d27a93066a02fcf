import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { deflateRawSync } from "node:zlib";
import { compressed, frame } from "../../test/support/kubernetes-values.ts";
import { inflateBounded } from "./io/node/inflate.ts";
import { INFLATED_BYTES_MAX, isFrame, unframe } from "./kubernetes-frame.ts";

const OBJECT = Buffer.from("object ".repeat(10));

function refusal(value: Uint8Array, inflate = inflateBounded): string {
  const result = unframe(value, inflate);
  return result.ok ? "accepted" : result.reason;
}

test("unframe() extracts the object from stored and deflated frames, up to the API server's size limit", () => {
  const largest = Buffer.alloc(INFLATED_BYTES_MAX, "x");
  assert.deepEqual(unframe(frame(0, OBJECT), inflateBounded), { ok: true, bytes: OBJECT });
  assert.deepEqual(unframe(compressed(OBJECT), inflateBounded), { ok: true, bytes: OBJECT });
  assert.deepEqual(unframe(compressed(largest), inflateBounded), { ok: true, bytes: largest });
});

test("unframe() rejects, with a reason, each frame that the API server rejects", () => {
  const stream = deflateRawSync(OBJECT);
  const length = Uint8Array.of(OBJECT.length);
  for (const [value, cause] of [
    [frame(2, OBJECT), /unknown algorithm 2/],
    [frame(1), /declared length is invalid/],
    [frame(1, Uint8Array.of(OBJECT.length | 128, 0), stream), /declared length is invalid/],
    [compressed(""), /declared length is invalid/],
    [compressed(OBJECT, OBJECT.length - 1), /exactly 69 bytes/],
    [compressed(OBJECT, OBJECT.length + 1), /exactly 71 bytes/],
    [frame(1, length, stream, Uint8Array.of(0)), /exactly 70 bytes/],
    [frame(1, length, stream.subarray(0, -1)), /exactly 70 bytes/],
    [frame(1, length, Uint8Array.of(7)), /exactly 70 bytes/],
    [frame(1, length), /exactly 70 bytes/],
  ] as const)
    assert.match(refusal(value), cause);
});

test("unframe() rejects every bit flip and every truncation", () => {
  const good = compressed(OBJECT);
  for (let bit = 0; bit < 8 * good.length; bit++) {
    const flipped = good.map((byte, i) => (i === bit >> 3 ? byte ^ (1 << (bit & 7)) : byte));
    if (isFrame(flipped)) assert.match(refusal(flipped), /checksum is wrong/);
  }
  for (let length = 4; length < good.length; length++) assert.match(refusal(good.subarray(0, length)), /^damaged/);
});

test("a decompression bomb is rejected if it declares its size, and inflated only up to the declared size otherwise", () => {
  const inflate = mock.fn(inflateBounded);
  const bomb = Buffer.alloc(16 << 20);
  assert.match(refusal(compressed(bomb), inflate), /from 16777216 bytes, over Kubernetes' limit/);
  assert.match(refusal(compressed(OBJECT, INFLATED_BYTES_MAX + 1), inflate), /over Kubernetes' limit/);
  assert.match(refusal(compressed(bomb, 1000), inflate), /exactly 1000 bytes/);
  assert.deepEqual(
    inflate.mock.calls.map((call) => [call.arguments[1], call.result]),
    [[1000, undefined]],
  );
});
