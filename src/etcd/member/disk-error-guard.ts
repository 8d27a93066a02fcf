/**
 * Wraps a member's clock to catch disk errors in scheduled callbacks. Callbacks read the database synchronously (a put
 * reads the previous value, a watcher reads missed events), and no caller is there to catch a read error. The wrapper
 * fails the member instead of crashing the process. It also catches the error of a callback that was already scheduled
 * when a commit failed, and then writes to the failed database.
 */
import { type Clock, withTurns } from "../../base/io/clock.ts";
import { FileError } from "../../base/io/file-system.ts";
import { BackendFatalError, BoltDamagedError } from "../disk/bolt/errors.ts";

/** True if the error means that a read from the disk failed or returned corrupt data. */
export function isReadFailure(error: unknown): error is FileError | BoltDamagedError {
  return error instanceof FileError || error instanceof BoltDamagedError;
}

export function failOnDiskErrors(clock: Clock, failed: (error: Error) => void): Clock {
  const guarded = (turn: () => void) => (): void => {
    try {
      turn();
    } catch (error) {
      // Any other error is a bug, and is rethrown with its stack.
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
