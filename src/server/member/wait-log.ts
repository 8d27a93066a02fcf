/** Explains a long wait without a log line for each retry. */
import type { Outside } from "./member-environment.ts";

/** Shorter waits are normal when members start together. */
const FIRST_WARNING_MS = 4000;
const REPEAT_MS = 10_000;

/** Call the result after each attempt. A line has the distinct reasons of the last attempts. `hint`: the next step. */
export function waitLog(
  { clock, logger, activity }: Pick<Outside, "clock" | "logger" | "activity">,
  message: string,
  hint?: string,
): (reason: string) => void {
  const reasons = new Set<string>();
  let dueMs = clock.now() + FIRST_WARNING_MS;
  return (reason) => {
    activity?.block(reason, hint);
    // Older reasons may be resolved by the time of the line.
    if (clock.now() >= dueMs - FIRST_WARNING_MS / 2) reasons.add(reason);
    if (clock.now() < dueMs) return;
    logger.warn(message, { reason: [...reasons].join("; "), ...(hint !== undefined && { hint }) });
    reasons.clear();
    dueMs = clock.now() + REPEAT_MS;
  };
}
