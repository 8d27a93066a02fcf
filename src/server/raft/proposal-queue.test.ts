import assert from "node:assert/strict";
import { test } from "node:test";
import type { RawNode } from "../../core/raft/raw-node.ts";
import type { Entry } from "../../core/raft/types.ts";
import { ProposalQueue } from "./proposal-queue.ts";

test("a request that is cancelled may propose another: none is lost or submitted twice", () => {
  const submitted: number[] = [];
  const node = {
    proposeEntries(entries: Entry[]): void {
      submitted.push(...entries.map(({ data }) => data[0]!));
    },
  };
  const unwanted = new Set([2]);
  const queue = new ProposalQueue(
    node as unknown as RawNode,
    {
      cancelIfUnwanted(suffix): boolean {
        if (!unwanted.delete(suffix)) return false;
        queue.add(Uint8Array.of(4), 4, true);
        return true;
      },
      dropped: () => assert.fail("raft takes all"),
    },
    0,
  );
  for (const suffix of [1, 2, 3]) queue.add(Uint8Array.of(suffix), suffix, false);
  queue.submit(0);
  assert.deepEqual(submitted, [4, 1, 3]);
});
