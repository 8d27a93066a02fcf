/** `etcdctl undelete`: restores deleted keys or a deleted Kubernetes namespace. */
import { rawText } from "../../../../base/text/raw-text.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { ALL_KEYS } from "../../../../inspect/source/key-span.ts";
import { undefinedOnError } from "../../../../inspect/source/scan.ts";
import type { Source } from "../../../../inspect/source/source.ts";
import { applyUndelete } from "../../../../inspect/undelete/apply.ts";
import { manifestsOf } from "../../../../inspect/undelete/manifests.ts";
import { planUndelete, type Selection, type UndeletePlan } from "../../../../inspect/undelete/plan.ts";
import type { Verdict } from "../../../../inspect/undelete/rules.ts";
import { toYaml } from "../../../../kubernetes/render.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { badArgs } from "../../connection/session.ts";
import { outputFormat, revisionFlag, rootsFlag, soleArgument } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { jsonLine, originText } from "./report-text.ts";

const OLDER_STATE_HINT =
  "choose an older state with --rev or --at. If the deletion was compacted, give a snapshot or a backup URL with --from.";

export async function runUndelete(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const selection = selectionOf(invocation);
  const format = outputFormat(invocation);
  if (format === "yaml" && flags.bool("yes")) throw badArgs("-w yaml exports and --yes writes: choose one");
  await Inspection.run(invocation, async (inspection) => {
    const plan = await makePlan(inspection, flags, selection);
    if (format === "yaml") return printManifests(inspection, plan);
    inspection.print(format === "json" ? planJson(plan) : planText(plan));
    for (const warning of plan.warnings) inspection.warn(warning);
    const skipRefused = flags.bool("skip-refused");
    if (countOf(plan, "refuse") > 0 && !skipRefused) {
      const hint = "remove the causes, export the objects with -w yaml, or add --skip-refused to restore the others.";
      throw new CommandExit(
        ExitCode.Error,
        `${countOf(plan, "refuse")} key(s) are unsafe to restore; nothing was written`,
        hint,
      );
    }
    if (flags.bool("yes")) {
      const { restored, transactions, appeared } = await applyUndelete((await inspection.cluster()).client, plan, {
        skipRefused,
      });
      for (const key of appeared) inspection.warn(`${rawText(key)} was created meanwhile, and was left alone`);
      inspection.print(
        format === "json"
          ? jsonLine({ restored, transactions })
          : `Restored ${restored} key(s) in ${transactions} transaction(s).\n`,
      );
    } else if (format === "simple") inspection.print(nextStep(plan));
  });
}

function selectionOf(invocation: Invocation): Selection {
  const { flags, args } = invocation;
  if (!flags.changed("namespace"))
    return flags.bool("prefix")
      ? { prefix: soleArgument(invocation, "prefix") }
      : { key: soleArgument(invocation, "key") };
  const namespace = flags.text("namespace");
  if (args.length > 0 || flags.bool("prefix")) throw badArgs("--namespace takes no key and no --prefix");
  if (!/^[a-z0-9-]{1,63}$/.test(namespace))
    throw badArgs(`"${terminalText(namespace)}" is not the name of a namespace`);
  return { namespace };
}

async function makePlan(inspection: Inspection, flags: FlagSet, selection: Selection): Promise<UndeletePlan> {
  const source = await inspection.source({ revision: revisionFlag(flags) });
  const revision = flags.changed("at") ? (await source.view(ALL_KEYS)).revision : revisionFlag(flags);
  let cluster: Source | undefined = await inspection.cluster();
  if (source !== cluster && !flags.bool("yes") && !(await isReachable(cluster))) {
    inspection.warn("the cluster does not respond, so all keys count as absent and nothing is checked against it");
    cluster = undefined;
  }
  const plan = await planUndelete({
    source,
    cluster,
    selection,
    revision,
    roots: rootsFlag(flags),
    onProgress: inspection.onProgress,
  });
  if (plan.items.length + plan.existing > 0) return plan;
  const needsPrefix = "key" in selection && (await isKeyPrefix(source, selection.key));
  const hint = needsPrefix ? `${ADD_PREFIX_HINT} For this key alone, ${OLDER_STATE_HINT}` : OLDER_STATE_HINT;
  throw new CommandExit(ExitCode.Error, `found nothing to undelete at revision ${plan.revision}`, hint);
}

async function isReachable(cluster: Source): Promise<boolean> {
  return (
    (await undefinedOnError("NotConnected", undefinedOnError("CallTimeout", cluster.view(ALL_KEYS)))) !== undefined
  );
}

function printManifests(inspection: Inspection, plan: UndeletePlan): void {
  const { objects, failures, warnings } = manifestsOf(plan);
  inspection.print(`# ${originText(plan)}\n`);
  for (const object of objects) inspection.print(`---\n${toYaml(object)}`);
  for (const warning of warnings) inspection.warn(warning);
  for (const { key, reason } of failures) inspection.warn(`${key} was not exported: ${reason}`);
  if (failures.length > 0)
    throw new CommandExit(
      ExitCode.Error,
      `the export lacks ${failures.length} key(s)`,
      "--yes writes their original bytes.",
    );
}

function countOf({ items }: UndeletePlan, wanted: Verdict["action"]): number {
  return items.filter(({ action }) => action === wanted).length;
}

function planText(plan: UndeletePlan): string {
  const lines = plan.items.map(
    ({ action, object, reason }) =>
      `  ${action.padEnd(7)}  ${terminalText(reason ? `${object.key}: ${reason}` : object.key)}\n`,
  );
  const counts = `${countOf(plan, "restore")} to restore, ${countOf(plan, "skip")} skipped, ${countOf(plan, "refuse")} refused`;
  return `${originText(plan)}:\n${lines.join("")}${counts}, ${plan.existing} already there.\n`;
}

function planJson(plan: UndeletePlan): string {
  return jsonLine({
    ...plan,
    items: plan.items.map(({ action, object, reason }) => ({ key: object.key, action, reason })),
  });
}

function nextStep(plan: UndeletePlan): string {
  if (countOf(plan, "restore") === 0) return `Nothing to restore. If keys are missing, ${OLDER_STATE_HINT}\n`;
  const hasObjects = plan.items.some(({ object }) => object.isReadable);
  return `Nothing was written. Add ${hasObjects ? "-w yaml to export for kubectl, or " : ""}--yes to write the original bytes.\n`;
}
