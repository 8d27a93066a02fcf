import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { cpuMs } from "../../../../test/support/cpu-time.ts";
import fc from "../../../../test/support/fast-check.ts";
import { fuzzRounds } from "../../../../test/support/fuzz-rounds.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { wrapInPlace } from "../../../base/memory/headroom.ts";
import { Http2ErrorCode } from "../../http2/format/frame.ts";
import { isGrpcContentType } from "./content-type.ts";
import { isReassembled, MessageReader, type MessageSink, writeEnvelope } from "./envelope.ts";
import {
  binaryHeaderError,
  codeOfHttpStatus,
  codeOfReset,
  decodeStatusMessage,
  encodeStatusMessage,
} from "./status.ts";
import { formatTimeout, parseTimeout } from "./timeout.ts";

class Messages implements MessageSink {
  readonly taken: string[] = [];
  readonly oversized: number[] = [];
  stopAfter = Number.POSITIVE_INFINITY;

  takeMessage(format: number, message: Uint8Array): boolean {
    this.taken.push(`${format}:${Buffer.from(message).toString("hex")}`);
    return this.taken.length < this.stopAfter;
  }

  refuseOversizedMessage(messageBytes: number): void {
    this.oversized.push(messageBytes);
  }
}

function envelope(message: Uint8Array): Uint8Array {
  const out = new Uint8Array(5 + message.length);
  out.set(message, writeEnvelope(out, 0, message.length));
  return out;
}

test("MessageReader returns the same messages however the bytes are split into frames", async () => {
  const messages = fc.array(fc.uint8Array({ maxLength: 70 }), { maxLength: 12 });
  await fc.assert(
    fc.property(messages, fc.array(fc.integer({ min: 1, max: 60 })), (list, cuts) => {
      const bytes = Buffer.concat(list.map(envelope));
      const sink = new Messages();
      const reader = new MessageReader(100);
      let at = 0;
      for (const cut of [...cuts, bytes.length]) {
        const to = Math.min(bytes.length, at + cut);
        reader.push(bytes, at, to, sink);
        at = to;
      }
      assert.deepEqual(
        sink.taken,
        list.map((message) => `0:${Buffer.from(message).toString("hex")}`),
      );
      assert.equal(reader.incomplete, false);
    }),
    { numRuns: fuzzRounds(500) },
  );
});

test("a message that spans frames gets its own buffer with headroom, so the server can propose it without a copy", () => {
  const bytes = envelope(new Uint8Array(1_000_003).fill(7));
  const taken: Uint8Array[] = [];
  const sink = {
    takeMessage: (_: number, message: Uint8Array) => taken.push(message) > 0,
    refuseOversizedMessage() {},
  };
  const reader = new MessageReader(1 << 21);
  for (let at = 0; at < bytes.length; at += 16_384) reader.push(bytes, at, Math.min(bytes.length, at + 16_384), sink);
  assert.equal(taken.length, 1);
  assert.equal(taken[0]!.length, 1_000_003);
  assert.ok(isReassembled(taken[0]!));
  assert.equal(wrapInPlace(taken[0]!, 5, 20)?.buffer, taken[0]!.buffer);
});

test("a message over the size limit is rejected from its length prefix, and further input is ignored", () => {
  const sink = new Messages();
  const reader = new MessageReader(10);
  const bytes = envelope(new Uint8Array(11));
  reader.push(bytes, 0, 3, sink);
  assert.deepEqual(sink.oversized, []);
  reader.push(bytes, 3, 16, sink);
  reader.push(envelope(new Uint8Array(1)), 0, 6, sink);
  assert.deepEqual(sink.oversized, [11]);
  assert.deepEqual(sink.taken, []);
});

test("a large declared length allocates little memory until the bytes arrive", (t) => {
  const sizes = allocatedSizes(t);
  const reader = new MessageReader(0x7fffffff);
  const prefix = new Uint8Array(6);
  writeEnvelope(prefix, 0, 0x7fffffff);
  reader.push(prefix, 0, 6, new Messages());
  assert.equal(reader.heldBytes, 16_384);
  assert.ok(reader.incomplete);
  assert.ok(sizes.length === 1 && sizes[0]! < 20_000, `allocated ${sizes.join()}`);
});

test("a higher growth factor reallocates a partial message less often", (t) => {
  const bytes = envelope(new Uint8Array(2_000_000));
  const sizes = allocatedSizes(t);
  const sink = { takeMessage: () => true, refuseOversizedMessage() {} };
  const allocations = [8, 256].map((growth) => {
    const reader = new MessageReader(1 << 21, { growth });
    for (let at = 0; at < bytes.length; at += 16_384) reader.push(bytes, at, Math.min(bytes.length, at + 16_384), sink);
    return sizes.splice(0).length;
  });
  assert.deepEqual(allocations, [3, 1]);
});

