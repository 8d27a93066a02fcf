// Runs one task per core, and a few more while cores are idle: many test files mostly wait for timers.
// A higher fixed concurrency would starve the tests that have deadlines whenever several CPU-bound files meet.
import { availableParallelism, cpus, getPriority } from "node:os";

const BASE_TASKS = Math.min(availableParallelism(), 8);
const EXTRA_TASKS = 2;
const SAMPLE_MS = 500;
const IDLE_CORES_MIN = 0.7;

/** Lower-priority processes yield the CPU at once, so their time counts as idle. */
const NICE_WEIGHT = getPriority() <= 0 ? 1 : 0;

const idleMs = () => cpus().reduce((sum, { times }) => sum + times.idle + NICE_WEIGHT * times.nice, 0);

/** Calls `task` for each item, in order, with one call per core at a time. */
export async function runOnEachCore(items, task) {
  const queue = items.values();
  const work = async () => {
    for (const item of queue) await task(item);
  };
  await Promise.all(Array.from({ length: BASE_TASKS }, work));
}

/** Calls `task` for each item, in order, and resolves when all calls have resolved. */
export async function runConcurrently(items, task) {
  const running = new Set();
  let [lastIdleMs, hasIdleCore, wake] = [idleMs(), false, () => {}];
  const sampler = setInterval(() => {
    const nowIdleMs = idleMs();
    hasIdleCore = nowIdleMs - lastIdleMs > IDLE_CORES_MIN * SAMPLE_MS;
    lastIdleMs = nowIdleMs;
    wake();
  }, SAMPLE_MS).unref();
  for (const item of items) {
    while (running.size >= BASE_TASKS + (hasIdleCore ? EXTRA_TASKS : 0))
      await new Promise((resolve) => (wake = resolve));
    hasIdleCore = false;
    const done = task(item).finally(() => {
      running.delete(done);
      wake();
    });
    running.add(done);
  }
  clearInterval(sampler);
  await Promise.all(running);
}
