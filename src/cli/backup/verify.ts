/** `etcdutl backup verify`: checks every object of a backup archive and, on request, restores and compares a state. */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import { EtcdClient } from "../../client/etcd-client.ts";
import type { CommandContext, ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { Archive } from "../../recovery/backup/archive/archive.ts";
import { listNamed } from "../../recovery/backup/archive/catalog.ts";
import { momentText, parseMoment } from "../../recovery/backup/moment.ts";
import { selectHistories } from "../../recovery/backup/restore/restore-plan.ts";
import { type VerifyOptions, verifyHistory } from "../../recovery/backup/restore/verify.ts";
import type { Invocation } from "../cobra/command.ts";
import { FlagSet } from "../cobra/flag-set.ts";
import { clientOptions } from "../etcdctl/connection/flag-client.ts";
import { givenNumber, historyOf, requireAtMostOne, withArchive } from "./archive-flags.ts";
import { resultFormat, withProgress } from "./backup-output.ts";
import { CLUSTER_FLAGS, COMPARING_FLAGS } from "./verify-flags.ts";
import { type ObjectReport, type Report, reportLines } from "./verify-report.ts";
import { type Cluster, StateCheck } from "./verify-state.ts";

export async function verify({ environment, stdout }: CommandContext, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const format = resultFormat(flags);
  const checkedAt = momentText(environment.clock.wallNow());
  const { isDamaged, ...found } = await check(environment, invocation).catch((error: unknown) => {
    if (flags.text("write-out") === "json") stdout(format({ ok: false, checkedAt, problems: [reasonOf(error)] }, []));
    throw error;
  });
  const report: Report = { ok: found.problems.length === 0, checkedAt, ...found };
  stdout(format(report, reportLines(report, args[0]!)));
  if (isDamaged) throw new ToolError("part of the backup cannot be restored");
  if (!report.ok) throw new ToolError(`the backup is not verified: ${report.problems[0]!.split("\n", 1)[0]}`);
}

async function check(
  environment: ToolEnvironment,
  invocation: Invocation,
): Promise<Omit<Report, "ok" | "checkedAt"> & { readonly isDamaged: boolean }> {
  const { args, flags } = invocation;
  const history = historyOf(flags);
  requireAtMostOne(flags, ["at", "to-revision"]);
  const revision = givenNumber(flags, "to-revision");
  const timeMs = flags.changed("at") ? parseMoment(flags.text("at"), environment.clock.wallNow()) : undefined;
  const ageMsMax = flags.changed("max-age") ? flags.durationMs("max-age") : undefined;
  if (ageMsMax !== undefined && ageMsMax <= 0) throw new ToolError("--max-age must be positive", ExitCode.BadArgs);
  const replays = flags.bool("replay");
  const cluster = await clusterOf(invocation);
  const checkArchive = async (archive: Archive, onProgress: (text: string) => void) => {
    const objectsIn = (replayPath?: string): Promise<ObjectReport> =>
      checkObjects(environment, archive, history, { replayPath, onProgress });
    const objects = await (replays ? withTemporaryDirectory((directory) => objectsIn(`${directory}/db`)) : objectsIn());
    // Rivals have no single newest state to report. The replay has covered them all, and a warning names them.
    const hasNewest = history !== undefined || objects.heads.length === 1;
    const restores = (timeMs ?? revision) !== undefined || cluster !== undefined || (replays && hasNewest);
    const target = { history, timeMs, revision };
    const state = new StateCheck({ environment, archive, ...target, restores, ageMsMax, cluster, onProgress });
    await state.run();
    const problems = [...objects.problems, ...state.problems];
    return { ...objects, ...state.evidence, problems, isDamaged: objects.problems.length > 0 };
  };
  try {
    return await withArchive(args[0]!, flags, (archive) =>
      withProgress(environment.clock, (onProgress) => checkArchive(archive, onProgress)),
    );
  } finally {
    await cluster?.client.close();
  }
}

async function clusterOf(invocation: Invocation): Promise<Cluster | undefined> {
  const { flags } = invocation;
  if (!COMPARING_FLAGS.some((name) => flags.changed(name))) {
    if (flags.changed("upload-wait")) throw new ToolError("--upload-wait needs --endpoints", ExitCode.BadArgs);
    return undefined;
  }
  const options = await clientOptions(invocation, new FlagSet(CLUSTER_FLAGS.map(({ name }) => flags.lookup(name)!)));
  return { client: new EtcdClient(options), options, uploadWaitMs: flags.durationMs("upload-wait") };
}

async function checkObjects(
  environment: ToolEnvironment,
  archive: Archive,
  name: string | undefined,
  options: VerifyOptions,
): Promise<ObjectReport> {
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
    objects: histories.reduce((sum, { objects }) => sum + objects, 0),
    level: options.replayPath === undefined ? decoded : "replay",
    gaps: histories.flatMap(({ kind, gaps }) => (kind === "log" ? gaps : [])).length,
    problems,
    foreign: catalog.foreign,
    heads,
    partlyPlaintext: histories.filter(({ encryption }) => encryption === "partial").map(({ id }) => id),
  };
}
