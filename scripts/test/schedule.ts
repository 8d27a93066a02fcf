/**
 * Decides when each test file starts. One file runs per core, and a few more while cores are idle, since many files
 * mostly wait for timers. A higher fixed number would starve the tests that have deadlines whenever several CPU-bound
 * files meet. The background files use the CPU time that is still left.
 */
import { availableParallelism, cpus, getPriority } from "node:os";
import type { TestFile } from "./catalog.ts";

const BASE_TASKS = Math.min(availableParallelism(), 8);
const EXTRA_TASKS = 2;
const SAMPLE_MS = 500;
const IDLE_CORES_MIN = 0.7;

/** Lower-priority processes yield the CPU at once, so their time counts as idle. */
const NICE_WEIGHT = getPriority() <= 0 ? 1 : 0;

const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle + NICE_WEIGHT * times.nice, 0);

type Task = (file: TestFile) => Promise<void>;

/** The work that is still under way when the first files start. */
export interface Preparations {
  /** All but the background files wait for this. */
  readonly built?: Promise<unknown>;
  /** The files that need real programs wait for this. */
  readonly installed?: Promise<unknown>;
}

/** Calls `task` for each file, in order as far as the files' needs allow. */
export async function schedule(files: readonly TestFile[], task: Task, preparations: Preparations = {}): Promise<void> {
  const [background, others] = [files.filter((file) => file.isBackground), files.filter((file) => !file.isBackground)];
  await Promise.all([runOnEachCore(background, task), runInForeground(others, task, preparations)]);
}

async function runInForeground(files: TestFile[], task: Task, { built, installed }: Preparations): Promise<void> {
  let isInstalled = false;
  const installation = Promise.resolve(installed).then(() => (isInstalled = true));
  await built;
  const waiting = new Set(files);
  // On a new machine, the files that need no program run while the programs are compiled.
  const isEarly = (file: TestFile): boolean => !isInstalled && file.programs.length === 0 && !file.isAlone;
  const early = waiting.values().filter((file) => isEarly(file) && waiting.delete(file));
  await runConcurrently(early, task);
  await installation;
  // The files that run alone come first, while there are background files to use the rest of the machine.
  for (const file of waiting) if (file.isAlone && waiting.delete(file)) await task(file);
  await runConcurrently(waiting, task);
}

async function runOnEachCore(files: readonly TestFile[], task: Task): Promise<void> {
  const queue = files.values();
  const work = async (): Promise<void> => {
    for (const file of queue) await task(file);
  };
  await Promise.all(Array.from({ length: BASE_TASKS }, work));
}

async function runConcurrently(files: Iterable<TestFile>, task: Task): Promise<void> {
  const running = new Set<Promise<void>>();
  let [lastIdleMs, hasIdleCore, wake] = [idleMs(), false, (): void => {}];
  const sampler = setInterval(() => {
    const nowIdleMs = idleMs();
    hasIdleCore = nowIdleMs - lastIdleMs > IDLE_CORES_MIN * SAMPLE_MS;
    lastIdleMs = nowIdleMs;
    wake();
  }, SAMPLE_MS).unref();
  for (const file of files) {
    while (running.size >= BASE_TASKS + (hasIdleCore ? EXTRA_TASKS : 0))
      await new Promise<void>((resolve) => (wake = resolve));
    hasIdleCore = false;
    const done = task(file).finally(() => {
      running.delete(done);
      wake();
    });
    running.add(done);
  }
  clearInterval(sampler);
  await Promise.all(running);
}
