/** Builds the database as of a past moment, from a backup archive. */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { parentOf } from "../../../base/text/parent-path.ts";
import { changing, inlineCommand } from "../../../base/text/printed-command.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import type { ReplayOptions } from "../../../etcd/member/bootstrap/replayed-database.ts";
import { appendChecksum } from "../../offline/replay/snapshot-checksum.ts";
import { type Archive, KeyError, orObjectError, VanishedError } from "../archive/archive.ts";
import { ObjectError } from "../archive/envelope.ts";
import type { Point } from "../archive/object-names.ts";
import { openBase, type ProgressOptions, replayLog } from "./log-replay.ts";
import type { RestorePlan } from "./restore-plan.ts";

export interface SnapshotOptions extends ReplayOptions, ProgressOptions {
  /** Raises the revision by this much, and marks the new revision as compacted. */
  readonly revisionBump?: number | undefined;
  /** If true, a key-value hash that differs from the recorded one is an error, not a warning. */
  readonly refusesWrongHash?: boolean;
}

/** The state that the replay reached, before any revision bump. */
export interface Reached extends Point {
  readonly history: string;
  readonly warnings: readonly string[];
  /** See {@link RestorePlan.otherHistories}. Absent if there are none. */
  readonly otherHistories?: readonly string[];
}

/**
 * Writes a standard snapshot file to `path`. On failure, rejects with ToolError or FileError and leaves no file behind.
 */
export async function writeSnapshot(
  environment: ToolEnvironment,
  archive: Archive,
  plan: RestorePlan,
  path: string,
  options: SnapshotOptions,
): Promise<Reached> {
  const { fileSystem } = environment;
  const partial = `${path}.part`;
  try {
    const reached = await buildDatabase(environment, archive, plan, partial, options);
    await appendChecksum(fileSystem, partial);
    // A long replay leaves time for another command to save a file there.
    if ((await fileSystem.stat(path)) !== undefined) throw new ToolError(`${path} already exists`);
    await fileSystem.rename(partial, path);
    await fileSystem.syncDirectory(parentOf(path));
    return reached;
  } finally {
    await fileSystem.remove(partial);
  }
}

/**
 * Writes a database file, without a snapshot's checksum, to `path`. If a base is damaged, the next base in the plan is
 * used.
 */
export async function buildDatabase(
  environment: ToolEnvironment,
  archive: Archive,
  { history, bases, point, untilRevision, ...plan }: RestorePlan,
  path: string,
  options: SnapshotOptions,
): Promise<Reached> {
  const { revisionBump = 0, onProgress } = options;
  const damaged: string[] = [];
  for (const base of bases.toReversed()) {
    const database = await orObjectError(openBase(environment, archive, base, path, options));
    if (database instanceof KeyError) throw database;
    if (database instanceof ObjectError) {
      damaged.push(database.message);
      continue;
    }
    const replay = withClosing(database, async () => {
      let wrongHash: string | undefined;
      await replayLog(archive, database, {
        history: history.id,
        base,
        untilIndex: point.index,
        untilRevision,
        onProgress,
        onWrongHash: (problem) => {
          if (options.refusesWrongHash === true) throw problem;
          wrongHash ??= problem.message;
        },
      });
      database.clearSpaceAlarms();
      if (revisionBump > 0) database.bumpRevision(revisionBump);
      const warnings = [...plan.warnings, ...damaged.map((problem) => `${problem}; another base was used`)];
      if (wrongHash !== undefined)
        warnings.push(
          `${wrongHash}. The log is intact, so the database of that member was probably damaged, or the one that the ` +
            "base came from; `etcdutl backup verify --replay` compares the bases with the log",
        );
      if (database.isMarkedCorrupt)
        warnings.push(
          "a CORRUPT alarm was raised at this moment: restore an earlier one, or check the data and run " +
            inlineCommand(changing`etcdctl alarm disarm`),
        );
      return {
        history: history.id,
        timeMs: point.timeMs,
        index: database.index,
        revision: database.revision,
        warnings,
        ...(plan.otherHistories.length > 0 && { otherHistories: plan.otherHistories }),
      };
    });
    const reached = await orObjectError(replay);
    if (!(reached instanceof ObjectError)) return reached;
    if (!(reached instanceof VanishedError)) throw reached;
    damaged.push(reached.message);
  }
  throw new ToolError(damaged.join("\n"));
}
