/** Passes a worker thread's warnings to the main thread, which knows whether and where to write them. */
import { format } from "node:util";
import type { MessagePort } from "node:worker_threads";

export interface WorkerWarning {
  readonly warning: string;
  readonly type: string;
  readonly code: string | undefined;
}

/**
 * Forwards the calling worker's warnings to `port`. It also redirects the console, to which libraries such as the AWS
 * SDK write warnings.
 */
export function forwardWarnings(port: MessagePort): void {
  process.removeAllListeners("warning");
  process.on("warning", ({ message, name, code }: NodeJS.ErrnoException) => {
    port.postMessage({ warning: message, type: name, code } satisfies WorkerWarning);
  });
  const warn = (...args: unknown[]): void => process.emitWarning(format(...args));
  Object.assign(console, { debug: warn, log: warn, info: warn, warn, error: warn });
}
