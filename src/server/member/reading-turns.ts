/**
 * The clock of a member. What its turns need of the database they read at once (a put its previous value, watchers what
 * they missed), and nobody above them would catch it when the disk fails: it ends the member here, not the process that
 * the member is in. A turn that was due when a commit failed finds a database that takes no more writes.
 */
import { type Clock, withTurns } from "../../io/clock.ts";
import { FileError } from "../../io/file-system.ts";
import { BackendFatalError, BoltDamagedError } from "../../storage/bolt/errors.ts";

/** The disk gave no bytes, or wrong ones. */
export function isReadFailure(error: unknown): error is FileError | BoltDamagedError {
  return error instanceof FileError || error instanceof BoltDamagedError;
}

export function readingTurns(clock: Clock, failed: (error: Error) => void): Clock {
  const guarded = (turn: () => void) => (): void => {
    try {
      turn();
    } catch (error) {
      // Anything else is a bug, and keeps its stack.
      if (!isReadFailure(error) && !(error instanceof BackendFatalError)) throw error;
      failed(error);
    }
  };
  return {
    ...withTurns(clock, (callback) => clock.nextTurn(guarded(callback))),
    setTimer: (delayMs, callback) => clock.setTimer(delayMs, guarded(callback)),
    setRepeating: (periodMs, callback) => clock.setRepeating(periodMs, guarded(callback)),
  };
}
