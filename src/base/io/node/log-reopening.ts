/** The open log files of this process. logrotate renames them, and then sends SIGHUP to have them reopened. */

/** Reopens a log file. Rejects if the path cannot be opened; logging then continues to the old file. */
type Reopen = () => Promise<void>;

const logFiles = new Set<Reopen>();

/** Registers a log file for reopening. Returns a function that unregisters it. */
export function trackLogFile(reopen: Reopen): () => void {
  logFiles.add(reopen);
  return () => void logFiles.delete(reopen);
}

/** Reopens all registered log files. Resolves to one result per file. */
export function reopenLogFiles(): Promise<PromiseSettledResult<void>[]> {
  return Promise.allSettled([...logFiles].map((reopen) => reopen()));
}
