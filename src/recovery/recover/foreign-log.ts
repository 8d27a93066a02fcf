/** Refuses a WAL that is not the data directory's own. Replaying it would mix the keys of two clusters. */

import { idHex } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { changesIn } from "../../etcd/state/membership/logged-roles.ts";
import { knowsAnyOf } from "../backup/restore/old-data.ts";
import { LogRuns } from "../offline/salvage/log-runs.ts";
import type { SegmentFiles } from "../offline/salvage/stored-entries.ts";
import type { Assessment } from "../rules/findings.ts";
import type { Survey } from "../survey/survey.ts";

/** Throws ToolError. */
export async function requireOwnLog(survey: Survey, found: Assessment, files: SegmentFiles): Promise<void> {
  const { dirs, log } = survey;
  if (log.owner === undefined) return;
  const reason = await foreignReason(survey, found, log.owner.memberId, files);
  if (reason === undefined) return;
  throw new ToolError(`the WAL in ${goQuote(dirs.wal)} does not belong to ${goQuote(dirs.root)}: ${reason}`).withHint(
    "give the WAL directory that this member ran with. To use the database alone, give an empty directory as its WAL.",
  );
}

async function foreignReason(
  { dirs, log, database, markers }: Survey,
  found: Assessment,
  memberId: bigint,
  files: SegmentFiles,
): Promise<string | undefined> {
  if (found.log === "misplaced" || (database.isRestored && ["foreign", "overwritten"].includes(found.origin)))
    return "it is from before the restore of that database";
  const owner = `it is from member ${idHex(memberId)}`;
  // The WAL mark stays in the data directory, so it names that directory's member even if the database is lost. It may
  // be outdated: etcd leaves it in place when the member joins again under a new ID.
  const markedId = markers.walMark.value?.memberId ?? memberId;
  const isOutdated = knowsAnyOf(database, [memberId]) && !database.members.some(({ id }) => id === markedId);
  if (dirs.wal !== dataDir(dirs.root, "").wal && markedId !== memberId && !isOutdated)
    return `${owner}, and the directory is from member ${idHex(markedId)}`;
  // A damaged database may have lost some members, and a damaged WAL may name only its owner.
  if (database.members.length === 0 || (database.state !== "intact" && log.state !== "intact")) return undefined;
  if (knowsAnyOf(database, [memberId, ...log.roles.keys()])) return undefined;
  // An old database may be from before all of today's members joined.
  const changes = changesIn((await LogRuns.read(files, dirs.wal)).runs.flatMap(({ entries }) => entries));
  const changedIds = changes.map(({ nodeId }) => nodeId);
  return knowsAnyOf(database, changedIds) ? undefined : `${owner} of another cluster`;
}
