import assert from "node:assert/strict";
import { test } from "node:test";
import { optimizerPauseJob } from "./optimizer-pause.ts";
import { NO_VITALS } from "./rules/health-report.ts";
import type { ClusterHealth, MemberHealth } from "./rules/sickness.ts";

/** The phases are in seconds, and alternate between CPU-starved and healthy. The job stops after the last one. */
function changes(...phases: number[]): string[] {
  let nowMs = 0;
  const health = { onSample: new Set<() => void>(), own: {} as MemberHealth, cluster: {} as ClusterHealth };
  const seen: string[] = [];
  const job = optimizerPauseJob({ clock: { now: () => nowMs }, health }, (isPaused) => {
    seen.push(`${nowMs / 1000} ${isPaused ? "pause" : "resume"}`);
  });
  job.start();
  for (const [at, seconds] of phases.entries()) {
    health.own = { vitals: { ...NO_VITALS, starvedShare: at % 2 === 0 ? 1 : 0 } } as MemberHealth;
    for (let n = 0; n < seconds; n++, nowMs += 1000) for (const listener of health.onSample) listener();
  }
  void job.stop();
  return seen;
}

test("the optimizer pauses while the member is starved, and resumes five seconds later", () => {
  assert.deepEqual(changes(0, 10), []);
  assert.deepEqual(changes(3, 2, 3, 20), ["0 pause", "12 resume"]);
});

test("the optimizer resumes after a minute of starvation, and pauses again only after a recovery", () => {
  assert.deepEqual(changes(200, 10, 2), ["0 pause", "60 resume", "210 pause", "212 resume"]);
});
