/**
 * Compares a stopped member's damaged files with the state that a restore would give it. It runs in the backup worker.
 */

import { lastUnshippedWrite } from "../../core/repair/unshipped-writes.ts";
import { withClosing } from "../../io/closing.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { LogRuns } from "../../offline/salvage/log-runs.ts";
import { SegmentFiles } from "../../offline/salvage/stored-entries.ts";
import type { DataDir } from "../../storage/data-dir.ts";
import { surveyDatabase } from "../../storage/survey/database-survey.ts";
import { loadOrigin } from "../lineage/origin.ts";

/**
 * What the files hold and the restore point (`restore-point.ts`) lacks; undefined if nothing. Rejects with FileError.
 */
export async function restoreLoss(fileSystem: FileSystem, dirs: DataDir, point: string): Promise<string | undefined> {
  const [history, index] = point.split("/");
  const origin = await loadOrigin(fileSystem, dirs.root);
  // The indexes of another history say nothing about this log.
  const isOwn = origin?.kind === "history" && origin.history === history;
  const shippedIndex = isOwn ? Number(index) : 0;
  // The database may be damaged as well, and `etcdutl recover` can still use most of it.
  const database = await surveyDatabase({ fileSystem, clock: new NodeClock() }, dirs.db, { isThorough: false });
  const files = new SegmentFiles(fileSystem);
  const last = await withClosing(files, async () => {
    const { runs } = await LogRuns.read(files, dirs.wal, { fromIndex: shippedIndex });
    const entries = runs.flatMap((run) => run.entries);
    return lastUnshippedWrite({ appliedIndex: database.index, entries }, shippedIndex);
  });
  if (last === undefined) return undefined;
  const backup = isOwn ? `ends with entry ${shippedIndex}` : "is not known to come from them";
  return `its files hold writes up to entry ${last}, and the backup ${backup}`;
}
