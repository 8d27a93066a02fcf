import assert from "node:assert/strict";
import { test } from "node:test";
import { newConfChange } from "../../raft/conf-change.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { ConfChangeType, type Message, MessageType, newMessage } from "../../raft/types.ts";
import { type ProposalOwner, ProposalQueue } from "./proposal-queue.ts";

const basicStatus = () => ({ hardState: { term: 7 } });

test("the callback of a cancelled request may propose another, and no proposal is lost or submitted twice", () => {
  const submitted: number[] = [];
  const node = {
    basicStatus,
    step({ entries }: Message): void {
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
      submitted: (suffix, data, term) => assert.deepEqual([data[0], term], [suffix, 7]),
    },
    0,
  );
  for (const suffix of [1, 2, 3]) queue.add(Uint8Array.of(suffix), suffix, false);
  queue.submit(0);
  assert.deepEqual(submitted, [4, 1, 3]);
});

test("a dropped proposal is reported at once, and an abandoned membership change is not proposed", () => {
  const told: string[] = [];
  const node = {
    basicStatus,
    step: () => "dropped",
    proposeConfChange({ nodeId }: { nodeId: bigint }): string {
      told.push(`proposed ${nodeId}`);
      return "dropped";
    },
  };
  const owner = {
    cancelIfUnwanted: (suffix: number) => suffix === 1,
    dropped: (suffix: number) => void told.push(`dropped ${suffix}`),
    submitted: () => assert.fail("raft drops all"),
  };
  const queue = new ProposalQueue(node as unknown as RawNode, owner, 0);
  for (const id of [1, 2])
    queue.addConfChange(newConfChange(ConfChangeType.ConfChangeRemoveNode, BigInt(id), new Uint8Array(0)), id);
  queue.add(Uint8Array.of(3), 3, false);
  queue.submit(0);
  assert.deepEqual(told, ["proposed 2", "dropped 2", "dropped 3"]);
});

test("forwarded proposals expire even if no leader is elected", () => {
  const queue = new ProposalQueue({} as RawNode, {} as ProposalOwner, 1000);
  queue.hold(newMessage(MessageType.MsgProp, 1n), 0);
  assert.equal(queue.isEmpty, false);
  queue.tick(6000);
  assert.equal(queue.isEmpty, true);
});
