/** An ArchiveWriter that runs in a worker thread. If the worker dies, the next call starts a new one. */
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { WorkerWarning } from "../../../base/io/node/worker-warnings.ts";
import type { ArchiveWriter } from "./archive-writer.ts";
import type { WorkerCall, WorkerReply, WriterSettings } from "./worker.ts";

/** The name of the worker's bundle: a file in dist/, or an asset in the single executable. */
const BUNDLE = "backup-worker.js";

/**
 * Starts the worker. Rejects with ToolError if the URL, the CA file or a recipient is invalid. Sends no request to the
 * store.
 */
export async function startWorkerWriter(settings: WriterSettings): Promise<ArchiveWriter> {
  const thread = new WriterThread(settings);
  try {
    await thread.call("open", []);
  } catch (error) {
    await thread.close();
    throw error;
  }
  return {
    histories: (...args) => thread.call("histories", args),
    outlines: (...args) => thread.call("outlines", args),
    putNote: (...args) => thread.call("putNote", args),
    newestSegment: (...args) => thread.call("newestSegment", args),
    newestBase: (...args) => thread.call("newestBase", args),
    lastLoss: (...args) => thread.call("lastLoss", args),
    runMsAt: (...args) => thread.call("runMsAt", args),
    isEncryptedAt: (...args) => thread.call("isEncryptedAt", args),
    hasOtherRecipients: (...args) => thread.call("hasOtherRecipients", args),
    putSegment: (...args) => thread.call("putSegment", args),
    beginBase: (...args) => thread.call("beginBase", args),
    appendBase: (...args) => thread.call("appendBase", args),
    finishBase: (...args) => thread.call("finishBase", args),
    abortBase: () => thread.call("abortBase", []),
    expire: (...args) => thread.call("expire", args),
    merge: (...args) => thread.call("merge", args),
    close: () => thread.close(),
  };
}

/** Runs one call in a new worker thread, which `signal` terminates early. Rejects with ToolError. */
export async function callWorker<T>(
  url: string,
  method: WorkerCall["method"],
  request: unknown,
  signal?: AbortSignal,
): Promise<T> {
  const thread = new WriterThread({ url, recipients: [] });
  const close = (): void => void thread.close();
  signal?.addEventListener("abort", close);
  try {
    signal?.throwIfAborted();
    return await thread.call<T>(method, [request]);
  } finally {
    signal?.removeEventListener("abort", close);
    close();
  }
}

class WriterThread {
  readonly #settings: WriterSettings;
  readonly #calls: Map<number, (reply: WorkerReply) => void> = new Map();
  #worker: Worker | undefined;
  #nextId = 0;
  #isClosed = false;

  constructor(settings: WriterSettings) {
    this.#settings = settings;
  }

  call<T>(method: WorkerCall["method"], args: readonly unknown[]): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) throw new ToolError("the archive is closed");
      const id = this.#nextId++;
      const moved = args.flatMap((arg) => (arg instanceof Uint8Array ? [arg.buffer as ArrayBuffer] : []));
      this.#worker ??= this.#start();
      this.#worker.postMessage({ id, method, args } satisfies WorkerCall, moved);
      this.#worker.ref();
      this.#calls.set(id, ({ result, error }) =>
        error === undefined ? resolve(result as T) : reject(new ToolError(error)),
      );
    });
  }

  /** Terminates the worker without waiting for it, because it may hang in a file system call. */
  close(): Promise<void> {
    this.#isClosed = true;
    void this.#worker?.terminate();
    this.#failAll("the archive is closed");
    return Promise.resolve();
  }

  #start(): Worker {
    const worker = new Worker(workerSource(), { eval: true, execArgv: [], workerData: this.#settings });
    let reason = "it exited";
    worker.on("message", (message: WorkerReply | WorkerWarning) => {
      if ("warning" in message) process.emitWarning(message.warning, message.type, message.code);
      else this.#settle(message);
    });
    worker.on("error", (error: Error) => {
      reason = error.message;
    });
    worker.on("exit", () => {
      this.#worker = undefined;
      this.#failAll(`the backup worker failed: ${reason}`);
    });
    return worker;
  }

  #settle(reply: WorkerReply): void {
    this.#calls.get(reply.id)?.(reply);
    this.#calls.delete(reply.id);
    if (this.#calls.size === 0) this.#worker?.unref();
  }

  #failAll(error: string): void {
    for (const id of this.#calls.keys()) this.#settle({ id, error });
  }
}

/** Returns a CommonJS script that runs `worker.ts`, whether from the single executable, the sources or the package. */
function workerSource(): string {
  const sea = process.getBuiltinModule("node:sea");
  if (sea.isSea()) return sea.getAsset(BUNDLE, "utf8");
  // `createRequire` is not imported, because webpack would remove an imported `createRequire()`.
  const modules = process.getBuiltinModule("node:module").createRequire(fileURLToPath(import.meta.url));
  // The sources find it through package.json. The tests choose the bundle there, which loads much faster.
  const worker = import.meta.url.endsWith(".ts") ? "#backup-worker" : `../${BUNDLE}`;
  return `require(${JSON.stringify(modules.resolve(worker))});`;
}
