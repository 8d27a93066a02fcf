/** `etcdctl du`: shows key counts and sizes by prefix, or by Kubernetes resource and namespace. */

import type { FileSpace } from "../../../../apps/doctor/file-space.ts";
import { type SpaceUsage, spaceUsage, type Usage } from "../../../../apps/inspect/space-usage.ts";
import { humanBytes } from "../../../../base/text/human-bytes.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { checkBackupFlag, groupOptions, outputFormat, revisionFlag } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { columns, jsonLine } from "./report-text.ts";

const RESOURCES_SHOWN = 10;

export async function runDu(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const groups = groupOptions(invocation);
  checkBackupFlag(flags);
  const revision = revisionFlag(flags);
  const format = outputFormat(invocation);
  await Inspection.run(invocation, async (inspection) => {
    const usage = await spaceUsage(await inspection.source({ revision, appliesCompactions: true }), {
      ...groups,
      revision,
      groupsMax: flags.number("limit") || Number.POSITIVE_INFINITY,
      largestKeysMax: flags.number("largest"),
      onProgress: inspection.onProgress,
    });
    inspection.warnIfPartial(usage);
    const isWhole = !groups.prefix?.length && revision === undefined && !flags.changed("at") && !usage.isPartial;
    const file = isWhole ? await inspection.fileSpace(usage.total.bytes) : undefined;
    if (format === "json") inspection.print(jsonLine({ ...usage, file }));
    else inspection.print(usageText(usage, { format, by: groups.by }) + (file ? fileText(file, format) : ""));
  });
}

function fileText(file: FileSpace, format: string): string {
  const { historyBytes, quotaBytes } = file;
  const parts = columns(format, [
    ["SIZE", "DATABASE FILE"],
    [humanBytes(file.liveBytes), "live data"],
    ...(historyBytes === undefined ? [] : [[humanBytes(historyBytes), "history"]]),
    [humanBytes(file.overheadBytes), historyBytes === undefined ? "history and overhead" : "overhead"],
    [humanBytes(file.freeBytes), "free pages"],
    [humanBytes(file.sizeBytes), `at ${file.endpoint}${quotaBytes ? `, quota ${humanBytes(quotaBytes)}` : ""}`],
  ]);
  const rows = file.resources
    .filter(({ isRefused }, rank) => isRefused || rank < RESOURCES_SHOWN)
    .map(({ liveBytes, historyBytes: history, growthBytesPerSecond: rate, name, isRefused }) => [
      humanBytes(liveBytes),
      humanBytes(history),
      `${rate < 0 ? "-" : "+"}${humanBytes(Math.round(60 * Math.abs(rate)))}`,
      isRefused ? `${name} (refused)` : name,
    ]);
  if (rows.length === 0) return `\n${parts}`;
  return `\n${parts}\n${columns(format, [["LIVE", "HISTORY", "PER MINUTE", "LARGEST RESOURCES"], ...rows])}`;
}

function usageText(usage: SpaceUsage, { format, by }: Record<"format" | "by", string>): string {
  const { hasHistory, groups, others, total, largestKeys, revision } = usage;
  const sizeHeaders = hasHistory ? ["LIVE", "HISTORY"] : ["LIVE"];
  const cells = ({ bytes, historyBytes, name }: Usage): string[] => [
    ...(hasHistory ? [bytes, historyBytes] : [bytes]).map(humanBytes),
    name,
  ];
  const rows = [
    ...groups,
    ...(others.bytes + others.historyBytes > 0 ? [others] : []),
    { ...total, name: `total at revision ${revision}` },
  ];
  const text = columns(format, [
    ["KEYS", ...sizeHeaders, by.toUpperCase()],
    ...rows.map((row) => [String(row.keys), ...cells(row)]),
  ]);
  if (largestKeys.length === 0) return text;
  return `${text}\n${columns(format, [[...sizeHeaders, "LARGEST KEYS"], ...largestKeys.map(cells)])}`;
}
