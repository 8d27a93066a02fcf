/** `etcdutl backup verify`: checks every object of a backup archive. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import type { CommandContext, ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { Archive } from "../../recovery/backup/archive/archive.ts";
import { listNamed } from "../../recovery/backup/archive/catalog.ts";
import { selectHistories } from "../../recovery/backup/restore/restore-plan.ts";
import { type VerifyOptions, verifyHistory } from "../../recovery/backup/restore/verify.ts";
import type { Invocation } from "../cobra/command.ts";
import { historyOf, withArchive } from "./archive-flags.ts";
import { conflictLines, firstLines, resultFormat, withProgress } from "./backup-output.ts";

interface Report {
  readonly ok: boolean;
  readonly objects: number;
  /** How thoroughly the objects were checked: checksums only, decoding, or a full replay. */
  readonly level: keyof typeof LEVELS;
  readonly gaps: number;
  readonly problems: readonly string[];
  readonly foreign: readonly string[];
  /**
   * IDs of the backup histories that no other one continues or replaces. More than one means that the newest state is
   * ambiguous.
   */
  readonly heads: readonly string[];
  /** IDs of the backup histories that have both encrypted and plaintext objects. */
  readonly partlyPlaintext: readonly string[];
}

const LEVELS = {
  checksums: "are complete and match their checksums; give --identity to check that they decrypt",
  contents: "are complete, match their checksums and can be decoded",
  replay: "are complete, match their checksums and replay to the recorded states",
} as const;

export async function verify({ environment, stdout }: CommandContext, { args, flags }: Invocation): Promise<void> {
  const format = resultFormat(flags);
  const check = (replayPath?: string): Promise<Report> =>
    withArchive(args[0]!, flags, (archive) =>
      withProgress(environment.clock, (onProgress) =>
        reportOn(environment, archive, historyOf(flags), { replayPath, onProgress }),
      ),
    );
  const report = await (flags.bool("replay")
    ? withTemporaryDirectory((directory) => check(`${directory}/db`))
    : check());
  const lines = [...firstLines("problem", report.problems), ...firstLines("ignored foreign object", report.foreign)];
  if (report.gaps > 0) lines.push(`gaps: ${report.gaps}; 'etcdutl backup list' shows them`);
  lines.push(...report.partlyPlaintext.map((id) => `warning: history ${id} is partly in plaintext`));
  lines.push(...conflictLines(report, args[0]!));
  if (report.ok) lines.push(`OK: ${report.objects} objects ${LEVELS[report.level]}`);
  stdout(format(report, lines));
  if (!report.ok) throw new ToolError("part of the backup cannot be restored");
}

async function reportOn(
  environment: ToolEnvironment,
  archive: Archive,
  name: string | undefined,
  options: VerifyOptions,
): Promise<Report> {
  const catalog = await listNamed(archive, name, options.onProgress);
  const histories = selectHistories(catalog, name);
  const { outlines, heads } = catalog.lineage;
  const problems = outlines.flatMap((each) => (histories.some(({ id }) => id === each.id) ? each.problems : []));
  for (const history of histories)
    for await (const problem of verifyHistory(environment, archive, history, options)) problems.push(problem);
  const bases = histories.flatMap((history) => history.bases);
  if (bases.length === 0) problems.push("the archive has no complete base");
  const isEncrypted = histories.some(({ encryption }) => encryption !== "none");
  const decoded = archive.canDecode({ isEncrypted }) ? "contents" : "checksums";
  return {
    ok: problems.length === 0,
    objects: histories.reduce((sum, { objects }) => sum + objects, 0),
    level: options.replayPath === undefined ? decoded : "replay",
    gaps: histories.flatMap(({ kind, gaps }) => (kind === "log" ? gaps : [])).length,
    problems,
    foreign: catalog.foreign,
    heads,
    partlyPlaintext: histories.filter(({ encryption }) => encryption === "partial").map(({ id }) => id),
  };
}
