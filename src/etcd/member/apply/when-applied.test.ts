import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberHost } from "../member-host.ts";
import { whenApplied } from "./when-applied.ts";

test("whenApplied() calls back once, at its index and not before", () => {
  const onApplied = new Set<(index: number) => void>();
  let calls = 0;
  whenApplied({ onApplied } as MemberHost, 2, () => calls++);
  const callsAt = [1, 2, 3].map((index) => {
    for (const listener of onApplied) listener(index);
    return calls;
  });
  assert.deepEqual(callsAt, [0, 1, 1]);
});
