/**
 * Serves the archive requests of a new cluster's first start. It runs in the backup worker thread, and is not part of
 * the server's bundle.
 *
 * A restore point (`HISTORY/INDEX/BUMP`) names one exact restored state, so that the initial members can agree on it
 * before each of them restores it. It consists of a backup history, a Raft index in it, and the amount by which the
 * revision is raised.
 */

import { resolve } from "node:path";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../../base/io/node/file-system.ts";
import type { Step } from "../../../base/remedy/problem.ts";
import { type MemberPlace, restoreBackup, restoreCommand } from "../../../base/remedy/procedures.ts";
import { changing } from "../../../base/text/printed-command.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { absoluteArchiveUrl } from "../../../etcd/member/config/archive-url.ts";
import type { Archive } from "../archive/archive.ts";
import { isArchiveEmpty, isEmpty, listEnds } from "../archive/catalog.ts";
import { momentText, pointText } from "../moment.ts";
import { openArchive } from "../open-archive.ts";
import { archiveBump, backupSource } from "./backup-source.ts";
import { HistoryChoiceError } from "./history-choice.ts";
import { restoreMember } from "./restore-member.ts";
import type { NamedByFlags } from "./restore-options.ts";
import { planRestore } from "./restore-plan.ts";

export type FirstStartRequest =
  | { readonly kind: "isEmpty" }
  | { readonly kind: "newestPoint" }
  /** Requests the steps that restore the backup for a member. The result is undefined if the archive is empty. */
  | { readonly kind: "advice"; readonly member: MemberPlace; readonly identityFile: string }
  | {
      readonly kind: "restore";
      readonly point: string;
      readonly identityFiles: readonly string[];
      readonly member: Parameters<typeof restorePoint>[3];
    };

export type LoggedWarning = Parameters<Logger["warn"]>;

/** The result of the requests `newestPoint` and `restore`. */
export interface PointWithWarnings {
  readonly point: string;
  readonly warnings: readonly LoggedWarning[];
}

export async function serveFirstStart(
  url: string,
  request: FirstStartRequest,
): Promise<boolean | Step[] | undefined | PointWithWarnings> {
  const archive = await openArchive(url, { ...(request.kind === "restore" && request), mayBeMissing: true });
  const warnings: LoggedWarning[] = [];
  const logger: Logger = { ...SILENT_LOGGER, warn: (...warning) => void warnings.push(warning) };
  try {
    if (request.kind === "isEmpty") return await isArchiveEmpty(archive);
    if (request.kind === "advice") return await restoreAdvice(archive, absoluteArchiveUrl(url), request);
    if (request.kind === "newestPoint") return { point: await newestRestorePoint(archive, logger), warnings };
    const environment = {
      fileSystem: new NodeFileSystem(),
      clock: new NodeClock(),
      logger,
      resolve: async () => undefined,
    };
    await restorePoint(environment, archive, request.point, request.member);
    return { point: request.point, warnings };
  } catch (error) {
    if (!(error instanceof HistoryChoiceError)) throw error;
    throw new ToolError(
      error.oneLine((history) => changing`etcdutl backup choose ${absoluteArchiveUrl(url)} --history=${history}`),
    );
  } finally {
    archive.close();
  }
}

async function restoreAdvice(
  archive: Archive,
  url: string,
  { member, identityFile }: Extract<FirstStartRequest, { kind: "advice" }>,
): Promise<Step[] | undefined> {
  const catalog = await listEnds(archive);
  if (isEmpty(catalog)) return undefined;
  const isEncrypted = catalog.histories.some(({ encryption }) => encryption !== "none");
  const keyFile = identityFile ? resolve(identityFile) : "BACKUP_KEY_FILE";
  const facts = { member, backup: { url, identity: isEncrypted ? keyFile : undefined } };
  try {
    const { point } = await planRestore(archive, {});
    return restoreBackup({ ...facts, state: pointText(point) });
  } catch (error) {
    if (error instanceof HistoryChoiceError)
      return [
        {
          text: `Choose what to restore: ${error.oneLine((history) => changing`${restoreCommand(facts)} --history=${history}`)}.`,
        },
      ];
    if (error instanceof ToolError) return [{ text: `Check the backup, in which ${error.message}.` }];
    throw error;
  }
}

/**
 * Returns the restore point of the newest state. Needs no private key. Rejects if the archive is empty, is damaged at
 * its end, or has several backup histories that could be the newest.
 */
export async function newestRestorePoint(archive: Archive, logger: Logger = SILENT_LOGGER): Promise<string> {
  const plan = await planRestore(archive, {});
  for (const warning of plan.warnings) logger.warn("chose the backup's newest state with a warning", { warning });
  return `${plan.history.id}/${plan.point.index}/${archiveBump(plan)}`;
}

/**
 * Restores a member from a restore point. The same point produces the same data and revision, even if the archive has
 * grown since. The cluster token is used unchanged, so the members must have agreed on a fresh token along with the
 * point.
 */
async function restorePoint(
  environment: ToolEnvironment,
  archive: Archive,
  point: string,
  options: Omit<NamedByFlags, "revisionBump">,
): Promise<void> {
  const [, history, index, bump] = /^([\w-]+)\/(\d+)\/(\d+)$/.exec(point) ?? [];
  if (history === undefined) throw new ToolError(`invalid restore point ${JSON.stringify(point)}`);
  const plan = await planRestore(archive, { history, index: Number(index) });
  const source = backupSource(environment, archive, plan);
  await restoreMember(environment, { ...options, revisionBump: Number(bump) }, source);
  const { warnings, timeMs, revision } = source.reached();
  environment.logger.warn("restored the backup; later writes are lost", {
    history,
    revision,
    moment: momentText(timeMs),
    "age-seconds": Math.round((environment.clock.wallNow() - timeMs) / 1000),
  });
  for (const warning of warnings) environment.logger.warn("restored the backup with a warning", { warning });
}
