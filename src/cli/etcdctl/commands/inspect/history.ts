/** `etcdctl history`. */
import { momentText } from "../../../../backup/moment.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { keyHistory } from "../../../../inspect/history.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { changeText, entryJson } from "./entry-text.ts";
import { outputFormat, revisionFlag, soleArgument } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { jsonLine } from "./report-text.ts";

export async function runHistory(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const key = soleArgument(invocation, "key");
  const revision = revisionFlag(flags);
  const format = outputFormat(flags, ["simple", "json"]);
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({ revision });
    const options = { revision, limit: flags.number("limit"), onProgress: inspection.onProgress };
    const { versions, hasMore, compactRevision } = await keyHistory(source, key, options);
    const compacted =
      compactRevision > 0
        ? `history before revision ${compactRevision} was compacted; an older backup may have it (--from)`
        : undefined;
    if (versions.length === 0)
      throw new CommandExit(ExitCode.Error, `no version of ${terminalText(key)} was found`, compacted);
    for (const { type, entry, previous, timeMs } of versions) {
      const time = timeMs === undefined ? undefined : momentText(timeMs);
      if (format === "json") inspection.print(jsonLine({ type, time, kv: entryJson(entry) }));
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
