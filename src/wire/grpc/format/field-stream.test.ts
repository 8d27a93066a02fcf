import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { SnapshotResponse } from "../../../base/proto/generated/rpc.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { ENVELOPE_BYTES, writeEnvelope } from "./envelope.ts";
import { FieldStream } from "./field-stream.ts";

function enveloped(message: Uint8Array): Uint8Array {
  const bytes = concatBytes([new Uint8Array(ENVELOPE_BYTES), message]);
  writeEnvelope(bytes, 0, message.length);
  return bytes;
}

test("FieldStream yields the same fields however the body is split into chunks", async () => {
  const messages = fc.array(
    fc.record({ remainingBytes: fc.nat(2 ** 30), blob: fc.uint8Array({ maxLength: 300, size: "max" }) }),
  );
  const property = fc.property(
    messages,
    fc.array(fc.integer({ min: 1, max: 200 }), { minLength: 1 }),
    (sent, sizes) => {
      const body = concatBytes(sent.map((message) => enveloped(SnapshotResponse.encode(message))));
      const stream = new FieldStream();
      const found: string[] = [];
      for (let [at, i] = [0, 0]; at < body.length; at += sizes[i++ % sizes.length]!)
        for (const { number, value, bytes } of stream.push(body.subarray(at, at + sizes[i % sizes.length]!)))
          found.push(`${number} ${number === 2 ? value : bytes.join()}`);
      const expected = sent.flatMap(({ remainingBytes, blob }) => [
        ...(remainingBytes === 0 ? [] : [`2 ${remainingBytes}`]),
        ...(blob.length === 0 ? [] : [`3 ${blob.join()}`]),
        "0 ",
      ]);
      assert.deepEqual(found, expected);
    },
  );
  await fc.assert(property, { seed: 1 });
});

test("FieldStream rejects a compressed message, a fixed-size field and a field that overruns its message", () => {
  for (const body of [
    Uint8Array.of(1, 0, 0, 0, 0),
    enveloped(Uint8Array.of(0x0d, 1, 2, 3, 4)),
    enveloped(Uint8Array.of(0x1a, 9, 1)),
  ])
    assert.throws(() => [...new FieldStream().push(body)], ProtoError);
});
