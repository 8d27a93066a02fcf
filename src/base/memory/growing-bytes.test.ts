import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { GrowingBytes } from "./growing-bytes.ts";

test("GrowingBytes holds the appended bytes minus the dropped ones, and changes neither earlier views nor a chunk's buffer", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.oneof(fc.uint8Array(), fc.nat(12)), { size: "medium" }),
      fc.nat(100),
      (steps, announcedBytes) => {
        const growing = new GrowingBytes();
        const views: [Uint8Array, number[]][] = [];
        let twin: number[] = [];
        for (const step of steps) {
          if (typeof step === "number") {
            growing.drop(step);
            twin = twin.slice(step);
          } else {
            views.push([step, [...step]]);
            growing.append(step.subarray(1, -1), announcedBytes);
            twin = [...twin, ...step.subarray(1, -1)];
          }
          views.push([growing.bytes, twin]);
        }
        for (const [view, expected] of views) assert.deepEqual([...view], expected);
      },
    ),
  );
});

test("GrowingBytes copies single-byte appends only when the length has doubled", () => {
  const growing = new GrowingBytes();
  const buffers = new Set<ArrayBufferLike>();
  for (let i = 0; i < 2 ** 12; i++) {
    growing.append(Uint8Array.of(i));
    buffers.add(growing.bytes.buffer);
  }
  assert.equal(buffers.size, 13);
});

test("GrowingBytes grows to exactly the announced length, but never beyond eight times the received bytes", () => {
  const growing = new GrowingBytes();
  const held = new Set<number>();
  for (let i = 0; i < 100; i++) {
    growing.append(new Uint8Array(1000), 100_000);
    held.add(growing.heldBytes);
  }
  assert.deepEqual([...held], [1000, 16_000, 100_000]);
});

test("dropped bytes count as held until the remaining bytes are copied or dropped too", () => {
  const growing = new GrowingBytes();
  const heldAfter = (change: () => void): number => {
    change();
    return growing.heldBytes;
  };
  growing.append(new Uint8Array(1000));
  const changes = [() => growing.drop(990), () => growing.append(new Uint8Array(5)), () => growing.drop(1)];
  assert.deepEqual([...changes, () => growing.drop()].map(heldAfter), [1000, 20, 20, 0]);
});
