import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { test } from "node:test";
import { OutputBufferPool, SocketOutput } from "./socket-output.ts";

type OnWritten = (error?: Error) => void;

/** A fake socket that records its writes and their completion callbacks. */
function recorder(unsentBytes = 0): { readonly socket: Socket; readonly writes: string[]; readonly ends: OnWritten[] } {
  const writes: string[] = [];
  const ends: OnWritten[] = [];
  const socket = {
    writable: true,
    writableLength: unsentBytes,
    write: (chunk: Uint8Array, onWritten?: OnWritten) => {
      writes.push(Buffer.from(chunk).toString());
      if (onWritten !== undefined) ends[writes.length - 1] = onWritten;
    },
    cork: () => undefined,
    uncork: () => undefined,
  };
  return { socket: socket as unknown as Socket, writes, ends };
}

test("many small chunks are sent in one write, in order, even if they overflow the small buffer", () => {
  const { socket, writes } = recorder();
  const output = new SocketOutput(socket, new OutputBufferPool());
  const chunks = Array.from({ length: 100 }, (_, i) => String(i).padStart(90, "."));
  for (const piece of chunks) output.append(Buffer.from(piece));
  output.flush();
  assert.deepEqual(writes, [chunks.join("")]);
  assert.equal(output.sentBytes, 9000);
});

test("chunks keep their order around one that is passed by reference", () => {
  const { socket, writes } = recorder();
  const output = new SocketOutput(socket, new OutputBufferPool());
  const chunks = ["a".repeat(1500), "b".repeat(20_000), "c".repeat(1500), "d".repeat(1500)];
  for (const piece of chunks) output.append(Buffer.from(piece));
  output.flush();
  assert.equal(writes.join(""), chunks.join(""));
});

test("a chunk of a few kilobytes is sent with its neighbours in one write, unless the peer reads slowly", () => {
  for (const [unsentBytes, writesExpected] of [
    [0, 1],
    [1, 3],
  ] as const) {
    const { socket, writes } = recorder(unsentBytes);
    const output = new SocketOutput(socket, new OutputBufferPool());
    const chunks = ["head", "v".repeat(5000), "tail"];
    for (const piece of chunks) output.append(Buffer.from(piece));
    output.flush();
    assert.equal(writes.join(""), chunks.join(""));
    assert.equal(writes.length, writesExpected);
  }
});

test("a buffer is released only when the last write of its bytes has completed successfully", (t) => {
  for (const chunks of [["short"], ["head", "v".repeat(20_000), "tail"]]) {
    for (const error of [undefined, new Error("reset")]) {
      const { socket, writes, ends } = recorder();
      const pool = new OutputBufferPool();
      const give = t.mock.method(pool, "give").mock;
      const onWritten = t.mock.fn();
      const output = new SocketOutput(socket, pool);
      for (const piece of chunks) output.append(Buffer.from(piece));
      output.whenWritten(onWritten);
      output.flush();
      const last = writes.length - 1;
      output.append(Buffer.from("later"));
      output.flush();
      for (const end of ends.slice(0, last)) end?.();
      assert.deepEqual([give.callCount(), onWritten.mock.callCount()], [0, 0]);
      ends[last]!(error);
      assert.deepEqual([give.callCount(), onWritten.mock.callCount()], error === undefined ? [1, 1] : [0, 0]);
    }
  }
});

test("the pool reuses the dozens of buffers that one event-loop iteration may fill", () => {
  const pool = new OutputBufferPool();
  const taken = new Set(Array.from({ length: 100 }, () => pool.take()));
  for (const buffer of taken) pool.give(buffer);
  for (let i = 0; i < 100; i++) assert.ok(taken.delete(pool.take()));
});
