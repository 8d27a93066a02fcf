/** A private directory for copies of a database, which may be large and contain secrets. */
import { rmSync } from "node:fs";
import { mkdtemp } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileError } from "./file-error.ts";

const SIGNALS = ["SIGHUP", "SIGINT", "SIGTERM"] as const;
/** The cleanup functions of all live temporary directories. The last signal listener to run calls them all. */
const pending = new Set<() => void>();

/**
 * Calls `use` with a new temporary directory. The directory is removed when `use` settles, when the process exits, or
 * when a signal terminates it. Rejects with FileError.
 */
export async function withTemporaryDirectory<T>(use: (directory: string) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), "etcd-ts-")).catch((error: NodeJS.ErrnoException) => {
    throw fileError("create a directory in $TMPDIR", tmpdir(), error);
  });
  const remove = (): void => rmSync(directory, { recursive: true, force: true });
  const onSignal = (signal: NodeJS.Signals): void => {
    // If another listener remains, that listener decides whether the process exits.
    if (process.listenerCount(signal) > 0) return;
    for (const each of pending) each();
    process.kill(process.pid, signal);
  };
  pending.add(remove);
  process.once("exit", remove);
  for (const signal of SIGNALS) process.prependOnceListener(signal, onSignal);
  try {
    return await use(directory);
  } finally {
    for (const signal of SIGNALS) process.off(signal, onSignal);
    process.off("exit", remove);
    pending.delete(remove);
    remove();
  }
}
