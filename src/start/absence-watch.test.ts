import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../test/sim/clock.ts";
import { sleep } from "../base/io/clock.ts";
import { absenceWatch } from "./absence-watch.ts";
import { Absences } from "./rules/absence.ts";

test("a member that stops while a peer is missing probes it no more, and does not fail", async (t) => {
  const clock = new SimulatedClock();
  const closing = new AbortController();
  const probe = t.mock.fn(async () => {
    closing.signal.throwIfAborted();
    return { kind: "silent", reason: "connection refused" };
  });
  const fail = t.mock.fn();
  const cluster = { votingMembers: () => [{ id: 2n, peerURLs: ["http://b:2380"] }] };
  const member = { memberId: 1n, fail, peers: { activeSinceMs: () => undefined }, state: { cluster } };
  const job = absenceWatch(
    { clock, closed: closing.signal, peers: { probe } } as never,
    member as never,
    new Absences(),
  );
  job.start();
  await clock.runUntil(sleep(clock, 500));
  closing.abort();
  await clock.runUntil(sleep(clock, 1000));
  await job.stop();
  assert.deepEqual([probe.mock.callCount(), fail.mock.callCount()], [1, 0]);
});
