/** Logs why a retry loop is still waiting, without writing a line for each retry. */
import type { Platform } from "./member-environment.ts";

/** The delay before the first warning. Shorter waits are normal when members start together. */
const FIRST_WARNING_MS = 4000;
const REPEAT_MS = 10_000;

/**
 * Returns a function to call with the reason for each failed attempt. Each warning lists the distinct reasons of the
 * recent attempts. `hint` tells the operator what to do, unless the latest attempt gives its own.
 */
export function waitLog(
  { clock, logger, activity }: Pick<Platform, "clock" | "logger" | "activity">,
  message: string,
  usualHint?: string,
): (reason: string, hint?: string) => void {
  const reasons = new Set<string>();
  let dueMs = clock.now() + FIRST_WARNING_MS;
  return (reason, hint = usualHint) => {
    activity?.block(reason, hint);
    // Collect only reasons from shortly before the next warning, since older ones may be resolved by then.
    if (clock.now() >= dueMs - FIRST_WARNING_MS / 2) reasons.add(reason);
    if (clock.now() < dueMs) return;
    logger.warn(message, { reason: [...reasons].join("; "), ...(hint !== undefined && { hint }) });
    reasons.clear();
    dueMs = clock.now() + REPEAT_MS;
  };
}
