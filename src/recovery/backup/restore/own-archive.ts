/**
 * Plans the restore for a command that the restore on another machine has printed. Members that do not share a backup
 * directory each upload the same Raft log as a backup history with a different ID. So if this archive lacks the
 * command's backup history, another history of the same cluster is used. The caller must compare the restored state
 * with the command's --expect-state, which is the only proof that both hold the same data.
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { ROOT } from "../../../etcd/member/config/archive-url.ts";
import type { Archive } from "../archive/archive.ts";
import { parseHistoryId } from "../archive/object-names.ts";
import { isMissingLocation } from "../open-archive.ts";
import { listAndPlan, type RestorePlan, type RestoreTarget } from "./restore-plan.ts";

const COPY_ADVICE =
  "copy the archive of the machine that printed the line to another directory here, and put that directory in the " +
  "line in place of the URL.";

/**
 * Adds a hint to copy the archive if it is missing. On a new machine, the directory in the printed command does not
 * exist.
 */
export function withCopyHint(error: unknown): unknown {
  if (!(error instanceof ToolError) || !isMissingLocation(error)) return error;
  return error.withHint(`check that its volume is mounted. Otherwise ${COPY_ADVICE}`);
}

/** Plans the restore in the named backup history, or in this archive's copy of it. Rejects with ToolError. */
export async function planPrintedCommand(
  archive: Archive,
  target: RestoreTarget,
  onProgress: (text: string) => void,
): Promise<RestorePlan> {
  const wanted = parseHistoryId(target.history ?? "");
  if (wanted === undefined) return await listAndPlan(archive, target, onProgress);
  const ids = await archive.store.folders(ROOT);
  if (ids.includes(target.history!)) return await listAndPlan(archive, target, onProgress);
  const reasons: string[] = [];
  for (const history of ids.filter((id) => parseHistoryId(id)?.clusterId === wanted.clusterId).toReversed()) {
    try {
      return await listAndPlan(archive, { ...target, history }, onProgress);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      reasons.push(`In its history ${history}, ${error.message}`);
    }
  }
  const problem = `this archive lacks the history ${target.history}, and has no copy of that state`;
  throw new ToolError([problem, ...reasons].join("\n")).withHint(COPY_ADVICE);
}
