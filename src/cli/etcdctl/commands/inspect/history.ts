/** `etcdctl history`: shows the versions and deletions of a key as diffs. */
import { momentText } from "../../../../backup/moment.ts";
import { ToolError } from "../../../../base/errors/tool-error.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { type KeyVersion, keyHistory } from "../../../../inspect/history.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { changeText, shownJson } from "./entry-text.ts";
import { outputFormat, revisionFlag, soleArgument } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { isKeyPrefix } from "./prefix-hint.ts";
import { jsonLine } from "./report-text.ts";

const PREFIX_HINT = "history takes one key. For a prefix, use `etcdctl diff PREFIX --rev N`";

export async function runHistory(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const key = soleArgument(invocation, "key");
  const revision = revisionFlag(flags);
  const format = outputFormat(invocation);
  if (flags.changed("backup-url") && flags.changed("from"))
    throw badArgs("--backup-url adds times to the cluster's history, and --from reads another source: choose one");
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({ revision });
    const options = { revision, limit: flags.number("limit"), onProgress: inspection.onProgress };
    const { versions, hasMore, compactRevision } = await keyHistory(source, key, options);
    const compacted =
      compactRevision > 0
        ? `history before revision ${compactRevision} was compacted; an older backup may have it (--from)`
        : undefined;
    if (versions.length === 0) {
      const hints = [(await isKeyPrefix(source, key)) ? PREFIX_HINT : undefined, compacted].filter(Boolean);
      throw new CommandExit(
        ExitCode.Error,
        `no version of ${terminalText(key)} was found`,
        hints.join("; ") || undefined,
      );
    }
    for (const { type, entry, previous, timeMs } of await withTimes(inspection, flags.text("backup-url"), versions)) {
      const time = timeMs === undefined ? undefined : momentText(timeMs);
      if (format === "json") inspection.print(jsonLine({ type, time, kv: shownJson(entry, flags) }));
      else {
        const change = changeText({ before: previous, after: type === "deleted" ? undefined : entry }, flags);
        inspection.print(
          `revision ${entry.modRevision}: ${type}${time === undefined ? "" : ` at ${time}`}\n${change}\n`,
        );
      }
    }
    if (hasMore) inspection.warn("older versions are left out; raise --limit");
    else if (compacted !== undefined) inspection.warn(compacted);
  });
}

async function withTimes(
  inspection: Inspection,
  url: string,
  versions: readonly KeyVersion[],
): Promise<readonly KeyVersion[]> {
  if (url === "") return versions;
  const { archivedTimes } = await import("../../../../inspect/archive-times.ts");
  try {
    const revisions = versions.map(({ entry }) => entry.modRevision);
    const times = await archivedTimes((await inspection.cluster()).client, url, revisions);
    return versions.map((version) => ({ ...version, timeMs: times.get(version.entry.modRevision) }));
  } catch (error) {
    if (!(error instanceof ToolError)) throw error;
    inspection.warn(`times are left out: ${error.message}`);
    return versions;
  }
}
