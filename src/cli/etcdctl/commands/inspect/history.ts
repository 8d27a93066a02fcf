/** `etcdctl history`: shows the versions and deletions of the selected keys as diffs. */

import { type KeyVersion, scopeHistory } from "../../../../apps/inspect/history.ts";
import { selectionText } from "../../../../apps/inspect/selection/selection.ts";
import { ToolError } from "../../../../base/errors/tool-error.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { momentText } from "../../../../recovery/backup/moment.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { changeText, shownJson } from "./entry-text.ts";
import { outputFormat, revisionFlag, selectionOf } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { jsonLine } from "./report-text.ts";
import { nothingSelected, requireDecided, scopeOf } from "./selected-keys.ts";

export async function runHistory(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const selection = selectionOf(invocation);
  const revision = revisionFlag(flags);
  const format = outputFormat(invocation);
  if (flags.changed("backup-url") && flags.changed("from"))
    throw badArgs("--backup-url adds times to the cluster's history, and --from reads another source: choose one");
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({ revision, usesBackup: revision !== undefined });
    const options = { revision, limit: flags.number("limit"), onProgress: inspection.onProgress };
    const history = await scopeHistory(source, await scopeOf(flags, selection, [{ source, revision }]), options);
    const { versions, hasMore, compactRevision, gaps, undecided } = history;
    inspection.warnIfPartial(history);
    if (gaps.length > 0) {
      const others = gaps.length > 1 ? `, and ${gaps.length - 1} earlier gap(s)` : "";
      inspection.warn(`the history has a gap between revisions ${gaps[0]!.after} and ${gaps[0]!.before}${others}`);
    }
    const limit = compactRevision > 0 && !hasMore ? await inspection.historyLimit(source) : undefined;
    const compacted = limit && terminalText(`${limit.message}; ${limit.hint}`);
    if (versions.length === 0) {
      requireDecided(inspection, undecided);
      if ("objects" in selection) throw nothingSelected(selection, " in the retained history", compacted);
      const needsPrefix = "key" in selection && (await isKeyPrefix(source, selection.key));
      const hint = needsPrefix ? ADD_PREFIX_HINT : compacted;
      throw new CommandExit(ExitCode.Error, `no version of ${selectionText(selection)} was found`, hint);
    }
    for (const { type, entry, previous, timeMs } of await withTimes(inspection, flags.text("backup-url"), versions)) {
      const time = timeMs === undefined ? undefined : momentText(timeMs);
      if (format === "json") inspection.print(jsonLine({ type, time, kv: shownJson(entry, flags) }));
      else {
        const change = changeText({ before: previous, after: type === "deleted" ? undefined : entry }, flags);
        const key = "key" in selection ? "" : ` ${terminalText(entry.key)}`;
        inspection.print(
          `revision ${entry.modRevision}: ${type}${key}${time === undefined ? "" : ` at ${time}`}\n${change}\n`,
        );
      }
    }
    if (hasMore) inspection.warn("older versions are left out; raise --limit");
    else if (compacted !== undefined) inspection.warn(compacted);
    requireDecided(inspection, undecided);
  });
}

async function withTimes(
  inspection: Inspection,
  url: string,
  versions: readonly KeyVersion[],
): Promise<readonly KeyVersion[]> {
  if (url === "") return versions;
  try {
    const revisions = versions.map(({ entry }) => entry.modRevision);
    const times = await (await inspection.backed()).requiredTimesOf(revisions);
    return versions.map((version) => ({ ...version, timeMs: times.get(version.entry.modRevision) }));
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    inspection.warn(`times are left out: ${error.message}`);
    return versions;
  }
}
