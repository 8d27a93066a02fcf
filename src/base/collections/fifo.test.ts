import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { Fifo } from "./fifo.ts";

test("Fifo returns items in insertion order for any mix of pushes and shifts", async () => {
  await fc.assert(
    fc.property(fc.array(fc.boolean(), { maxLength: 200 }), (pushes) => {
      const fifo = new Fifo<number>();
      const twin: number[] = [];
      for (const [i, isPush] of pushes.entries()) {
        if (isPush) {
          fifo.push(i);
          twin.push(i);
        } else assert.equal(fifo.shift(), twin.shift());
        assert.equal(fifo.length, twin.length);
      }
    }),
  );
});
