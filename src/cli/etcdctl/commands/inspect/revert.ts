/** `etcdctl revert`: sets keys back to their values at an earlier revision or time. */
import { applyRevert } from "../../../../apps/inspect/revert/apply.ts";
import { planRevert, type RevertPlan } from "../../../../apps/inspect/revert/plan.ts";
import { CREATED_SINCE } from "../../../../apps/inspect/revert/rules.ts";
import { type Selection, selectionText } from "../../../../apps/inspect/selection/selection.ts";
import type { Source } from "../../../../apps/inspect/source/source.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { outputFormat, revisionFlag, selectionOf } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { originText } from "./report-text.ts";
import { nothingSelected, scopeOf, warnOfUnmatched } from "./selected-keys.ts";
import { PlanPrinter, type PlanSummary } from "./write-plan.ts";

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
      unchangedSince: revisionFlag(flags, "unchanged-since"),
      onProgress: inspection.onProgress,
    });
    if (plan.unchanged === 0 && plan.items.every(({ reason }) => reason === CREATED_SINCE))
      throw await nothingToRevert(source, selection, plan);
    const printer = new PlanPrinter(inspection, flags, format);
    const summary = summaryOf(plan);
    if (format !== "json") inspection.print(`${originText(plan)}:\n`);
    for (const item of plan.items) printer.item(item);
    printer.summary(summary);
    const skipRefused = flags.bool("skip-refused");
    requireWritable(summary, { skipRefused, isOneKey: "key" in selection });
    await printer.conclude(summary, () => applyRevert(cluster.client, plan, { skipRefused }));
  });
}

async function nothingToRevert(source: Source, selection: Selection, plan: RevertPlan): Promise<CommandExit> {
  if ("objects" in selection) {
    const newer = `${plan.items.length} matching object(s) were created since; kubectl deletes them.`;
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

function requireWritable(
  { counts }: PlanSummary,
  { skipRefused, isOneKey }: Record<"skipRefused" | "isOneKey", boolean>,
): void {
  if (counts.refuse && !skipRefused) {
    const hint = "remove the causes, or add --skip-refused to revert the others.";
    throw new CommandExit(ExitCode.Error, `${counts.refuse} key(s) are unsafe to revert; nothing was written`, hint);
  }
  if (counts.skip && isOneKey) throw new CommandExit(ExitCode.Error, "the key is skipped; nothing was written");
}

function summaryOf(plan: RevertPlan): PlanSummary {
  const counts = { add: 0, change: 0, delete: 0, skip: 0, refuse: 0, unchanged: plan.unchanged };
  for (const { action } of plan.items) counts[action]++;
  const created = plan.items.filter(({ reason }) => reason === CREATED_SINCE).length;
  const kept = created > 0 ? [`${created} newer key(s) stay; --delete-new deletes them`] : [];
  return { ...plan, counts, warnings: [...plan.warnings, ...kept] };
}
