import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HandClock } from "../../../test/support/fake-call.ts";
import { RangeResponse } from "../../base/proto/generated/rpc.ts";
import { RollbackCheck } from "./rollback-check.ts";
import { WatchPosition } from "./watch-position.ts";

function setUp() {
  const clock = new HandClock();
  const reads: PromiseWithResolvers<RangeResponse>[] = [];
  const told: string[] = [];
  const check = new RollbackCheck<{ name: string; position: WatchPosition }>({
    clock,
    range: () => reads[reads.push(Promise.withResolvers()) - 1]!.promise,
    onRollback: ({ name }) => void told.push(name),
  });
  const resume = (name: string, seen: number, created: number, knownRevision = seen) => {
    const watch = { name, position: new WatchPosition(Uint8Array.of(1), seen + 1) };
    check.onCreated(watch, knownRevision);
    check.onCreated(watch, created);
    return watch;
  };
  const respond = (revision: number): Promise<void> => {
    reads.at(-1)!.resolve(RangeResponse.create({ header: { clusterId: 1n, memberId: 1n, revision, raftTerm: 2 } }));
    return turn();
  };
  return { clock, reads, told, check, resume, respond };
}

test("a watch that resumes at a current member, or starts in the future, costs no read", () => {
  const { reads, resume } = setUp();
  resume("current", 20, 20);
  resume("future", 100, 20, 20);
  assert.equal(reads.length, 0);
});

test("a lagging member is no rollback, and a read judges only the watches that resumed before it", async () => {
  const { reads, told, resume, respond } = setUp();
  resume("first", 20, 5);
  for (const watch of ["second", "third"]) resume(watch, 30, 5);
  await respond(20);
  await respond(30);
  assert.deepEqual([told, reads.length], [[], 2]);
});

test("a failed read is repeated until one shows the rollback, for the watches that still exist", async () => {
  const { clock, reads, told, check, resume, respond } = setUp();
  resume("ahead", 20, 5);
  const removed = resume("removed", 20, 5);
  resume("reached", 6, 5);
  reads[0]!.reject(new Error("no leader"));
  await turn();
  clock.advance(500);
  check.forget(removed);
  await respond(6);
  assert.deepEqual([told, reads.length], [["ahead"], 2]);
});
