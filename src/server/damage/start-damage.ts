/** Gives a refused start its damage as a typed cause, so that `damageOf()` finds it. */
import { type DamagedPart, DamageError, damageOf } from "../../base/errors/damage-error.ts";
import { FileError } from "../../io/file-system.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { checkStoppedLog } from "../../storage/wal/wal-check.ts";
import { problemText, WalDamagedError } from "../../storage/wal/wal-problem.ts";
import type { MemberEnvironment } from "../member-environment.ts";

/** For a file that is missing, or does not fit the others. */
export function damagedAtStart(message: string, file: { part: DamagedPart; path: string }): BootstrapError {
  return new BootstrapError(message, { cause: new DamageError(message, { ...file, offset: -1, reason: message }) });
}

/**
 * Returns `error`, with a cause if it is about damage in the log that a second read confirms. `appliedIndex` is the
 * database's, or 0 if that is not open yet.
 */
export async function withLogDamage(
  error: unknown,
  { fileSystem, dirs }: Pick<MemberEnvironment, "fileSystem" | "dirs">,
  appliedIndex: number,
): Promise<unknown> {
  if (!(error instanceof BootstrapError) || damageOf(error) !== undefined) return error;
  try {
    for (const requiredIndex of new Set([appliedIndex, 0])) {
      const log = await checkStoppedLog(fileSystem, dirs.wal, requiredIndex);
      if (log.ok) break;
      if (error.message.endsWith(problemText(log.problem)))
        return new BootstrapError(error.message, { cause: new WalDamagedError(log.problem) });
    }
  } catch (failure) {
    if (!(failure instanceof FileError)) throw failure;
  }
  return error;
}
