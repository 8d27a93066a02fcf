/** Names one exact restored state, so that members can agree on it before each restores it. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { type Logger, SILENT_LOGGER } from "../../io/logger.ts";
import type { ToolEnvironment } from "../../offline/tool-environment.ts";
import type { Archive } from "../archive/archive.ts";
import { momentText } from "../moment.ts";
import { defaultRevisionBump, type MemberOptions, restoreMember } from "./restore-member.ts";
import { planRestore } from "./restore-plan.ts";

/** `HISTORY/INDEX/BUMP`. Needs no private key. Rejects if the archive is empty, damaged at its end or ambiguous. */
export async function newestRestorePoint(archive: Archive, logger: Logger = SILENT_LOGGER): Promise<string> {
  const plan = await planRestore(archive, {});
  for (const warning of plan.warnings) logger.warn("chose the backup's newest state with a warning", { warning });
  return `${plan.history.id}/${plan.point.index}/${defaultRevisionBump(plan)}`;
}

/**
 * The same point gives the same data and revision, even if the archive has grown since. The token is used as it is,
 * so the members must have agreed on a fresh one together with the point.
 */
export async function restorePoint(
  environment: ToolEnvironment,
  archive: Archive,
  point: string,
  options: Omit<MemberOptions, "revisionBump">,
): Promise<void> {
  const [, history, index, bump] = /^([\w-]+)\/(\d+)\/(\d+)$/.exec(point) ?? [];
  if (history === undefined) throw new ToolError(`invalid restore point ${JSON.stringify(point)}`);
  const plan = await planRestore(archive, { history, index: Number(index) });
  const { warnings, timeMs, revision } = await restoreMember(environment, archive, plan, {
    ...options,
    revisionBump: Number(bump),
    keepsToken: true,
  });
  environment.logger.warn("restored the backup; later writes are lost", {
    history,
    revision,
    moment: momentText(timeMs),
    "age-seconds": Math.round((environment.clock.wallNow() - timeMs) / 1000),
  });
  for (const warning of warnings) environment.logger.warn("restored the backup with a warning", { warning });
}