/** Records the sizes of the uninitialized buffers that are allocated for the rest of the test. */
function allocatedSizes(t: TestContext): number[] {
  const sizes: number[] = [];
  t.mock.method(Buffer, "allocUnsafeSlow", (size: number) => {
    sizes.push(size);
    return Buffer.alloc(size);
  });
  return sizes;
}

test("parseTimeout() accepts every unit, and rejects invalid values with grpc-go's messages", () => {
  const ms = (value: string): unknown => {
    const result = parseTimeout(value);
    return result.ok ? result.timeoutMs : result.reason;
  };
  assert.equal(ms("1H"), 3_600_000);
  assert.equal(ms("2M"), 120_000);
  assert.equal(ms("3S"), 3000);
  assert.equal(ms("4m"), 4);
  assert.equal(ms("5000u"), 5);
  assert.equal(ms("6000000n"), 6);
  assert.equal(ms("0n"), 0);
  assert.equal(ms("99999999H"), 9_223_372_036_854);
  assert.equal(ms("1"), 'transport: timeout string is too short: "1"');
  assert.equal(ms("123456789S"), 'transport: timeout string is too long: "123456789S"');
  assert.equal(ms("1x"), 'transport: timeout unit is not recognized: "1x"');
  assert.equal(ms("-1S"), 'strconv.ParseUint: parsing "-1": invalid syntax');
});

test("a formatted timeout has at most nine characters, and is rounded up by less than one unit", async () => {
  await fc.assert(
    fc.property(fc.double({ min: 1e-6, max: 1e15, noNaN: true }), (timeoutMs) => {
      const text = formatTimeout(timeoutMs);
      assert.ok(text.length <= 9);
      const parsed = parseTimeout(text);
      assert.ok(parsed.ok);
      if (timeoutMs < 9e12) {
        assert.ok(parsed.timeoutMs >= timeoutMs * (1 - 1e-12));
        assert.ok(parsed.timeoutMs <= timeoutMs * (1 + 1.1e-5) + 0.0011);
      }
    }),
  );
  assert.equal(formatTimeout(0), "0n");
  assert.equal(formatTimeout(-5), "0n");
  assert.equal(formatTimeout(5000), "5000000u");
});

test("status messages survive percent-encoding and are printable ASCII on the wire", async () => {
  await fc.assert(
    fc.property(fc.string({ unit: "grapheme" }), (message) => {
      const wire = encodeStatusMessage(message);
      assert.match(wire, /^[ -~]*$/);
      assert.equal(decodeStatusMessage(wire), Buffer.from(message).toString());
    }),
  );
  assert.equal(encodeStatusMessage("100% ü\n"), "100%25 %C3%BC%0A");
  assert.equal(decodeStatusMessage("50%"), "50%");
  assert.equal(decodeStatusMessage("%zz%41"), "%zzA");
});

test("binary headers must be base64, padded or not", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (raw) => {
      const base64 = Buffer.from(raw).toString("base64");
      assert.equal(binaryHeaderError("x-bin", base64), undefined);
      assert.equal(binaryHeaderError("x-bin", base64.replace(/=+$/, "")), undefined);
    }),
  );
  assert.match(binaryHeaderError("x-bin", "a")!, /"a" in header "x-bin": illegal base64 data at input byte 0$/);
  assert.match(binaryHeaderError("x-bin", "ab*d")!, /at input byte 2$/);
  // An unauthenticated client can send a megabyte of padding, so the check must take linear time.
  const startMs = cpuMs();
  assert.ok(binaryHeaderError("x-bin", `${"=".repeat(50_000)}x`));
  assert.ok(cpuMs() - startMs < 1000, "quadratic work");
});

test("gRPC content types are distinguished from other content types", () => {
  for (const type of ["application/grpc", "application/grpc+proto", "application/grpc;x=y"]) {
    assert.ok(isGrpcContentType(type), type);
  }
  for (const type of [undefined, "", "application/grpc-web", "application/json", "application/grp"]) {
    assert.equal(isGrpcContentType(type), false, type);
  }
});

test("HTTP statuses and stream resets map to the codes in the gRPC specification", () => {
  assert.equal(codeOfHttpStatus(401), GrpcCode.Unauthenticated);
  assert.equal(codeOfHttpStatus(404), GrpcCode.Unimplemented);
  assert.equal(codeOfHttpStatus(503), GrpcCode.Unavailable);
  assert.equal(codeOfHttpStatus(500), GrpcCode.Unknown);
  assert.equal(codeOfReset(Http2ErrorCode.RefusedStream), GrpcCode.Unavailable);
  assert.equal(codeOfReset(Http2ErrorCode.Cancel), GrpcCode.Canceled);
  assert.equal(codeOfReset(Http2ErrorCode.EnhanceYourCalm), GrpcCode.ResourceExhausted);
  assert.equal(codeOfReset(Http2ErrorCode.ProtocolError), GrpcCode.Internal);
});
