import assert from "node:assert/strict";
import { test } from "node:test";
import { WatchResponse } from "../../base/proto/generated/rpc.ts";
import { WatchPosition } from "./watch-position.ts";

const KEY = Uint8Array.of(1);

function response(revision: number, ...modRevisions: number[]): WatchResponse {
  const events = modRevisions.map((modRevision) => ({ kv: { modRevision } }));
  return WatchResponse.decode(WatchResponse.encode({ header: { revision }, events }));
}

test("a watch resumes after its first creation, its last event or its last progress notification", () => {
  const position = new WatchPosition(KEY, 0);
  const steps = [
    () => position.onCreated(5),
    () => position.onCreated(90),
    () => position.onResponse(response(90, 6, 7)),
    () => position.onResponse(response(95)),
    () => position.onResponse(response(92)),
  ];
  const nextRevisions = steps.map((step) => {
    step();
    return position.nextRevision;
  });
  assert.deepEqual(nextRevisions, [6, 6, 8, 96, 96]);
});

test("a rollback is suspected only below a revision that the watch has both passed and been told of", () => {
  const future = new WatchPosition(KEY, 100);
  assert.deepEqual([future.onCreated(20), future.onCreated(20)], [undefined, undefined]);
  assert.deepEqual(future.onCreated(19), { seenRevision: 20, createdRevision: 19 });
  const past = new WatchPosition(KEY, 10);
  assert.deepEqual([past.onCreated(20), past.onCreated(9), past.onCreated(0)], [undefined, undefined, undefined]);
  assert.deepEqual(past.onCreated(8), { seenRevision: 9, createdRevision: 8 });
});

test("a watch that continues after a rollback does not suspect it again", () => {
  const position = new WatchPosition(KEY, 0);
  position.onCreated(20);
  position.rewind(position.onCreated(5)!);
  assert.deepEqual([position.onCreated(5), position.revision, position.nextRevision], [undefined, 5, 6]);
});
