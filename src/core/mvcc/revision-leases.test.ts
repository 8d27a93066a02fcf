import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { RevisionLeases } from "./revision-leases.ts";

test("each revision has the lease that it was added with", () => {
  const anyLease = fc.oneof(fc.constantFrom(0n, -1n, 2n ** 31n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));
  fc.assert(
    fc.property(fc.array(anyLease, { maxLength: 100 }), fc.constantFrom(2, 2 ** 31 - 5), (added, first) => {
      const leases = new RevisionLeases();
      for (const [i, lease] of added.entries()) leases.add(first + (i >>> 2), i & 3, lease);
      for (const [i, lease] of added.entries()) assert.equal(leases.get(first + (i >>> 2), i & 3), lease);
      assert.equal(leases.isEmpty, !added.some((lease) => lease !== 0n));
    }),
  );
});
