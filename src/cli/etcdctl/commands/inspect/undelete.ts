/** `etcdctl undelete`: undoes the deletion that the selected keys or Kubernetes objects were part of. */

import { applyPlan, requireWritable } from "../../../../apps/inspect/rewind/apply.ts";
import { SkippedCounts } from "../../../../apps/inspect/rewind/skipped.ts";
import { type Selection, selectionText } from "../../../../apps/inspect/selection/selection.ts";
import { ALL_KEYS } from "../../../../apps/inspect/source/key-span.ts";
import type { Source } from "../../../../apps/inspect/source/source.ts";
import type { LeftOut } from "../../../../apps/inspect/undelete/left-out.ts";
import { manifestsOf } from "../../../../apps/inspect/undelete/manifests.ts";
import { planUndelete, type Row, rowOf, type UndeletePlan } from "../../../../apps/inspect/undelete/plan.ts";
import { type Reading, readingText } from "../../../../apps/inspect/undelete/readings.ts";
import { parseObjectKey } from "../../../../apps/kubernetes/object-key.ts";
import { toYaml } from "../../../../apps/kubernetes/render.ts";
import { changing } from "../../../../base/text/printed-command.ts";
import { rawText } from "../../../../base/text/raw-text.ts";
import { shellCommand } from "../../../../base/text/shell-quote.ts";
import { terminalText } from "../../../../base/text/terminal-text.ts";
import { EtcdError } from "../../../../client/errors.ts";
import { repeatedCommand } from "../../../backup/history-commands.ts";
import type { Invocation } from "../../../cobra/command.ts";
import type { FlagSet } from "../../../cobra/flag-set.ts";
import { CommandExit, ExitCode } from "../../../cobra/program.ts";
import { keepOutputPrivate, writeError } from "../../../print/output.ts";
import { badArgs } from "../../connection/session.ts";
import { showsDecrypted } from "./entry-text.ts";
import { outputFormat, revisionFlag, rootsFlag, selectionOf } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { jsonLine, originText } from "./report-text.ts";
import { applyOptions, pauseLines } from "./write-plan.ts";

const OLDER_STATE_HINT = "choose an older state with --rev or --at.";
/** The flags that a reading may widen. Labels and exclusions stay as the user gave them. */
const WIDENED = /^--(prefix|all-namespaces|namespace|kind|name)(=|$)/;
const NARROWING = /^--(exclude-[a-z-]+|selector)=/;

export async function runUndelete(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const selection = selectionOf(invocation);
  const format = outputFormat(invocation);
  if (format === "yaml" && flags.bool("yes")) throw badArgs("-w yaml exports and --yes writes: choose one");
  await Inspection.run(invocation, async (inspection) => {
    const plan = withLeftOutWarnings(await makePlan(inspection, flags, selection), invocation, format);
    if (plan.outcome === "ambiguous") throw showReadings(inspection, invocation, plan, format);
    if (format === "yaml") return printManifests(inspection, flags, plan);
    inspection.print(format === "json" ? planJson(plan) : widening(selection, plan) + planText(plan));
    for (const warning of plan.warnings) inspection.warn(warning);
    if (countOf(plan, "refuse") > 0 && !flags.bool("skip-refused")) {
      const orExport = manifestsOf(plan).failures.length === 0 ? " export the objects with -w yaml," : "";
      const hint = `remove the causes,${orExport} or add --skip-refused to restore the others.`;
      throw new CommandExit(
        ExitCode.Error,
        `${countOf(plan, "refuse")} key(s) are refused, and would still be missing; nothing was written`,
        hint,
      );
    }
    if (plan.items.length > 0 && plan.items.every(({ wanted }) => wanted.object.entry.lease !== 0n))
      throw new CommandExit(
        ExitCode.Error,
        "keys that had a lease are not restored",
        "`etcdctl history KEY` shows their values.",
      );
    requireWritable({ ...plan, refused: 0 }, {});
    if (flags.bool("yes")) await write(inspection, invocation, plan, format);
    else if (format === "simple") inspection.print(nextStep(plan));
  });
}

