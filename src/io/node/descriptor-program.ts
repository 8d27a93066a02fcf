/**
 * Runs a small program of the operating system on one of our open files: the way to flock(2) and fallocate(2), which
 * Node does not offer. The child inherits the descriptor as its number 3, so it works on our open file description.
 *
 * Starting a child copies the page tables of what it inherits, and holds the loop meanwhile: 2 to 3 ms for each 100 MB.
 * From {@link INHERITED_BYTES_MAX} on, a worker thread starts the child instead; then the loop only waits for page
 * faults, less than half as long.
 */
import { spawn } from "node:child_process";
import { Worker } from "node:worker_threads";
import { memoryUsage } from "./memory-usage.ts";

const INHERITED_BYTES_MAX = 200e6;

/**
 * V8 keeps its heap from children (MADV_DONTFORK). Its many mappings still take a fifth of the time that other memory
 * does, on Node 20 to 26.
 */
function inheritedBytes(): number {
  const { rss, heapTotal } = memoryUsage();
  return rss - 0.8 * heapTotal;
}

/** How a program ended. `missing`: it is not installed (or may not be run). */
export type ProgramEnd =
  | { readonly kind: "exit"; readonly status: number }
  | { readonly kind: "missing" }
  | { readonly kind: "failed"; readonly cause: unknown };

/**
 * Runs `program args` with descriptor 3 = fd and no other input or output. Without a `thread` it may hold the loop.
 * Never rejects.
 */
export function runOnDescriptor(
  program: string,
  args: readonly string[],
  fd: number,
  thread?: ProgramThread,
): Promise<ProgramEnd> {
  if (thread !== undefined && inheritedBytes() >= INHERITED_BYTES_MAX) return thread.run(program, args, fd);
  // Node tells of some failures to start by an event, and throws others: ENOMEM, say.
  return new Promise<ProgramEnd>((resolve) => {
    const child = spawn(program, args, { stdio: ["ignore", "ignore", "ignore", fd] });
    child.once("error", (cause) => resolve(endOfError(cause)));
    child.once("exit", (status, signal) =>
      resolve(status === null ? { kind: "failed", cause: signal } : { kind: "exit", status }),
    );
  }).catch(endOfError);
}

// Plain text, because a worker file would need a path that holds in source, build and bundle alike.
const WORKER_TEXT = `
const { parentPort, workerData: idleMs } = require("node:worker_threads");
const { spawnSync } = require("node:child_process");
let idle;
parentPort.on("message", ({ program, args, fd }) => {
  clearTimeout(idle);
  const end = spawnSync(program, args, { stdio: ["ignore", "ignore", "ignore", fd] });
  parentPort.postMessage({ status: end.status, signal: end.signal, code: end.error?.code });
  idle = setTimeout(() => parentPort.postMessage("idle"), idleMs);
});
`;

interface WorkerAnswer {
  readonly status: number | null;
  readonly signal: string | null;
  readonly code: string | undefined;
}

interface StartedWorker {
  readonly worker: Worker;
  /** For the ends of its programs, in their order; undefined when the thread ended first. */
  readonly waiting: ((end: ProgramEnd | undefined) => void)[];
}

/** Large values fill a segment of the log each second, and each needs a child. */
const IDLE_MS = 10_000;

/**
 * A worker thread that runs programs one after the other. It has a heap of its own, and its start takes up to 0.1 s of
 * CPU: so it comes with the first program and goes when there was none for a while. It keeps the process alive only
 * while a program runs.
 */
export class ProgramThread {
  readonly #idleMs: number;
  #running: StartedWorker | undefined;

  constructor(idleMs: number = IDLE_MS) {
    this.#idleMs = idleMs;
    this.#running = undefined;
  }

  /**
   * As {@link runOnDescriptor}. The loop starts the program if the thread fails, as it does in a working directory that
   * was removed.
   */
  async run(program: string, args: readonly string[], fd: number): Promise<ProgramEnd> {
    const end = await new Promise<ProgramEnd | undefined>((resolve) => {
      const { worker, waiting } = (this.#running ??= this.#start());
      waiting.push(resolve);
      worker.ref();
      worker.postMessage({ program, args, fd });
    }).catch(() => undefined);
    return end ?? runOnDescriptor(program, args, fd);
  }

  #start(): StartedWorker {
    const worker = new Worker(WORKER_TEXT, { eval: true, workerData: this.#idleMs, execArgv: [] });
    const waiting: StartedWorker["waiting"] = [];
    const forget = (): void => {
      if (this.#running?.worker === worker) this.#running = undefined;
      for (const resolve of waiting.splice(0)) resolve(undefined);
    };
    worker.on("message", (answer: WorkerAnswer | "idle") => {
      if (answer !== "idle") {
        waiting.shift()?.(endOfAnswer(answer));
        if (waiting.length === 0) worker.unref();
      } else if (waiting.length === 0) {
        // Decided here: the worker cannot know whether a program is on its way to it.
        forget();
        void worker.terminate();
      }
    });
    worker.once("error", forget);
    worker.once("exit", forget);
    return { worker, waiting };
  }
}

function endOfAnswer(answer: WorkerAnswer): ProgramEnd {
  if (answer.status !== null) return { kind: "exit", status: answer.status };
  return answer.code === undefined ? { kind: "failed", cause: answer.signal } : endOfError(answer);
}

function endOfError(cause: unknown): ProgramEnd {
  const { code = "" } = cause as { readonly code?: string };
  return ["ENOENT", "ENOTDIR", "EACCES", "EPERM"].includes(code) ? { kind: "missing" } : { kind: "failed", cause };
}
