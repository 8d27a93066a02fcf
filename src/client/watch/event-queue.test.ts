import assert from "node:assert/strict";
import { test } from "node:test";
import { resultsDuring } from "../../../test/support/built-in-calls.ts";
import { EventQueue } from "./event-queue.ts";
import type { WatchEvent } from "./watch-types.ts";

test("the events of one large revision are read in order, without repeated copying of the rest", async () => {
  const queue = new EventQueue(1000, { pause: () => undefined, resume: () => undefined });
  const events = Array.from({ length: 8192 }, () => ({}) as WatchEvent);
  queue.push(events);
  let reads: ReturnType<EventQueue["next"]>[] = [];
  const copies = resultsDuring(Array.prototype, "slice", () => {
    reads = events.map(() => queue.next());
  });
  const copied = copies.flat().length;
  assert.ok(copied <= events.length, `${copied} were copied`);
  assert.ok((await Promise.all(reads)).every(({ value }, i) => value === events[i]));
});
