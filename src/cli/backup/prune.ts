/**
 * `etcdutl backup prune`: removes the backup histories that a later one has replaced, as after a restore. Without --yes
 * it only prints what it would remove.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { changing, type PrintedCommand } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { absoluteArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import { listArchive } from "../../recovery/backup/archive/catalog.ts";
import { pointText } from "../../recovery/backup/moment.ts";
import { carryOutPruning, preparePruning } from "../../recovery/backup/prune/prune.ts";
import { HistoryChoiceError, SEVERAL_LINEAGES } from "../../recovery/backup/restore/history-choice.ts";
import { headsOf } from "../../recovery/backup/restore/restore-plan.ts";
import type { Invocation } from "../cobra/command.ts";
import { ExitCode } from "../cobra/program.ts";
import { historyOf, withArchive } from "./archive-flags.ts";
import { resultFormat, withProgress } from "./backup-output.ts";
import { repeatedCommand } from "./history-commands.ts";

export async function prune({ environment, stdout }: CommandContext, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const { clock } = environment;
  const url = absoluteArchiveUrl(args[0]!);
  const format = resultFormat(flags);
  const ageMs = flags.durationMs("older-than");
  const only = historyOf(flags);
  if (ageMs < 0) throw new ToolError("--older-than must not be negative", ExitCode.BadArgs);
  const nowMs = clock.wallNow();
  const cutoffMs = ageMs === 0 ? Number.POSITIVE_INFINITY : nowMs - ageMs;
  await withArchive(url, flags, async (archive) => {
    const catalog = await withProgress(clock, (show) => listArchive(archive, show));
    const heads = headsOf(catalog);
    const choose = (id: string): PrintedCommand => changing`etcdutl backup choose ${url} --history=${id}`;
    if (heads.length > 1)
      throw new HistoryChoiceError(`nothing was removed: ${SEVERAL_LINEAGES}`, catalog, heads).withCommands(choose);
    const pruning = await preparePruning(archive, catalog, { nowMs, cutoffMs, only });
    const histories = pruning.verdicts.map((verdict) => {
      const history = catalog.histories.find(({ id }) => id === verdict.id);
      return { ...verdict, bytes: history?.bytes, end: history?.end };
    });
    const lines = histories.flatMap(({ id, action, reason, warning, bytes = 0, end }) => [
      `${action.padEnd(8)}${id}${end === undefined ? "" : `, ${humanBytes(bytes)}, until ${pointText(end)}`}`,
      `${"".padEnd(8)}${reason}`,
      ...(warning === undefined ? [] : [`${"".padEnd(8)}Warning: ${warning}`]),
    ]);
    let removed = { objects: 0, bytes: 0 };
    if (pruning.removals.length === 0) lines.push("There is nothing to remove.");
    else if (flags.bool("yes")) {
      removed = await withProgress(clock, (show) => carryOutPruning(environment, archive, pruning, show));
      lines.push(`Verified the newest history, and removed ${removed.objects} objects, ${humanBytes(removed.bytes)}.`);
    } else
      lines.push(
        "Nothing was removed. To carry out this plan, run:",
        `  ${shellCommand(changing`${repeatedCommand(invocation, {})} --yes`)}`,
      );
    stdout(format({ histories, removed }, lines));
  });
}
