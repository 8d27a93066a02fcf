import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { AlarmAction, AlarmRequest, AlarmType } from "../../../base/proto/generated/rpc.ts";
import { AlarmStore } from "./alarm-store.ts";

const { NONE, NOSPACE, CORRUPT } = AlarmType;
const { GET, ACTIVATE, DEACTIVATE } = AlarmAction;

function apply(store: AlarmStore, action: AlarmAction, memberID: bigint, alarm: AlarmType): string {
  const alarms = store.apply(AlarmRequest.create({ action, memberID, alarm }));
  return `[${alarms.map((raised) => `${raised.memberID}:${raised.alarm}`).join(" ")}]`;
}

test("alarms are raised once per member and type, listed, and disarmed one by one", () => {
  const store = new AlarmStore(new MemoryBackend());
  assert.equal(apply(store, GET, 0n, NONE), "[]");
  assert.equal(apply(store, ACTIVATE, 2n, NOSPACE), "[2:1]");
  assert.equal(apply(store, ACTIVATE, 2n, NOSPACE), "[2:1]", "again: answered, nothing changes");
  assert.equal(apply(store, ACTIVATE, 1n, NOSPACE), "[1:1]", "another member: the cluster is capped already");
  assert.equal(apply(store, ACTIVATE, 3n, CORRUPT), "[3:2]");
  assert.equal(apply(store, GET, 0n, NONE), "[1:1 2:1 3:2]");
  assert.equal(apply(store, GET, 9n, NOSPACE), "[1:1 2:1]", "GET does not look at the member");
  assert.equal(store.isRaised(NOSPACE), true);
  assert.equal(apply(store, DEACTIVATE, 1n, NOSPACE), "[1:1]");
  assert.equal(apply(store, DEACTIVATE, 1n, NOSPACE), "[]", "not raised any more");
  assert.equal(apply(store, DEACTIVATE, 2n, NOSPACE), "[2:1]");
  assert.equal(store.isRaised(NOSPACE), false);
  assert.equal(store.isRaised(CORRUPT), true);
});

test("raising NONE and unknown actions do nothing", () => {
  const store = new AlarmStore(new MemoryBackend());
  assert.equal(apply(store, ACTIVATE, 1n, NONE), "[]");
  assert.equal(apply(store, 7 as AlarmAction, 1n, NOSPACE), "[]");
  assert.deepEqual(store.get(NONE), []);
});

test("raised alarms survive a restart, and disarmed ones do not", () => {
  const backend = new MemoryBackend();
  const store = new AlarmStore(backend);
  store.activate(2n ** 64n - 1n, CORRUPT);
  store.activate(0n, CORRUPT);
  store.activate(5n, NOSPACE);
  store.deactivate(5n, NOSPACE);
  const expected = [
    { memberID: 0n, alarm: CORRUPT },
    { memberID: 2n ** 64n - 1n, alarm: CORRUPT },
  ];
  assert.deepEqual(new AlarmStore(backend).get(NONE), expected);
});

test("a member may have both alarms, and disarming one leaves the other", () => {
  const store = new AlarmStore(new MemoryBackend());
  store.activate(1n, CORRUPT);
  store.activate(2n, NOSPACE);
  assert.equal(apply(store, DEACTIVATE, 1n, NOSPACE), "[]");
  store.activate(1n, NOSPACE);
  assert.equal(apply(store, GET, 0n, NONE), "[1:1 2:1 1:2]");
  assert.equal(apply(store, DEACTIVATE, 1n, CORRUPT), "[1:2]");
  assert.equal(apply(store, GET, 0n, NONE), "[1:1 2:1]");
});
