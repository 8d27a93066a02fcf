import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { recordingLogger } from "../../../test/support/collected-log.ts";
import { sleep } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { Features } from "./features.ts";
import { periodicJob } from "./upkeep/job.ts";

function setUp(): { clock: SimulatedClock; logger: Logger; events: string[] } {
  const events: string[] = [];
  const log = (message: string): void => void events.push(message);
  const logger = recordingLogger(log);
  return { clock: new SimulatedClock(), logger, events };
}

test("a periodic job never overlaps itself, continues after a failure, and logs nothing once stopped", async () => {
  const { clock, logger, events } = setUp();
  const job = periodicJob({ clock, logger }, { periodMs: 100, failureMessage: "failed" }, async () => {
    events.push("run");
    await sleep(clock, 250);
    throw new Error("broken");
  });
  job.start();
  await clock.runUntil(sleep(clock, 450));
  await job.stop();
  await clock.runUntil(sleep(clock, 1000));
  assert.deepEqual(events, ["run", "failed", "run"]);
});

test("stop() waits for every job to stop, even if one fails to", async () => {
  const { clock, logger, events } = setUp();
  const features = new Features(logger);
  features.add({ start: () => void events.push("first"), stop: () => Promise.reject(new Error("broken")) }, undefined, {
    start: () => void events.push("second"),
    stop: () => sleep(clock, 100).then(() => void events.push("stopped")),
  });
  features.start();
  await clock.runUntil(features.stop());
  assert.deepEqual(events, ["first", "second", "stopped", "failed to stop a background job"]);
});