async function makePlan(inspection: Inspection, flags: FlagSet, selection: Selection): Promise<UndeletePlan> {
  const source = await inspection.source({ revision: revisionFlag(flags), usesBackup: true });
  const revision = flags.changed("at") ? (await source.view(ALL_KEYS)).revision : revisionFlag(flags);
  let cluster: Source | undefined = await inspection.cluster();
  const failure = source.kind === "cluster" || flags.bool("yes") ? undefined : await connectionFailure(cluster);
  if (failure !== undefined) {
    inspection.warn(
      `the cluster does not respond, so all keys count as absent and nothing is checked against it: ${failure}`,
    );
    cluster = undefined;
  }
  const plan = await planUndelete({
    source,
    cluster,
    selection,
    revision,
    roots: rootsFlag(flags),
    isRestarted: flags.bool("controllers-restarted"),
    onProgress: inspection.onProgress,
  });
  if (plan.outcome === "found" || plan.outcome === "ambiguous") {
    const limit = plan.needsEarlier ? await inspection.historyLimit(source) : undefined;
    if (limit?.backupUrl === undefined) return plan;
    return { ...plan, warnings: [...plan.warnings, `${limit.message}; ${limit.hint}`] };
  }
  const limit =
    plan.outcome === "compacted" || revision === undefined ? await inspection.historyLimit(source) : undefined;
  // What exists proves that nothing is missing only if it is a single plain key, or the history is complete.
  const isPlainKey = "key" in selection && parseObjectKey(rawText(selection.key), rootsFlag(flags)) === undefined;
  if (plan.existing > 0 && (isPlainKey || limit === undefined)) return { ...plan, outcome: "nothing" };
  const needsPrefix = "key" in selection && (await isKeyPrefix(source, selection.key));
  const unseen = limit ?? (revision === undefined ? await source.otherHistories?.() : undefined);
  const older = terminalText(unseen?.hint ?? `check the selection, or ${OLDER_STATE_HINT}`);
  const where = revision === undefined ? "" : ` at revision ${revision}`;
  throw new CommandExit(
    ExitCode.Error,
    `found nothing to undelete for ${selectionText(selection) || "any key"}${where}${unseen ? `: ${terminalText(unseen.message)}` : ""}`,
    needsPrefix ? `${ADD_PREFIX_HINT} For this key alone, ${older}` : older,
  );
}

function withLeftOutWarnings(plan: UndeletePlan, invocation: Invocation, format: string): UndeletePlan {
  const warnings = plan.leftOut.map(
    (each) =>
      `${each.text}; to get ${each.count} of them, run this afterwards: ${leftOutCommand(invocation, each, format)}`,
  );
  return { ...plan, warnings: [...warnings, ...plan.warnings] };
}

function showReadings(inspection: Inspection, invocation: Invocation, plan: UndeletePlan, format: string): CommandExit {
  const readings = plan.readings.map((each) => ({ ...each, command: readingCommand(invocation, each, format) }));
  const text = readings.map((each) => `${readingText(each)}\n  ${each.command}\n`).join("");
  inspection.endProgress();
  if (format === "json")
    inspection.print(jsonLine({ outcome: plan.outcome, readings: readings.map(({ selection: _, ...rest }) => rest) }));
  else if (format === "yaml") writeError(text);
  else inspection.print(text);
  for (const warning of plan.warnings) inspection.warn(warning);
  const [reason, hint] =
    readings.length === 1
      ? ["this may not be the whole deletion that you mean", "if it is, run the command above."]
      : ["history does not show which of these deletions belong together", "run the command of the one that you mean."];
  return new CommandExit(ExitCode.Error, `${reason}; nothing was written`, hint);
}

async function write(
  inspection: Inspection,
  invocation: Invocation,
  plan: UndeletePlan,
  format: string,
): Promise<void> {
  const { client } = await inspection.cluster();
  // Once a part of it is undone, history no longer shows the deletion as one.
  if (plan.pauses.length > 0)
    inspection.notice(`if this is interrupted, run: ${commandFor(invocation, plan, { format, keeps: () => true })}`);
  const { written: restored, transactions } = await applyPlan(client, plan, applyOptions(inspection, invocation.flags));
  inspection.print(
    format === "json"
      ? jsonLine({ restored, transactions })
      : `Restored ${restored} key(s) in ${transactions} transaction(s).\n`,
  );
}

async function connectionFailure(cluster: Source): Promise<string | undefined> {
  try {
    await cluster.view(ALL_KEYS);
    return undefined;
  } catch (error) {
    if (!(error instanceof EtcdError) || (error.kind !== "NotConnected" && error.kind !== "CallTimeout")) throw error;
    return (error.cause instanceof EtcdError ? error.cause : error).message;
  }
}

