/** `etcdctl revert`: sets keys back to their values at an earlier revision or time. */
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { applyRevert } from "../../../../inspect/revert/apply.ts";
import { planRevert, type RevertPlan } from "../../../../inspect/revert/plan.ts";
import { CREATED_SINCE } from "../../../../inspect/revert/rules.ts";
import { keySpan, prefixSpan } from "../../../../inspect/source/key-span.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { outputFormat, revisionFlag, rootsFlag, soleArgument } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { originText } from "./report-text.ts";
import { PlanPrinter, type PlanSummary } from "./write-plan.ts";

export async function runRevert(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const isPrefix = flags.bool("prefix");
  const key = soleArgument(invocation, isPrefix ? "prefix" : "key");
  const format = outputFormat(invocation);
  const revision = revisionFlag(flags);
  if (revision === undefined && !flags.changed("at") && !flags.changed("from"))
    throw badArgs("revert needs an earlier state: give --rev, which `etcdctl history KEY` lists, or --from");
  if (flags.bool("delete-new") && flags.bool("salvage"))
    throw badArgs("--delete-new cannot be used with --salvage: it would delete the keys that the source has lost");
  await Inspection.run(invocation, async (inspection) => {
    const source = await inspection.source({ revision });
    const cluster = await inspection.cluster();
    const plan = await planRevert({
      source,
      cluster,
      span: isPrefix ? prefixSpan(key) : keySpan(key),
      revision,
      deletesNew: flags.bool("delete-new"),
      unchangedSince: revisionFlag(flags, "unchanged-since"),
      roots: rootsFlag(flags),
      onProgress: inspection.onProgress,
    });
    if (plan.unchanged === 0 && plan.items.every(({ reason }) => reason === CREATED_SINCE)) {
      const needsPrefix = !isPrefix && plan.items.length === 0 && (await isKeyPrefix(source, key));
      const hint = needsPrefix ? ADD_PREFIX_HINT : "choose another state, or add --delete-new to delete newer keys.";
      throw new CommandExit(ExitCode.Error, `${terminalText(key)} did not exist at revision ${plan.revision}`, hint);
    }
    const printer = new PlanPrinter(inspection, flags, format);
    const summary = summaryOf(plan);
    if (format !== "json") inspection.print(`${originText(plan)}:\n`);
    for (const item of plan.items) printer.item(item);
    printer.summary(summary);
    const skipRefused = flags.bool("skip-refused");
    requireWritable(summary, { skipRefused, isPrefix });
    await printer.conclude(summary, () => applyRevert(cluster.client, plan, { skipRefused }));
  });
}

function requireWritable(
  { counts }: PlanSummary,
  { skipRefused, isPrefix }: Record<"skipRefused" | "isPrefix", boolean>,
): void {
  if (counts.refuse && !skipRefused) {
    const hint = "remove the causes, or add --skip-refused to revert the others.";
    throw new CommandExit(ExitCode.Error, `${counts.refuse} key(s) are unsafe to revert; nothing was written`, hint);
  }
  if (counts.skip && !isPrefix) throw new CommandExit(ExitCode.Error, "the key is skipped; nothing was written");
}

function summaryOf(plan: RevertPlan): PlanSummary {
  const counts = { add: 0, change: 0, delete: 0, skip: 0, refuse: 0, unchanged: plan.unchanged };
  for (const { action } of plan.items) counts[action]++;
  const created = plan.items.filter(({ reason }) => reason === CREATED_SINCE).length;
  const kept = created > 0 ? [`${created} newer key(s) stay; --delete-new deletes them`] : [];
  return { ...plan, counts, warnings: [...plan.warnings, ...kept] };
}
