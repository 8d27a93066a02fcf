/** `etcdctl du`. */
import { humanBytes } from "../../../../base/text/human-bytes.ts";
import { type SpaceUsage, spaceUsage, type Usage } from "../../../../inspect/space-usage.ts";
import type { Invocation } from "../../../cobra/command.ts";
import { groupOptions, outputFormat, revisionFlag } from "./inspect-arguments.ts";
import { Inspection } from "./inspection.ts";
import { columns, jsonLine } from "./report-text.ts";

export async function runDu(invocation: Invocation): Promise<void> {
  const { flags } = invocation;
  const groups = groupOptions(invocation);
  const revision = revisionFlag(flags);
  const format = outputFormat(flags, ["simple", "table", "json"]);
  await Inspection.run(invocation, async (inspection) => {
    const usage = await spaceUsage(await inspection.source({ revision, appliesCompactions: true }), {
      ...groups,
      revision,
      groupsMax: flags.number("limit") || Number.POSITIVE_INFINITY,
      largestKeysMax: flags.number("largest"),
      onProgress: inspection.onProgress,
    });
    inspection.warnIfPartial(usage);
    inspection.print(format === "json" ? jsonLine(usage) : usageText(usage, { format, by: groups.by }));
  });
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