function printManifests(inspection: Inspection, flags: FlagSet, plan: UndeletePlan): void {
  const hasDecrypted = plan.items.some(
    ({ action, wanted: { object } }) => action !== "skip" && object.encryption && object.isReadable,
  );
  if (hasDecrypted && !showsDecrypted(flags))
    throw new CommandExit(
      ExitCode.Error,
      "the export has decrypted objects",
      "redirect it to a new file, or add --show-secrets.",
    );
  const { objects, failures, warnings } = manifestsOf(plan);
  keepOutputPrivate();
  inspection.print(`# ${originText(plan)}\n`);
  for (const object of objects) inspection.print(`---\n${toYaml(object)}`);
  for (const warning of warnings) inspection.warn(warning);
  for (const { key, reason } of failures) inspection.warn(`${key} was not exported: ${reason}`);
  if (failures.length === 0) return;
  const hint = countOf(plan, "refuse") === 0 ? "--yes restores them." : undefined;
  throw new CommandExit(ExitCode.Error, `the export lacks ${failures.length} key(s)`, hint);
}

function countOf({ items }: UndeletePlan, wanted: Row["action"]): number {
  return items.filter((item) => rowOf(item).action === wanted).length;
}

function planText(plan: UndeletePlan): string {
  const skipped = new SkippedCounts();
  const lines = plan.items
    .filter((item) => !skipped.add(item))
    .map(rowOf)
    .map(({ action, key, reason }) => `  ${action.padEnd(7)}  ${terminalText(reason ? `${key}: ${reason}` : key)}\n`);
  if (skipped.text !== undefined) lines.push(`  skip     ${skipped.text}\n`);
  const counts = `${countOf(plan, "restore")} to restore, ${countOf(plan, "skip")} skipped, ${countOf(plan, "refuse")} refused`;
  return `${originText(plan)}:\n${lines.join("")}${counts}, ${plan.existing} already there.\n${pauseLines(plan.pauses)}`;
}

function widening(asked: Selection, { selection }: UndeletePlan): string {
  const [named, whole] = [selectionText(asked), selectionText(selection)];
  return named === whole ? "" : `The deletion of ${named} was part of that of ${whole || "all keys"}.\n`;
}

function planJson(plan: UndeletePlan): string {
  const { outcome, revision, timeMs, existing, pauses, warnings } = plan;
  const items = plan.items.map(rowOf).filter(({ action }) => action !== "rebind");
  const volumes = plan.items.flatMap(({ wanted, claimKey }) => (claimKey ? { key: wanted.object.key, claimKey } : []));
  return jsonLine({ outcome, revision, timeMs, items, volumes, existing, pauses, warnings });
}

function nextStep(plan: UndeletePlan): string {
  if (countOf(plan, "restore") + countOf(plan, "rebind") === 0)
    return `Nothing to restore. If keys are missing, ${OLDER_STATE_HINT}\n`;
  const hasObjects = plan.items.some(({ wanted }) => wanted.object.isReadable);
  return `Nothing was written. Add --yes to restore them${hasObjects ? ", or -w yaml to export them for kubectl" : ""}.\n`;
}

/** Repeats the user's command, including `--yes`, with the reading's selection and revision. */
function readingCommand(invocation: Invocation, reading: Reading, format: string): string {
  return commandFor(invocation, reading, { format, keeps: () => true });
}

/** Returns the command that shows the plan for keys that were left out, without the user's labels and exclusions. */
function leftOutCommand(invocation: Invocation, leftOut: LeftOut, format: string): string {
  return commandFor(invocation, leftOut, { format, keeps: (word) => !NARROWING.test(word) && word !== "--yes" });
}

function commandFor(
  invocation: Invocation,
  { selection, revision }: Pick<Reading, "selection" | "revision">,
  { format, keeps }: { readonly format: string; readonly keeps: (word: string) => boolean },
): string {
  // `outputFormat()` has changed the flag's value.
  const fixed = invocation.flags.changed("write-out") ? { "write-out": format } : {};
  const [program, command, ...flags] = repeatedCommand(
    { ...invocation, args: [] },
    { ...fixed, rev: String(revision) },
  );
  const kept = flags.filter((word) => !WIDENED.test(word) && !word.startsWith("--at=") && keeps(word));
  let words: readonly string[];
  if ("objects" in selection) {
    const { namespaces, kinds, names } = selection.objects;
    const lists = Object.entries({ namespace: namespaces, kind: kinds, name: names });
    const given = lists.flatMap(([name, values]) => (values === undefined ? [] : `--${name}=${values.join()}`));
    words = [...(given.length > 0 ? given : ["--all-namespaces"]), ...kept];
  } else {
    const key = rawText("key" in selection ? selection.key : selection.prefix);
    const options = "prefix" in selection ? ["--prefix", ...kept] : kept;
    words = key.startsWith("-") ? [...options, "--", key] : [key, ...options];
  }
  return shellCommand(changing`${[program!, command!, ...words]}`);
}
