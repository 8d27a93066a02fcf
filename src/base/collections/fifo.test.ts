import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { Fifo } from "./fifo.ts";

test("items come out in the order in which they went in, however pushes and takes are mixed", () => {
  fc.assert(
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
