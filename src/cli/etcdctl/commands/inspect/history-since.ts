/** `etcdctl history --since`: prints one line for each change since a time, and no values. */

import { addToLegend, managerText, shownTime } from "../../../../apps/inspect/changes/change-text.ts";
import type { ListedChange } from "../../../../apps/inspect/changes/describe-change.ts";
import { type ChangeSummary, listChanges } from "../../../../apps/inspect/changes/list-changes.ts";
import { scanScope } from "../../../../apps/inspect/selection/resolve.ts";
import { readablePart, type Scope } from "../../../../apps/inspect/selection/scope.ts";
import type { Source } from "../../../../apps/inspect/source/source.ts";
import { escapeControls, terminalText } from "../../../../base/text/terminal-text.ts";
import { momentText, parseMoment, parseSince } from "../../../../recovery/backup/moment.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { badArgs, clock } from "../../connection/session.ts";
import { outputFormat, revisionFlag, selectionOf } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { ADD_PREFIX_HINT, isKeyPrefix } from "./prefix-hint.ts";
import { jsonLine } from "./report-text.ts";
import { nothingSelected, requireDecided, scopeOf } from "./selected-keys.ts";

const BATCH_LENGTH = 1 << 16;
/** Lines are printed as they are read, so the columns have fixed widths. A longer cell shifts the rest. */
const WIDTHS: readonly number[] = [25, 10, 8, 52];
const HEADER = row(["TIME", "REVISION", "VERB", "OBJECT", "MANAGER"]);

export async function runHistorySince(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const selection = selectionOf(invocation);
  const revision = revisionFlag(flags);
  const isJson = outputFormat(invocation) === "json";
  if (flags.changed("backup-url") && flags.changed("from"))
    throw badArgs("--backup-url adds times to the cluster's history, and --from reads another source: choose one");
  await Inspection.run(invocation, async (inspection) => {
    const nowMs = clock.wallNow();
    const sinceMs = parseSince(flags.text("since"), nowMs);
    const untilMs = flags.changed("at") ? parseMoment(flags.text("at"), nowMs) : undefined;
    if (sinceMs > (untilMs ?? nowMs))
      throw badArgs(`--since ${momentText(sinceMs)} is ${untilMs === undefined ? "in the future" : "after --at"}`);
    if (sinceMs < 0) throw badArgs("--since is before 1970");
    // The summary says where the backup ends.
    const source = await inspection.source({ revision, usesBackup: true, outlivesCluster: true, onEarlierEnd() {} });
    const scope = await scopeOf(flags, selection, [{ source, revision }]);
    let batch = "";
    let header = isJson ? "" : HEADER;
    const legend = new Set<string>();
    const onChange = (change: ListedChange): void => {
      batch += header + (isJson ? changeJson(change) : changeLine(change));
      addToLegend(legend, change);
      header = "";
      if (batch.length < BATCH_LENGTH) return;
      inspection.print(batch);
      batch = "";
    };
    const limit = flags.changed("limit") ? flags.number("limit") : 0;
    const query = { sinceMs, untilMs, revision, selection, scope, limit, onChange, onProgress: inspection.onProgress };
    const summary = await listChanges(source, query).finally(() => inspection.print(batch));
    const isEmpty = summary.changes + summary.events + summary.renewals + summary.undecided.length === 0;
    if (isEmpty && summary.gaps.length === 0 && "objects" in selection && !(await hasObject(source, scope)))
      throw nothingSelected(selection, ` since ${momentText(sinceMs)}`);
    inspection.print(isJson ? summaryJson(summary, sinceMs) : summaryText(summary, legend));
    inspection.warnIfPartial(summary);
    for (const warning of summary.warnings) inspection.warn(warning);
    if (isEmpty && "key" in selection && (await isKeyPrefix(source, selection.key))) inspection.warn(ADD_PREFIX_HINT);
    requireDecided(inspection, summary.undecided);
  });
}

async function hasObject(source: Source, scope: Scope): Promise<boolean> {
  const readable = readablePart(scope, await source.view(scope.bounds));
  for await (const entry of scanScope(source, readable, {})) if (scope.matches(entry) !== false) return true;
  return readable.isPartial;
}

let lastSecond = { startMs: 0, text: momentText(0).slice(0, -4) };

/** As `momentText()`, which took a tenth of the listing's time (bench/history-since.ts). */
function timeText(timeMs: number): string {
  const startMs = timeMs - (timeMs % 1000);
  if (startMs !== lastSecond.startMs) lastSecond = { startMs, text: momentText(startMs).slice(0, -4) };
  return `${lastSecond.text}${String(timeMs % 1000).padStart(3, "0")}Z`;
}

function row(cells: readonly string[]): string {
  return `${cells.map((cell, i) => cell.padEnd(WIDTHS[i] ?? 0)).join(" ")}\n`;
}

function changeLine(change: ListedChange): string {
  const { revision, type, key, object } = change;
  const name =
    object && [object.resource, object.namespace, object.name].filter((part) => part !== undefined).join("/");
  const time = shownTime(change);
  const text = time === undefined ? "unknown" : time.sign + timeText(time.timeMs);
  const timeCell = time?.sign === "~" ? text.replace(".000", "") : text;
  return row([timeCell, String(revision), type, terminalText(name ?? key), terminalText(managerText(change))]);
}

function changeJson(change: ListedChange): string {
  const { object } = change;
  const time = (timeMs: number | undefined): string | undefined =>
    timeMs === undefined ? undefined : timeText(timeMs);
  const fields = {
    type: change.type,
    revision: change.revision,
    time: time(change.timeMs),
    time_min: time(change.timeMsMin),
    time_max: time(change.timeMsMax),
    object_time: change.timeMs === undefined ? time(change.objectTimeMs) : undefined,
    key: change.key,
    resource: object?.resource,
    namespace: object?.namespace,
    name: object?.name,
    manager: change.manager,
    possible_managers: change.possibleManagers,
  };
  return `${escapeControls(JSON.stringify(fields))}\n`;
}

function summaryText({ changes, events, renewals, revision }: ChangeSummary, legend: ReadonlySet<string>): string {
  const routine = events + renewals > 0 ? `; not listed: ${events} of Events, ${renewals} lease renewal(s)` : "";
  return [`${changes} change(s) up to revision ${revision}${routine}`, ...legend, ""].join("\n");
}

function summaryJson(summary: ChangeSummary, sinceMs: number): string {
  const { changes, events, renewals, revision, gaps, isComplete, warnings } = summary;
  const counts = { changes, events, lease_renewals: renewals };
  return jsonLine({
    type: "summary",
    since: momentText(sinceMs),
    revision,
    ...counts,
    complete: isComplete,
    gaps,
    warnings,
  });
}
