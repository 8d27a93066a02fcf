/**
 * Outlasts a member that a supervisor keeps restarting. A member that refuses to start holds its locks and ports for a
 * part of each attempt, and must not be taken for one that runs.
 */
import { type Clock, sleep } from "./clock.ts";

const PATIENCE_MS = 5000;
const POLL_MS = 50;

/** Repeats the attempt until its result is final or five seconds have passed, and resolves to the last result. */
export async function betweenRestarts<T>(
  clock: Clock,
  attempt: () => Promise<T>,
  isFinal: (result: T) => boolean,
): Promise<T> {
  for (const endMs = clock.now() + PATIENCE_MS; ; await sleep(clock, POLL_MS)) {
    const result = await attempt();
    if (isFinal(result) || clock.now() >= endMs) return result;
  }
}
