/** `etcdutl backup list`: shows an archive's backup histories, with their restorable periods, gaps and sizes. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { parseArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import { listNamed } from "../../recovery/backup/archive/catalog.ts";
import type { Period } from "../../recovery/backup/archive/coverage.ts";
import { comparePositions } from "../../recovery/backup/archive/object-names.ts";
import { type TimedHistory, withOutages } from "../../recovery/backup/archive/outages.ts";
import type { Lineage } from "../../recovery/backup/lineage/lineage.ts";
import { pointText } from "../../recovery/backup/moment.ts";
import { originTexts } from "../../recovery/backup/restore/history-choice.ts";
import { selectHistories } from "../../recovery/backup/restore/restore-plan.ts";
import type { Invocation } from "../cobra/command.ts";
import { historyOf, withArchive } from "./archive-flags.ts";
import { conflictLines, firstLines, resultFormat, withProgress } from "./backup-output.ts";

const ENCRYPTION_TEXTS = { all: "encrypted", partial: "partly in plaintext", none: "not encrypted" } as const;

export async function list({ environment, stdout }: CommandContext, { args, flags }: Invocation): Promise<void> {
  const format = resultFormat(flags);
  const name = historyOf(flags);
  const { catalog, histories } = await withArchive(args[0]!, flags, async (archive) => {
    const catalog = await withProgress(environment.clock, (show) => listNamed(archive, name, show));
    const named = name === undefined ? catalog.histories : selectHistories(catalog, name);
    return { catalog, histories: await Promise.all(named.map((history) => withOutages(archive, history))) };
  });
  const { lineage, ...listing } = catalog;
  const lines = [
    ...histories.flatMap((history) => [...historyLines(history), ...lineageLines(lineage, history.id)]),
    ...conflictLines(lineage, args[0]!),
    ...firstLines("problem", catalog.problems),
    ...firstLines("ignored foreign object", catalog.foreign),
  ];
  if (lines.length === 0 && hasPrefix(args[0]!))
    throw new ToolError("there is no backup at this URL: nothing is stored under its prefix");
  const json = { ...listing, histories, heads: lineage.heads };
  stdout(format(json, lines.length > 0 ? lines : ["There is no backup at this URL."]));
}

/**
 * True if the URL names a prefix in an object store. Unlike a directory or a bucket, a prefix exists only while it has
 * objects, so an empty listing may mean a wrong URL.
 */
function hasPrefix(url: string): boolean {
  const parsed = parseArchiveUrl(url);
  return parsed.ok && parsed.location.kind !== "file" && parsed.location.prefix !== "";
}

function lineageLines(lineage: Lineage, id: string): string[] {
  if (lineage.outlines.length < 2) return [];
  const role = lineage.heads.length === 1 ? "has the newest state" : "a candidate for the newest state";
  const texts = [...originTexts(lineage, id), ...(lineage.heads.includes(id) ? [role] : [])];
  return texts.length === 0 ? [] : [`  status      ${texts.join("; ")}`];
}

function historyLines(history: TimedHistory): string[] {
  const { id, clusterId, kind, bytes, objects, bases, periods, gaps, outages = [], clockSteps, problems } = history;
  const encryption = ENCRYPTION_TEXTS[history.encryption];
  const stretches = [
    ...periods.map((period) => ({ ...period, text: `  restorable  ${periodText(period)}` })),
    ...outages.map((outage) => ({
      ...outage,
      text: `  outage      ${periodText(outage)}; only --to-revision is exact`,
    })),
    ...gaps.map((gap) => ({ ...gap, text: `  gap         ${periodText(gap)}` })),
  ];
  const rows =
    kind === "snapshots"
      ? periods.map(({ from }, i) => `  snapshot    ${pointText(from)}, ${humanBytes(bases[i]!.bytes)}`)
      : stretches.sort((a, b) => comparePositions(a.from, b.from)).map(({ text }) => text);
  return [
    `Backup ${id}`,
    `  cluster ${clusterId}, ${humanBytes(bytes)}, objects: ${objects}, bases: ${bases.length}, ${encryption}`,
    ...(rows.length > 0 ? rows : ["  nothing is restorable: there is no complete base"]),
    ...firstLines("  the clock went back", clockSteps.map(periodText)),
    ...firstLines("  problem", problems),
  ];
}

function periodText({ from, to }: Period): string {
  return `${pointText(from)} to ${pointText(to)}`;
}
