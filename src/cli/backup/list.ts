/** `etcdutl backup list`. */
import { type History, listArchive } from "../../backup/archive/catalog.ts";
import type { Period } from "../../backup/archive/coverage.ts";
import { pointText, selectHistories } from "../../backup/restore/restore-plan.ts";
import type { CommandSurroundings } from "../../backup/tool-environment.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import type { Invocation } from "../cobra/command.ts";
import { historyOf, withArchive } from "./archive-flags.ts";
import { firstLines, resultFormat, withProgress } from "./backup-output.ts";

export async function list({ environment, stdout }: CommandSurroundings, { args, flags }: Invocation): Promise<void> {
  const format = resultFormat(flags);
  const catalog = await withArchive(args[0]!, flags, (archive) =>
    withProgress(environment.clock, (show) => listArchive(archive, show)),
  );
  const name = historyOf(flags);
  const histories = name === undefined ? catalog.histories : selectHistories(catalog, name);
  const lines = [
    ...histories.flatMap(historyLines),
    ...firstLines("problem", catalog.problems),
    ...firstLines("ignored foreign object", catalog.foreign),
  ];
  stdout(format({ ...catalog, histories }, lines.length > 0 ? lines : ["There is no backup at this URL."]));
}

function historyLines({ id, clusterId, kind, bytes, objects, bases, periods, gaps, problems }: History): string[] {
  const encryption = bases.some((base) => base.isEncrypted) ? "encrypted" : "not encrypted";
  const rows = periods.flatMap((period, i) => {
    if (kind === "snapshots") return `  snapshot    ${pointText(period.from)}, ${humanBytes(bases[i]!.bytes)}`;
    return [
      `  restorable  ${periodText(period)}`,
      ...gaps.slice(i, i + 1).map((gap) => `  gap         ${periodText(gap)}`),
    ];
  });
  return [
    `History ${id}`,
    `  cluster ${clusterId}, ${humanBytes(bytes)}, objects: ${objects}, bases: ${bases.length}, ${encryption}`,
    ...(rows.length > 0 ? rows : ["  nothing is restorable: there is no complete base"]),
    ...firstLines("  problem", problems),
  ];
}

function periodText({ from, to }: Period): string {
  return `${pointText(from)} to ${pointText(to)}`;
}
