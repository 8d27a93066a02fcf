import assert from "node:assert/strict";
import { test } from "node:test";
import { recordingLogger } from "../../../../test/support/collected-log.ts";
import { startEtcd } from "../../../start/index.ts";
import { SnapshotRetries } from "./member-raft.ts";

test("a new single member campaigns once, when its bootstrap entries are applied (ADR 0003)", async () => {
  const lines: string[] = [];
  const keep = (message: string): void => void lines.push(message);
  const logger = recordingLogger(keep);
  const etcd = await startEtcd({ logger });
  await etcd.close();
  const stands = lines.findIndex((line) => line.includes("started as single-node"));
  const added = lines.findIndex((line) => line.includes("added member"));
  assert.ok(added >= 0 && stands > added, lines.join("\n"));
  assert.equal(lines.filter((line) => line.includes("cannot campaign")).length, 0);
  assert.equal(lines.filter((line) => line.includes("is starting a new election")).length, 1);
});

test("the pause after a failed snapshot doubles up to eight seconds, and resets when a snapshot is delivered", () => {
  const retries = new SnapshotRetries();
  const pauseMs = (): number => {
    retries.failed(2n, 0);
    let nowMs = 0;
    while (retries.takeDue(nowMs).length === 0) nowMs += 100;
    return nowMs;
  };
  assert.deepEqual(Array.from({ length: 7 }, pauseMs), [0, 500, 1000, 2000, 4000, 8000, 8000]);
  retries.delivered(2n);
  assert.equal(pauseMs(), 0);
});

test("an old failure is not reported while the next snapshot is in flight, because Raft would send a third", () => {
  const retries = new SnapshotRetries();
  for (const to of [2n, 3n]) retries.failed(to, 0);
  retries.started(2n);
  assert.deepEqual([retries.takeDue(0), retries.takeDue(0)], [[3n], []]);
});
