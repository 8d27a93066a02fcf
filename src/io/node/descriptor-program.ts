/**
 * Runs a system utility on one of our open files, to reach flock(2) and fallocate(2), which Node does not expose. The
 * child inherits the file as descriptor 3, so it operates on our open file description.
 *
 * Spawning a child copies the page tables of the inherited memory, which blocks the event loop for 2 to 3 ms per 100
 * MB. From {@link INHERITED_BYTES_MAX} on, a worker thread spawns the child instead. The event loop then stalls only on
 * page faults, for less than half as long.
 */
import { spawn } from "node:child_process";
import { Worker } from "node:worker_threads";
import { memoryUsage } from "./memory-usage.ts";

const INHERITED_BYTES_MAX = 200e6;

/**
 * Estimates the memory that makes a fork slow. V8 excludes its heap from forks (MADV_DONTFORK), but the heap's many
 * mappings still cost a fifth as much time as other memory, on Node 20 to 26.
 */
function inheritedBytes(): number {
  const { rss, heapTotal } = memoryUsage();
  return rss - 0.8 * heapTotal;
}

/** The outcome of running a program. `missing` means that it is not installed or not executable. */
export type ProgramResult =
  | { readonly kind: "exit"; readonly status: number }
  | { readonly kind: "missing" }
  | { readonly kind: "failed"; readonly cause: unknown };

/**
 * Runs `program args` with `fd` as descriptor 3 and no other input or output. Without a `thread`, it may block the
 * event loop. Never rejects.
 */
export function runOnDescriptor(
  program: string,
  args: readonly string[],
  fd: number,
  thread?: ProgramThread,
): Promise<ProgramResult> {
  if (thread !== undefined && inheritedBytes() >= INHERITED_BYTES_MAX) return thread.run(program, args, fd);
  // Node reports some spawn failures as an event, and throws others, such as ENOMEM.
  return new Promise<ProgramResult>((resolve) => {
    const child = spawn(program, args, { stdio: ["ignore", "ignore", "ignore", fd] });
    child.once("error", (cause) => resolve(resultOfError(cause)));
    child.once("exit", (status, signal) =>
      resolve(status === null ? { kind: "failed", cause: signal } : { kind: "exit", status }),
    );
  }).catch(resultOfError);
}

// The worker's source is a string, because a file would need a path that is valid in the source tree, the build and the
// bundle alike.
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

interface WorkerResponse {
  readonly status: number | null;
  readonly signal: string | null;
  readonly code: string | undefined;
}

interface StartedWorker {
  readonly worker: Worker;
  /** One callback per pending program, in order. It receives undefined if the thread exits before the program does. */
  readonly waiting: ((end: ProgramResult | undefined) => void)[];
}

/**
 * How long an idle worker is kept. When clients write large values, a WAL segment fills every second, and each new
 * segment needs a child process.
 */
const IDLE_MS = 10_000;

/**
 * A worker thread that runs programs one at a time. The thread has its own heap and takes up to 0.1 s of CPU to start,
 * so it starts on first use and stops after an idle period. It keeps the process alive only while a program runs.
 */
export class ProgramThread {
  readonly #idleMs: number;
  #running: StartedWorker | undefined;

  constructor(idleMs: number = IDLE_MS) {
    this.#idleMs = idleMs;
    this.#running = undefined;
  }

  /**
   * Like {@link runOnDescriptor}. If the worker fails, for example because the working directory was removed, the
   * calling thread spawns the program.
   */
  async run(program: string, args: readonly string[], fd: number): Promise<ProgramResult> {
    const end = await new Promise<ProgramResult | undefined>((resolve) => {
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
    worker.on("message", (response: WorkerResponse | "idle") => {
      if (response !== "idle") {
        waiting.shift()?.(resultOfResponse(response));
        if (waiting.length === 0) worker.unref();
      } else if (waiting.length === 0) {
        // The parent thread stops the idle worker, because the worker cannot know whether a request is in transit.
        forget();
        void worker.terminate();
      }
    });
    worker.once("error", forget);
    worker.once("exit", forget);
    return { worker, waiting };
  }
}

function resultOfResponse(response: WorkerResponse): ProgramResult {
  if (response.status !== null) return { kind: "exit", status: response.status };
  return response.code === undefined ? { kind: "failed", cause: response.signal } : resultOfError(response);
}

function resultOfError(cause: unknown): ProgramResult {
  const { code = "" } = cause as { readonly code?: string };
  return ["ENOENT", "ENOTDIR", "EACCES", "EPERM"].includes(code) ? { kind: "missing" } : { kind: "failed", cause };
}
