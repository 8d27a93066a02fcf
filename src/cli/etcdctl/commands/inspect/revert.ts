/** `etcdctl revert`: sets keys back to their values at an earlier revision or time. */
import { applyPlan, requireWritable } from "../../../../apps/inspect/rewind/apply.ts";
import { CREATED_SINCE } from "../../../../apps/inspect/rewind/differences.ts";
import { planRevert, type RevertPlan } from "../../../../apps/inspect/rewind/revert.ts";
import { countsOf, isWritten } from "../../../../apps/inspect/rewind/wanted.ts";
import { type Selection, selectionText } from "../../../../apps/inspect/selection/selection.ts";
import type { Source } from "../../../../apps/inspect/source/source.ts";
import { changing } from "../../../../base/text/printed-command.ts";
import { shellCommand } from "../../../../base/text/shell-quote.ts";
import { repeatedCommand } from "../../../backup/history-commands.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { outputFormat, revisionFlag, selectionOf } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { originText } from "./report-text.ts";
import { nothingSelected, scopeOf, warnOfUnmatched } from "./selected-keys.ts";
import { PlanPrinter, type PlanSummary } from "./write-plan.ts";

/** The flags that say where the earlier state comes from, or that held only for this run. */
const NOT_UNDONE =
  /^--(at|from|wal-dir|history|salvage|salvage-report|unchanged-since|delete-new|controllers-restarted)(=|$)/;

export async function runRevert(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const selection = selectionOf(invocation);
  const format = outputFormat(invocation);
  const revision = revisionFlag(flags);
  if (revision === undefined && !flags.changed("at") && !flags.changed("from"))
    throw badArgs("revert needs an earlier state: give --rev, which `etcdctl history KEY` lists, --at or --from");
  if (flags.bool("delete-new") && flags.bool("salvage"))
    throw badArgs("--delete-new cannot be used with --salvage: it would delete the keys that the source has lost");
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({ revision, usesBackup: true });
    const cluster = await inspection.cluster();
    const states = [{ source, revision }, { source: cluster }];
    const span = await scopeOf(flags, selection, states);
    await warnOfUnmatched(inspection, selection, span, states);
    const plan = await planRevert({
      source,
      cluster,
      span,
      revision,
      deletesNew: flags.bool("delete-new"),
      isRestarted: flags.bool("controllers-restarted"),
      unchangedSince: revisionFlag(flags, "unchanged-since"),
      onProgress: inspection.onProgress,
    });
    if (plan.unchanged === 0 && plan.items.every(({ reason }) => reason === CREATED_SINCE))
      throw await nothingToRevert(source, selection, plan);
    const printer = new PlanPrinter(inspection, flags, format);
    const summary = summaryOf(plan, invocation);
    if (format !== "json") inspection.print(`${originText(plan)}:\n`);
    for (const item of plan.items) printer.item(item);
    printer.summary(summary);
    requireWritable({ ...plan, refused: summary.counts.refuse! }, { skipRefused: flags.bool("skip-refused") });
    if (summary.counts.skip && "key" in selection)
      throw new CommandExit(ExitCode.Error, "the key is skipped; nothing was written");
    // A relative time would mean another state in a second run.
    if (flags.bool("yes") && flags.changed("at") && summary.undo !== undefined)
      inspection.notice(`if this is interrupted, repeat it with --rev=${plan.revision} in place of --at`);
    await printer.conclude(summary, (options) => applyPlan(cluster.client, plan, options));
  });
}

async function nothingToRevert(source: Source, selection: Selection, plan: RevertPlan): Promise<CommandExit> {
  if ("objects" in selection) {
    const newer = `${plan.items.length} matching object(s) were created since; --delete-new deletes them.`;
    return nothingSelected(selection, ` at revision ${plan.revision}`, plan.items.length > 0 ? newer : undefined);
  }
  const needsPrefix = "key" in selection && plan.items.length === 0 && (await isKeyPrefix(source, selection.key));
  const hint = needsPrefix ? ADD_PREFIX_HINT : "choose another state, or add --delete-new to delete newer keys.";
  return new CommandExit(
    ExitCode.Error,
    `${selectionText(selection)} did not exist at revision ${plan.revision}`,
    hint,
  );
}

function summaryOf(plan: RevertPlan, invocation: Invocation): PlanSummary {
  const created = plan.items.filter(({ reason }) => reason === CREATED_SINCE).length;
  const kept = created > 0 ? [`${created} newer key(s) stay; --delete-new deletes them`] : [];
  const undo = invocation.flags.bool("yes") && plan.items.some(isWritten) ? undoCommand(plan, invocation) : undefined;
  return {
    ...plan,
    counts: { ...countsOf(plan.items), unchanged: plan.unchanged },
    warnings: [...plan.warnings, ...kept],
    undo,
  };
}

/** A revert of the same selection to the revision before this one. */
function undoCommand({ items, clusterRevision }: RevertPlan, invocation: Invocation): string {
  const words = repeatedCommand(invocation, { rev: String(clusterRevision) });
  const end = words.includes("--") ? words.indexOf("--") : words.length;
  const deletes = items.some(
    (each) => isWritten(each) && each.wanted.goal === "equal" && (each.action === "add" || each.revives),
  );
  const flags = [...words.slice(0, end).filter((word) => !NOT_UNDONE.test(word)), ...(deletes ? ["--delete-new"] : [])];
  return shellCommand(changing`${[...flags, ...words.slice(end)]}`);
}
