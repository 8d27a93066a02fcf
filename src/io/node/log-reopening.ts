/** The open log files of this process. logrotate renames them, and then sends SIGHUP to have them reopened. */

/** Rejects if the path cannot be opened. Lines then go on to the old file. */
type Reopen = () => Promise<void>;

const logFiles = new Set<Reopen>();

/** Returns the function that undoes this. */
export function trackLogFile(reopen: Reopen): () => void {
  logFiles.add(reopen);
  return () => void logFiles.delete(reopen);
}

/** Resolves to one result for each file. */
export function reopenLogFiles(): Promise<PromiseSettledResult<void>[]> {
  return Promise.allSettled([...logFiles].map((reopen) => reopen()));
}
