import assert from "node:assert/strict";
import { test } from "node:test";
import { UnusedMemory } from "./unused-memory.ts";

function reading({ busyShare = 0.1, heap = 20, buffers = 30, slack = 20 } = {}) {
  const [heapBytes, bufferBytes] = [heap * 2 ** 20, buffers * 2 ** 20];
  return { busyShare, heapBytes, bufferBytes, residentBytes: heapBytes + bufferBytes + slack * 2 ** 20 };
}

function started(given = {}): UnusedMemory {
  const unused = new UnusedMemory();
  assert.equal(unused.step(reading(given)), "trim", "what the start has left");
  unused.trimmed(reading(given));
  for (let i = 0; i < 8; i++) assert.equal(unused.step(reading(given)), undefined);
  return unused;
}

test("a process that does not grow is left alone", () => {
  const unused = started();
  for (const slack of [20, 23, 20, 22]) assert.equal(unused.step(reading({ slack, buffers: slack + 15 })), undefined);
});

test("a busy process keeps its memory until the load ends", () => {
  const unused = started();
  assert.equal(unused.step(reading({ busyShare: 0.9, buffers: 90, slack: 60 })), undefined);
  assert.equal(unused.step(reading({ buffers: 90, slack: 60 })), "collect");
  assert.equal(unused.step(reading({ slack: 120 })), "trim");
});

test("a step that frees nothing is not repeated", () => {
  const unused = started();
  const grown = reading({ buffers: 90, slack: 60 });
  assert.equal(unused.step(grown), "collect");
  unused.trimmed(grown);
  assert.equal(unused.step(grown), undefined);
});

test("a large heap is collected only for a gain that matches its cost", () => {
  const unused = started({ heap: 1000 });
  assert.equal(unused.step(reading({ heap: 1000, buffers: 500 })), undefined);
  assert.equal(unused.step(reading({ heap: 1000, buffers: 530 })), "collect");
});

test("memory that a steady load takes back at once is trimmed only now and then", () => {
  const unused = started();
  let trims = 0;
  for (let i = 0; i < 60; i++) {
    if (unused.step(reading({ slack: 25 })) === undefined) continue;
    unused.trimmed(reading());
    trims++;
  }
  assert.equal(trims, 9);
});
