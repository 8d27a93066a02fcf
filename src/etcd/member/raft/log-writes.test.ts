/** The order of writes and responses is tested together with the driver, in `raft-driver.test.ts`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { emptyConfState, LOCAL_APPEND_THREAD, MessageType, newEntry, newMessage } from "../../raft/types.ts";
import { LogWrites } from "./log-writes.ts";

/**
 * The test decides when writes and installations finish. The result records the appends to memory and the responses to
 * Raft.
 */
function world() {
  const clock = new HandClock();
  const told: string[] = [];
  const saves: (() => void)[] = [];
  const installations: (() => void)[] = [];
  const save = () => new Promise<void>((resolve) => saves.push(resolve));
  const writes = new LogWrites(
    {
      clock,
      log: { append: save, saveSnapshot: save },
      hardState: { term: 1, vote: 0n, commit: 0 },
      consumer: { appended: () => told.push("memory"), applySnapshot: (_snapshot, done) => installations.push(done) },
    },
    {
      isAlone: () => false,
      deliver: (responses) => told.push(...responses.map(({ index }) => `answer ${index}`)),
      failed: assert.ifError,
    },
  );
  const append = (index: number, what: "entry" | "snapshot" = "entry"): void => {
    const snapshot = { data: new Uint8Array(0), metadata: { confState: emptyConfState(), index, term: 1 } };
    writes.append({
      ...newMessage(MessageType.MsgStorageAppend, LOCAL_APPEND_THREAD),
      ...(what === "entry" ? { entries: [newEntry(new Uint8Array(1))] } : { snapshot }),
      responses: [{ ...newMessage(MessageType.MsgStorageAppendResp, 1n), index }],
    });
  };
  const saved = (): Promise<void> => {
    saves.shift()!();
    return turn();
  };
  return { writes, clock, told, installations, append, saved };
}

test("a disk that is always busy but keeps finishing writes does not count as stalled", async () => {
  const { writes, clock, append, saved } = world();
  append(1);
  clock.advance(900);
  append(2);
  assert.equal(writes.stallMs(), 900);
  await saved();
  clock.advance(200);
  assert.equal(writes.stallMs(), 200);
});

test("a snapshot that becomes durable after the stop is not installed", async () => {
  const { writes, told, installations, append, saved } = world();
  append(1, "snapshot");
  writes.stop();
  await saved();
  assert.deepEqual([told, installations], [[], []]);
});

test("Raft is notified of entries after a second snapshot only when that snapshot is installed too", async () => {
  const { told, installations, append, saved } = world();
  for (const index of [1, 2]) {
    append(index, "snapshot");
    await saved();
  }
  installations[0]!();
  append(3);
  await saved();
  installations[1]!();
  assert.deepEqual(
    told.filter((each) => each !== "memory"),
    ["answer 1", "answer 2", "answer 3"],
  );
});
